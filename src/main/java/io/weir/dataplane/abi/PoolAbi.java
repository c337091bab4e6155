// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.abi;

/** The structs of {@code bpf/abi/pool.h}. */
public final class PoolAbi {
    private PoolAbi() {}

    public static final class Load {
        public static final Layout LAYOUT = Layout.of("load");
        public static final Field ACTIVE = LAYOUT.field("active");
        public static final Field LIMIT = LAYOUT.field("limit");

        private Load() {}
    }

    public static final class AccessKey {
        public static final Layout LAYOUT = Layout.of("access_key");
        public static final Field PREFIX_LENGTH = LAYOUT.field("prefix_length");
        public static final Field LIST = LAYOUT.field("list");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field CLIENT = LAYOUT.field("client");

        private AccessKey() {}
    }

    public static final class ProxyOptions {
        public static final Layout LAYOUT = Layout.of("proxy_options");
        public static final Field ESTABLISHED_TIMEOUT_SEC = LAYOUT.field("established_timeout_sec");
        public static final Field UDP_TIMEOUT_SEC = LAYOUT.field("udp_timeout_sec");
        public static final Field PERSISTENCE_GROUP = LAYOUT.field("persistence_group");
        public static final Field PERSISTENCE_TIMEOUT_SEC = LAYOUT.field("persistence_timeout_sec");
        public static final Field PERSISTENCE_PREFIX = LAYOUT.field("persistence_prefix");
        public static final Field RESETS_IDLE = LAYOUT.field("resets_idle");

        private ProxyOptions() {}
    }

    /** A key in the persistence table: the client's address prefix. */
    public static final class PersistenceKey {
        public static final Layout LAYOUT = Layout.of("persistence_key");
        public static final Field CLIENT = LAYOUT.field("client");
        public static final Field GROUP = LAYOUT.field("group");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field PREFIX = LAYOUT.field("prefix");

        private PersistenceKey() {}
    }

    /** A value in the persistence table: the server to which a client's connections are sent. */
    public static final class Persistence {
        public static final Layout LAYOUT = Layout.of("persistence");
        public static final Field ADDRESS = LAYOUT.field("address");
        public static final Field PORT = LAYOUT.field("port");
        public static final Field FAMILY = LAYOUT.field("family");
        public static final Field SINCE = LAYOUT.field("since");
        public static final Field EXPIRES = LAYOUT.field("expires");
        public static final Field CHANGED = LAYOUT.field("changed");

        private Persistence() {}
    }
}
