package io.weir.dataplane.abi;

/** The structs of {@code bpf/abi/abi.h} that select the group of targets for a new connection. */
public final class ServiceAbi {

    public static final int PORTS_IN_WORD = 16;

    public static final int PORT_BITS = 4;

    private ServiceAbi() {}

    public static final class ServiceKey {
        public static final Layout LAYOUT = Layout.of("service_key");
        public static final Field ADDRESS = LAYOUT.field("address");
        public static final Field INTERFACE = LAYOUT.field("interface");
        public static final Field PORT = LAYOUT.field("port");
        public static final Field PROTOCOL = LAYOUT.field("protocol");
        public static final Field FAMILY = LAYOUT.field("family");

        private ServiceKey() {}
    }

    /** The LPM key of a listener's port range. A range is split into aligned blocks, each with its own key. */
    public static final class RangeKey {
        public static final Layout LAYOUT = Layout.of("range_key");
        public static final Field PREFIX_LENGTH = LAYOUT.field("prefix_length");
        public static final Field LISTENER = LAYOUT.field("listener");

        private RangeKey() {}
    }

    /** The settings of a listener, which the C code calls a service. */
    public static final class Service {
        public static final Layout LAYOUT = Layout.of("service");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field GROUP = LAYOUT.field("group");
        public static final Field FLAGS = LAYOUT.field("flags");
        public static final Field HELLO_TIMEOUT_MS = LAYOUT.field("hello_timeout_ms");
        public static final Field SOURCE_COUNTS = LAYOUT.field("source_counts");
        public static final Field GUE_PORT = LAYOUT.field("gue_port");
        public static final Field RETRIES = LAYOUT.field("retries");
        public static final Field ACCESS_LIST = LAYOUT.field("access_list");
        public static final Field OPTIONS = LAYOUT.field("options");
        public static final Field SOURCES = LAYOUT.field("sources");

        public static final Field VIPS = LAYOUT.field("vips");

        private Service() {}
    }

    public static final class RouteKey {
        public static final Layout LAYOUT = Layout.of("route_key");
        public static final Field PREFIX_LENGTH = LAYOUT.field("prefix_length");
        public static final Field SCOPE = LAYOUT.field("scope");
        public static final Field SOURCE = LAYOUT.field("source");

        private RouteKey() {}
    }

    public static final class Route {
        public static final Layout LAYOUT = Layout.of("route");
        public static final Field GROUP = LAYOUT.field("group");
        public static final Field FLAGS = LAYOUT.field("flags");

        private Route() {}
    }

    /** The key of an SNI route: a proxy and a TLS server name. The value is a {@link Route}. */
    public static final class SniKey {
        public static final Layout LAYOUT = Layout.of("sni_key");
        public static final Field PROXY = LAYOUT.field("proxy");
        public static final Field NAME = LAYOUT.field("name");

        private SniKey() {}
    }

    public static final class HelloCounts {
        public static final Layout LAYOUT = Layout.of("hello_counts");
        public static final Field OUTCOMES = LAYOUT.field("outcomes");

        private HelloCounts() {}
    }
}
