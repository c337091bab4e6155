package io.weir.dataplane.abi;

/** The structs of {@code bpf/abi/abi.h} about targets: endpoints, next hops and counters. */
public final class TargetAbi {

    public static final int HANDSHAKE_STARTED = 0;
    public static final int HANDSHAKE_COMPLETED = 1;
    public static final int HANDSHAKE_REFUSED = 2;
    public static final int HANDSHAKE_TIMED_OUT = 3;
    public static final int HANDSHAKE_THEN_RESET = 4;
    public static final int HANDSHAKE_EVENTS = 5;

    private TargetAbi() {}

    public static final class Target {
        public static final Layout LAYOUT = Layout.of("target");
        public static final Field ADDRESS = LAYOUT.field("address");
        public static final Field PORT = LAYOUT.field("port");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field INTERFACE = LAYOUT.field("interface");
        public static final Field SOURCE = LAYOUT.field("source");
        public static final Field NETWORK_BITS = LAYOUT.field("network_bits");

        private Target() {}
    }

    public static final class TargetKey {
        public static final Layout LAYOUT = Layout.of("target_key");
        public static final Field ADDRESS = LAYOUT.field("address");
        public static final Field PORT = LAYOUT.field("port");
        public static final Field FAMILY = LAYOUT.field("family");

        private TargetKey() {}
    }

    /** Counters of a target on one CPU. */
    public static final class TargetCounters {
        public static final Layout LAYOUT = Layout.of("target_counters");
        public static final Field PACKETS = LAYOUT.field("packets");
        public static final Field BYTES = LAYOUT.field("bytes");
        public static final Field PROXIES = LAYOUT.field("proxies");
        public static final Field PROXY_TRAFFIC = LAYOUT.field("proxy_traffic");
        public static final Field CONNECTIONS = LAYOUT.field("connections");
        public static final Field ACTIVE = LAYOUT.field("active");
        public static final Field HALF_OPEN = LAYOUT.field("half_open");
        public static final Field SYNS = LAYOUT.field("syns");
        public static final Field HANDSHAKES = LAYOUT.field("handshakes");
        public static final Field HANDSHAKE_RESETS = LAYOUT.field("handshake_resets");
        public static final Field HANDSHAKE_TIMEOUTS = LAYOUT.field("handshake_timeouts");
        public static final Field EARLY_RESETS = LAYOUT.field("early_resets");
        public static final Field PROXY_HANDSHAKES = LAYOUT.field("proxy_handshakes");

        private TargetCounters() {}
    }

    public static final class HandshakeCounts {
        public static final Layout LAYOUT = Layout.of("handshake_counts");
        public static final Field EVENTS = LAYOUT.field("events");

        private HandshakeCounts() {}
    }

    public static final class ConnectionKey {
        public static final Layout LAYOUT = Layout.of("connection_key");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field TARGET = LAYOUT.field("target");

        private ConnectionKey() {}
    }

    /** Per-CPU counts of the connections from one proxy to one target. */
    public static final class ConnectionCounts {
        public static final Layout LAYOUT = Layout.of("connection_counts");
        public static final Field OPENED = LAYOUT.field("opened");
        public static final Field OPEN = LAYOUT.field("open");
        public static final Field TRAFFIC = LAYOUT.field("traffic");
        public static final Field HANDSHAKES = LAYOUT.field("handshakes");
        public static final Field PORTS = LAYOUT.field("ports");
        public static final Field ACTIVE = LAYOUT.field("active");

        private ConnectionCounts() {}
    }
}
