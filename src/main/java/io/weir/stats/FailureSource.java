// SPDX-License-Identifier: Apache-2.0
package io.weir.stats;

import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Reads the failed connections that the data path has recorded. */
public interface FailureSource {

    /** Passes each connection that has failed since the last call to {@code reader}. Not thread-safe. */
    void read(Consumer<FailedConnection> reader);

    /** The number of failures that were counted but not recorded, because too many came in one second. */
    long omitted();

    /** Scans the flow table for up to {@code limit} handshakes that have been unanswered for several seconds. */
    List<FailedConnection> pending(Predicate<FailedConnection> wanted, int limit);
}
