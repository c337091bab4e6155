// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Port: the failed connections that the data path has recorded. */
public interface FailureSource {

    /** Hands over those since the last call. For one thread. */
    void read(Consumer<FailedConnection> reader);

    /** How many were only counted, because too many came in one second. */
    long omitted();

    /** Handshakes that have waited for some seconds, at most so many. It walks the flow table. */
    List<FailedConnection> pending(Predicate<FailedConnection> wanted, int limit);
}
