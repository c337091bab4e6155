// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** Asks the data path how it would handle a connection, and traces packets, without affecting traffic. */
public interface Inspection {

    Prediction predict(ExplainQuery query, int interfaceIndex);

    /** Returns the index of the outgoing interface for an address. For a local address, that is loopback. */
    OptionalInt interfaceTo(IpAddress address);

    /** Starts capturing the matching packets. Returns empty while another trace is running. */
    Optional<Trace> trace(Filter filter);

    record Filter(Optional<Cidr> client, Optional<Integer> proxy, Optional<Endpoint> target) {}

    /** A running trace. It ends when it is closed, or a few seconds after it was last read. */
    interface Trace extends AutoCloseable {

        List<TracedPacket> read();

        /** The number of matching packets that were skipped, because too many came in one second. */
        long omitted();

        @Override
        void close();
    }

    /**
     * A packet that has passed through the data path.
     *
     * @param hook {@code xdp}, {@code tc} or {@code egress}
     * @param verdict the verdict, named as in the counters
     * @param out the outgoing frame; empty if the packet was dropped
     */
    record TracedPacket(
            Instant time,
            String hook,
            String interfaceName,
            Optional<String> proxy,
            Flow.Peer client,
            Optional<Flow.Peer> target,
            String verdict,
            Optional<String> reason,
            Frame in,
            Optional<Frame> out) {}
}
