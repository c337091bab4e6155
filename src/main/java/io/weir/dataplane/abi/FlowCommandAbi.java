package io.weir.dataplane.abi;

/** Layouts of the C structs for flow commands ("orders") and for replicas of peers' flows ("shadows"). */
public final class FlowCommandAbi {

    public static final int SHADOW_OWNERS = ShadowState.OWNED.count();

    public static final int ORDER_NOTHING = 0;
    public static final int ORDER_PUT = 1;
    public static final int ORDER_REMOVE = 2;
    public static final int ORDER_CLAIM = 3;
    public static final int ORDER_TURN = 4;
    public static final int ORDER_END = 5;
    public static final int ORDER_ADOPT = 6;
    public static final int ORDER_PROBE_ALL = 7;
    public static final int ORDER_READ = 8;

    public static final int ORDER_ABSENT = 0;
    public static final int ORDER_DONE = 1;
    public static final int ORDER_KEPT = 2;
    public static final int ORDER_REFUSED = 3;
    public static final int ORDER_UNKNOWN = 4;
    public static final int ORDER_OUTDATED = 5;

    private FlowCommandAbi() {}

    /** A peer that replicates its flows to this node. Each replicated flow refers to its peer by number. */
    public static final class ShadowOwner {
        public static final Layout LAYOUT = Layout.of("shadow_owner");
        public static final Field TABLE = LAYOUT.field("table");
        public static final Field NAME = LAYOUT.field("name");

        private ShadowOwner() {}
    }

    public static final class ShadowState {
        public static final Layout LAYOUT = Layout.of("shadow_state");
        public static final Field ALL = LAYOUT.field("all");
        public static final Field OWNED = LAYOUT.field("owned");
        public static final Field JIFFIES = LAYOUT.field("jiffies");

        private ShadowState() {}
    }

    /** A command for one flow, and its result. */
    public static final class FlowOrder {
        public static final Layout LAYOUT = Layout.of("flow_order");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field VIP = LAYOUT.field("vip");
        public static final Field TARGET = LAYOUT.field("target");
        public static final Field CLIENT_PORT = LAYOUT.field("client_port");
        public static final Field VIP_PORT = LAYOUT.field("vip_port");
        public static final Field TARGET_PORT = LAYOUT.field("target_port");
        public static final Field PROTOCOL = LAYOUT.field("protocol");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field AGE = LAYOUT.field("age");
        public static final Field IDLE = LAYOUT.field("idle");
        public static final Field OWNER = LAYOUT.field("owner");
        public static final Field WORK = LAYOUT.field("work");
        public static final Field RESULT = LAYOUT.field("result");
        public static final Field HEIR = LAYOUT.field("heir");
        public static final Field SCALES = LAYOUT.field("scales");
        public static final Field SOURCE_PORT = LAYOUT.field("source_port");
        public static final Field SOURCE = LAYOUT.field("source");
        public static final Field TUNNEL = LAYOUT.field("tunnel");
        public static final Field MODE = LAYOUT.field("mode");
        public static final Field FIRST_SEQUENCE = LAYOUT.field("first_sequence");
        public static final Field STATE = LAYOUT.field("state");
        public static final Field FLAGS = LAYOUT.field("flags");
        public static final Field ANSWERED = LAYOUT.field("answered");
        public static final Field INDEX = LAYOUT.field("index");
        public static final Field ACKNOWLEDGMENT = LAYOUT.field("acknowledgment");
        public static final Field PACKETS = LAYOUT.field("packets");
        public static final Field BYTES = LAYOUT.field("bytes");
        public static final Field PROXY = LAYOUT.field("proxy");

        private FlowOrder() {}

        public static void proxy(byte[] command, int number) {
            PROXY.set(command, 0, number);
            PROXY.set(command, 1, number >>> 8);
            PROXY.set(command, 2, number >>> 16);
        }
    }
}
