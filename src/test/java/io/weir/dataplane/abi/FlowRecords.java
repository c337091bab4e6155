// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.abi;

import java.lang.foreign.MemorySegment;

/**
 * Layouts and accessors for the BPF flow and fragment records, used only by tests. Production code uses {@link
 * FlowAbi}.
 */
public final class FlowRecords {

    private FlowRecords() {}

    /** Reads the proxy's number, which takes three bytes. */
    public static int proxy(MemorySegment flow) {
        Field bytes = FlowAbi.Flow.PROXY;
        return (int) (bytes.get(flow, 0) | bytes.get(flow, 1) << 8 | bytes.get(flow, 2) << 16);
    }

    /** The next hop of a flow's packets. */
    public static final class Hop {
        public static final Layout LAYOUT = Layout.of("hop");
        public static final Field INTERFACE = LAYOUT.field("interface");
        public static final Field DESTINATION_MAC = LAYOUT.field("destination_mac");
        public static final Field SOURCE_MAC = LAYOUT.field("source_mac");
        public static final Field MTU = LAYOUT.field("mtu");

        private Hop() {}
    }

    /** Identifies the datagram that a fragment belongs to. */
    public static final class FragmentKey {
        public static final Layout LAYOUT = Layout.of("fragment_key");
        public static final Field SOURCE = LAYOUT.field("source");
        public static final Field DESTINATION = LAYOUT.field("destination");
        public static final Field IDENTIFICATION = LAYOUT.field("identification");
        public static final Field PROTOCOL = LAYOUT.field("protocol");
        public static final Field FAMILY = LAYOUT.field("family");

        private FragmentKey() {}
    }

    /** The ports of a fragmented datagram. */
    public static final class Fragment {
        public static final Layout LAYOUT = Layout.of("fragment");
        public static final Field SOURCE_PORT = LAYOUT.field("source_port");
        public static final Field DESTINATION_PORT = LAYOUT.field("destination_port");
        public static final Field SEEN = LAYOUT.field("seen");

        private Fragment() {}
    }
}
