// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.StoredPersistence;
import java.util.Optional;

/** Declares a proxy's configuration keys for access control and target selection. */
public final class PoolKeys {
    private static final Kind<Algorithm> ALGORITHM = Kind.oneOf(Algorithm.class);
    private static final Kind<Integer> MIN_TARGETS = Kind.integer("target counts are", 1, Group.MAX_TARGETS);
    private static final Kind<Integer> RETRIES = Kind.integer("retries are", 0, ProxyOption.MAX_RETRIES);

    public static final Structure<StoredPersistence> STORED = Structure.of(
            "write true, false or a map such as {:timeout-sec 600}",
            StoredPersistence.DEFAULT,
            keys -> Optional.of(new StoredPersistence(
                    keys.key("timeout-sec", "how long a client keeps its server after its last connection")
                            .optional(CommonKinds.TIMEOUT, StoredPersistence::timeout),
                    keys.key("prefix-v4", "prefix length by which IPv4 clients are grouped")
                            .optional(Kind.integer("prefix lengths are", 0, 32), StoredPersistence::prefixV4),
                    keys.key("prefix-v6", "prefix length by which IPv6 clients are grouped")
                            .optional(Kind.integer("prefix lengths are", 0, 128), StoredPersistence::prefixV6),
                    keys.key("group", "proxies with the same group name send a client to the same server")
                            .maybe(CommonKinds.NAME, "the proxy's name", StoredPersistence::group))));

    /** How a client is kept on the same server: by hashing, by a lookup table, or not at all. */
    record Persistence(boolean isHashed, Optional<StoredPersistence> stored) {
        static final Persistence NONE = new Persistence(false, Optional.empty());

        static final Kind<Persistence> KIND = Kind.orMap(
                Kind.flag(STORED.hint()).as(flag -> new Persistence(flag, Optional.empty()), Persistence::isHashed),
                STORED.as(
                        stored -> new Persistence(false, Optional.of(stored)),
                        value -> value.stored().orElseThrow()),
                value -> value.stored().isPresent());

        static Persistence of(Proxy proxy) {
            return new Persistence(proxy.sessionPersistence(), proxy.option(ProxyOption.STORED_PERSISTENCE));
        }
    }

    private PoolKeys() {}

    static void read(OptionKeys keys) {
        keys.key("algorithm", "load-balancing algorithm").maybe(ALGORITHM, "from SETTINGS", ProxyOption.ALGORITHM);
        keys.key("connection-timeout-sec", "TCP idle timeout")
                .maybe(CommonKinds.TIMEOUT, "from SETTINGS", ProxyOption.CONNECTION_TIMEOUT);
        keys.key("udp-timeout-sec", "UDP idle timeout")
                .maybe(CommonKinds.TIMEOUT, "from SETTINGS", ProxyOption.UDP_TIMEOUT);
        keys.key("min-targets", "minimum number of available primary targets; below it, Weir uses backup targets")
                .optional(MIN_TARGETS, ProxyOption.MIN_TARGETS);
        keys.key("use-backups", "use only the first available backup target, or all of them")
                .oneOf(ProxyOption.USE_BACKUPS);
        keys.key("failback", "switch back automatically when a primary target recovers")
                .flag(ProxyOption.FAILBACK);
        keys.key("retries", "how many other targets to try after a refused or unanswered SYN")
                .optional(RETRIES, ProxyOption.RETRIES);
        keys.key("on-idle", "`:reset` closes TCP connections that exceed the idle timeout")
                .oneOf(ProxyOption.ON_IDLE);
        keys.key("on-unhealthy", "keep or reset the TCP connections of a failed or removed target")
                .oneOf(ProxyOption.ON_UNHEALTHY);
        keys.key("allow", "serve only these clients: `[\"10.0.0.0/8\"]` or `{:file PATH}`")
                .maybe(PrefixFiles.KIND, "all", ProxyOption.ALLOW);
        keys.key("deny", "block these clients; the longest matching prefix in `:allow` and `:deny` wins")
                .maybe(PrefixFiles.KIND, "none", ProxyOption.DENY);
        keys.key("notify", "name of the `:commands` entry to run when a target's health changes")
                .maybe(CommonKinds.NAME, "none", ProxyOption.NOTIFY);
    }
}
