// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** Port: asks the data path what it does. Nothing here changes how it forwards. */
public interface Inspection {

    /** @param interfaceIndex by which the connection arrives */
    Prediction predict(Question question, int interfaceIndex);

    /** The index of the interface by which this host reaches an address; that of the loopback for one of its own. */
    OptionalInt interfaceTo(IpAddress address);

    /** Begins to copy the packets that match. Empty while another trace runs. */
    Optional<Trace> trace(Filter filter);

    /** @param proxy its number */
    record Filter(Optional<Cidr> client, Optional<Integer> proxy, Optional<Endpoint> target) {}

    /** It ends when it is closed, and by itself a few seconds after it was last read. */
    interface Trace extends AutoCloseable {

        /** The packets since the last call. */
        List<TracedPacket> read();

        /** How many matched but were left out, because too many came in one second. */
        long omitted();

        @Override
        void close();
    }
}
