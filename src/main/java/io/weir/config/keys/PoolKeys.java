// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Group;
import io.weir.model.OnIdle;
import io.weir.model.OnUnhealthy;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.StoredPersistence;
import io.weir.model.UseBackups;
import java.util.Optional;

/** Declares a proxy's configuration keys for access control and target selection. */
public final class PoolKeys {
    public static final Structure<StoredPersistence> STORED = Structure.of(
            "write true, false or a map such as {:timeout-sec 600}",
            StoredPersistence.DEFAULT,
            keys -> Optional.of(new StoredPersistence(
                    keys.key("timeout-sec", "how long a client keeps its server after its last connection")
                            .optional(CommonKinds.TIMEOUT, StoredPersistence::timeout),
                    keys.key("prefix-v4", "IPv4 clients in one prefix of this length count as one client")
                            .optional(Kind.whole("prefixes are", 0, 32), StoredPersistence::prefixV4),
                    keys.key("prefix-v6", "the same for IPv6")
                            .optional(Kind.whole("prefixes are", 0, 128), StoredPersistence::prefixV6),
                    keys.key("group", "proxies with the same name send a client to the same host")
                            .maybe(CommonKinds.NAME, "the proxy's name", StoredPersistence::group))));

    /**
     * The value of {@code :session-persistence}. If it is {@code true}, a hash selects each client's target. If it is a
     * map, a table stores each client's target.
     */
    record Persistence(boolean isComputed, Optional<StoredPersistence> stored) {
        static final Persistence NONE = new Persistence(false, Optional.empty());

        static final Kind<Persistence> KIND = Kind.orMap(
                Kind.flag(STORED.allowed())
                        .as(flag -> new Persistence(flag, Optional.empty()), Persistence::isComputed),
                STORED.as(
                        stored -> new Persistence(false, Optional.of(stored)),
                        both -> both.stored().orElseThrow()),
                both -> both.stored().isPresent());

        static Persistence of(Proxy proxy) {
            return new Persistence(proxy.sessionPersistence(), proxy.option(ProxyOption.STORED_PERSISTENCE));
        }
    }

    private PoolKeys() {}

    static void read(OptionKeys keys) {
        keys.maybe(
                "algorithm",
                "`:maglev`, `:round-robin` or `:least-connections`",
                Kind.oneOf(Algorithm.class),
                "the settings'",
                ProxyOption.ALGORITHM);
        keys.maybe(
                "connection-timeout-sec",
                "as in the settings",
                CommonKinds.TIMEOUT,
                "the settings'",
                ProxyOption.CONNECTION_TIMEOUT);
        keys.maybe(
                "udp-timeout-sec", "as in the settings", CommonKinds.TIMEOUT, "the settings'", ProxyOption.UDP_TIMEOUT);
        keys.optional(
                "min-targets",
                "a group's backups serve while fewer than this many other targets are available",
                Kind.whole("targets are", 1, Group.MAX_TARGETS),
                ProxyOption.MIN_TARGETS);
        keys.optional(
                "use-backups",
                "use the `:first` available backup, or `:all`",
                Kind.oneOf(UseBackups.class),
                ProxyOption.USE_BACKUPS);
        keys.optional(
                "failback",
                "with `false`, a target that a backup has replaced stays out until `weir undrain`",
                Kind.flag(),
                ProxyOption.FAILBACK);
        keys.optional(
                "retries",
                "how many other targets to try after a refused or unanswered SYN",
                Kind.whole("retries are", 0, ProxyOption.MAX_RETRIES),
                ProxyOption.RETRIES);
        keys.optional(
                "on-idle",
                "`:keep` a TCP connection that exceeds `:connection-timeout-sec`, or `:reset` both ends",
                Kind.oneOf(OnIdle.class),
                ProxyOption.ON_IDLE);
        keys.optional(
                "on-unhealthy",
                "`:keep` or `:reset` the TCP connections of a target that has failed or was removed",
                Kind.oneOf(OnUnhealthy.class),
                ProxyOption.ON_UNHEALTHY);
        keys.maybe(
                "allow",
                "the only clients that are served: `[\"10.0.0.0/8\"]` or `{:file PATH}`",
                PrefixFiles.KIND,
                "all",
                ProxyOption.ALLOW);
        keys.maybe(
                "deny",
                "clients that are not served; of both lists, the most specific prefix wins",
                PrefixFiles.KIND,
                "none",
                ProxyOption.DENY);
        keys.maybe(
                "notify",
                "the name of a program under `:commands` that runs when a target's health changes",
                CommonKinds.NAME,
                "none",
                ProxyOption.NOTIFY);
    }
}
