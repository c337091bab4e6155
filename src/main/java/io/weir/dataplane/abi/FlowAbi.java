package io.weir.dataplane.abi;

/** The structs of {@code bpf/abi/abi.h} for flows and their keys. */
public final class FlowAbi {

    public static final int DIRECTION_FORWARD = 0;
    public static final int DIRECTION_REPLY = 1;

    public static final int FLOW_FIN_CLIENT = 1;
    public static final int FLOW_FIN_TARGET = 2;
    public static final int FLOW_RESET = 4;
    public static final int FLOW_DELETED = 8;
    public static final int FLOW_CLOSED_BY_TARGET = 16;
    public static final int FLOW_PROMOTED = 32;
    public static final int FLOW_REOPENING = 64;
    public static final int FLOW_TIMED_OUT = 128;

    public static final int MODE_NAT = 0;
    public static final int MODE_FULL_NAT = 1;
    public static final int ANSWERED_UNPROVEN = 1;
    public static final int MODE_DSR = 2;

    public static final int MODE_CROSS_FAMILY = 4;
    public static final int MODE_PROXY_V1 = 8;
    public static final int MODE_PROXY_V2 = 16;
    public static final int MODE_NO_TIMESTAMPS = 32;
    public static final int MODE_HOST_SOURCE = 64;
    public static final int MODE_SPLICED = 128;

    public static final int SOURCE_NONE = 0;
    public static final int SOURCE_VIP = 255;

    private FlowAbi() {}

    /** A record in the flow table. An IPv6 flow uses two slots of its hash bucket; the second holds its addresses. */
    public static final class Flow {
        public static final Layout LAYOUT = Layout.of("flow");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field CLIENT_PORT = LAYOUT.field("client_port");
        public static final Field STATE = LAYOUT.field("state");
        public static final Field FLAGS = LAYOUT.field("flags");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field VIP_PORT = LAYOUT.field("vip_port");
        public static final Field PROTOCOL = LAYOUT.field("protocol");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field ADDRESS = LAYOUT.field("address");
        public static final Field PORT = LAYOUT.field("port");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field SEEN = LAYOUT.field("seen");
        public static final Field CREATED = LAYOUT.field("created");
        public static final Field ACKNOWLEDGMENT = LAYOUT.field("acknowledgment");
        public static final Field OWNER = LAYOUT.field("owner");
        public static final Field CLIENT_HOP = LAYOUT.field("client_hop");
        public static final Field RECENT_TOTALS = LAYOUT.field("recent_totals");
        public static final Field SOURCE_PORT = LAYOUT.field("source_port");
        public static final Field SOURCE = LAYOUT.field("source");
        public static final Field MODE = LAYOUT.field("mode");
        public static final Field ANSWERED = LAYOUT.field("answered");
        public static final Field SCALES = LAYOUT.field("scales");
        static final Field PROXY = LAYOUT.field("proxy");

        private Flow() {}
    }

    /** The full-length addresses of a flow, stored only if at least one of them is IPv6. */
    public static final class FlowAddresses {
        public static final Layout LAYOUT = Layout.of("flow_addresses");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field TARGET = LAYOUT.field("target");

        /**
         * The reply to an {@code ORDER_READ} command reuses the padding field for the flow's index in the flow table.
         */
        static final Field PLACE = LAYOUT.field("pad");

        private FlowAddresses() {}
    }

    public static final class FlowBucket {
        public static final Layout LAYOUT = Layout.of("flow_bucket");
        public static final Field OVERFLOWED = LAYOUT.field("overflowed");
        public static final Field FLOWS = LAYOUT.field("flows");

        private FlowBucket() {}
    }

    public static final class FlowTotals {
        public static final Layout LAYOUT = Layout.of("flow_totals");
        public static final Field PACKETS = LAYOUT.field("packets");
        public static final Field BYTES = LAYOUT.field("bytes");

        private FlowTotals() {}
    }

    public static final class CheckKey {
        public static final Layout LAYOUT = Layout.of("check_key");
        public static final Field OWN_PORT = LAYOUT.field("own_port");
        public static final Field PORT = LAYOUT.field("port");

        private CheckKey() {}
    }

    /** A health check for direct server return. Its packets go to the target, with the VIP as destination IP. */
    public static final class Check {
        public static final Layout LAYOUT = Layout.of("check");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field TUNNEL = LAYOUT.field("tunnel");
        public static final Field FAMILY = LAYOUT.field("family");

        private Check() {}
    }
}
