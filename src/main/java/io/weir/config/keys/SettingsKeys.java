package io.weir.config.keys;

import io.weir.config.schema.Key.Restart;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.SettingLimits;
import io.weir.config.schema.Structure;
import io.weir.model.Cidr;
import io.weir.model.ControlPlane;
import io.weir.model.ControlPlane.Drains;
import io.weir.model.ControlPlane.HealthChecks;
import io.weir.model.HashSeed;
import io.weir.model.Settings;
import io.weir.model.Settings.Guards;
import io.weir.model.Settings.OnStop;
import io.weir.model.Settings.Timeouts;
import io.weir.model.Settings.XdpMode;
import java.util.List;
import java.util.Map;
import java.util.Optional;

public final class SettingsKeys {

    private static final String PROGRAM_HINT =
            "write the absolute path of a program and its arguments, such as [\"/usr/local/bin/check\" \"-q\"]";

    private static final Kind<List<String>> PROGRAM = Kind.vectorOf(Kind.text("[^\\x00]*", PROGRAM_HINT), PROGRAM_HINT)
            .refusing(words -> words.isEmpty() || !words.getFirst().startsWith("/"), _ -> PROGRAM_HINT);
    private static final Kind<Map<String, List<String>>> COMMANDS =
            Kind.mapOf(PROGRAM, "write a map such as {\"NAME\" [\"/usr/local/bin/check\"]}");

    private static final String NETWORKS_HINT = "write a vector of prefixes such as [\"10.9.0.0/28\"]";

    private static final Kind<List<Cidr>> SOURCE_NETWORKS = Kind.vectorOf(
                    Kind.parsed(Cidr::parse, "write a prefix as a string"), NETWORKS_HINT)
            .checked((value, networks) -> value.attempt(
                    () -> Settings.DEFAULT.withSourceNetworks(networks).sourceNetworks()));

    private static final String DESCRIPTION =
            "The settings of the configuration file; api-key and hash-seed are never shown";

    public static final Structure<Settings> STRUCTURE = Structure.of(
                    "settings are a map", Settings.DEFAULT, SettingsKeys::read)
            .named("Settings", Map.of("description", DESCRIPTION));

    private SettingsKeys() {}

    private static Optional<Settings> read(Keys<Settings> keys) {
        Keys<Settings> startup = keys.restart(Restart.YES);
        Settings settings = new Settings(
                keys.key("stats-enabled", "count packets and bytes per connection, and publish connection events")
                        .flag(Settings::statsEnabled),
                timeouts(keys.part(Settings::timeouts)),
                startup.key("max-connections", "size of the flow table, which tracks connections")
                        .optional(
                                Kind.integer("connection limits are", 1, Settings.MAX_CONNECTIONS),
                                Settings::maxConnections),
                keys.key("xdp-mode", "how Weir attaches to interfaces")
                        .optional(Kind.oneOf(XdpMode.class), Settings::xdpMode),
                keys.key("reply-interfaces", "interfaces that receive the targets' replies, such as `[\"eth1\"]`")
                        .optional(Kind.orAuto(ListenKeys.INTERFACES), Settings::replyInterfaces),
                startup.key("route-localnet", "allow forwarding to 127.0.0.0/8: `:auto`, `true` or `false`")
                        .optional(Kind.orAuto(Kind.flag("write :auto, true or false")), Settings::routeLocalnet),
                startup.key("pin-path", "bpffs directory for Weir's BPF maps and links")
                        .optional(
                                Kind.absolutePath("write the absolute path of a directory in bpffs"),
                                Settings::pinPath),
                keys.key(
                                "on-stop",
                                "when the process stops, `:keep` continues forwarding, and `:detach` removes the data path")
                        .optional(Kind.oneOf(OnStop.class), Settings::onStop),
                guards(keys.part(Settings::guards)),
                control(keys.part(Settings::control)));
        return Optional.of(settings.withSourceAddresses(keys.key(
                                "source-addresses",
                                "default source addresses for full NAT. This global default does not apply to DSR tunnels")
                        .omitDefault(ProxyKeys.SOURCE_ADDRESSES, List.of(), "`:auto`", Settings::sourceAddresses))
                .withSourceNetworks(keys.key("source-networks", "source prefixes for full NAT with BGP")
                        .omitDefault(SOURCE_NETWORKS, List.of(), "none", Settings::sourceNetworks))
                .withBgp(keys.key("bgp", "").optional(ControlKeys.BGP, Settings::bgp))
                .withCommands(keys.key(
                                "commands",
                                "named programs that Weir may run: `{\"NAME\" [\"/path\" \"argument\"]}`; the API cannot set them")
                        .omitDefault(COMMANDS, Map.of(), "none", Settings::commands))
                .withAddressHook(
                        keys.key("address-hook", "name of the entry in `:commands` that moves the VIPs in a cloud")
                                .maybe(CommonKinds.NAME, "none", Settings::addressHook))
                .withRevisions(startup.key("revisions", "keep a versioned configuration that all nodes share")
                        .flag(Settings::revisions)));
    }

    private static Guards guards(Keys<Guards> keys) {
        Kind<HashSeed> seed = Kind.secret("a hash-seed", HashSeed.SHORTEST).as(HashSeed::new, HashSeed::text);
        String help = "secret that stops clients from predicting their target; use the same value on all nodes";
        return new Guards(
                keys.key("protect-targets", "drop packets that clients send directly to targets")
                        .flag(Guards::protectTargets),
                keys.key("hash-seed", help).maybe(seed, "none", Guards::hashSeed));
    }

    private static Timeouts timeouts(Keys<Timeouts> keys) {
        return new Timeouts(
                keys.key("connection-timeout-sec", "TCP idle timeout")
                        .optional(CommonKinds.TIMEOUT, Timeouts::established),
                keys.key("udp-timeout-sec", "UDP idle timeout").optional(CommonKinds.TIMEOUT, Timeouts::udp),
                keys.key("syn-timeout-sec", "TCP handshake timeout").optional(CommonKinds.TIMEOUT, Timeouts::syn),
                keys.key(
                                "closing-timeout-sec",
                                "how long Weir keeps tracking a closed connection, or one that the target has reset")
                        .optional(CommonKinds.TIMEOUT, Timeouts::closing));
    }

    private static ControlPlane control(Keys<ControlPlane> keys) {
        var fifo = Kind.absolutePath("write the absolute path of keepalived's vrrp_notify_fifo");
        return new ControlPlane(
                health(keys.part(ControlPlane::health)),
                drains(keys.part(ControlPlane::drains)),
                keys.key("load-balancing", "").optional(ControlKeys.LOAD_BALANCING, ControlPlane::loadBalancing),
                keys.key("rate-limits", "").optional(ControlKeys.RATE_LIMITS, ControlPlane::rateLimits),
                keys.key("metrics", "").optional(ControlKeys.METRICS, ControlPlane::metrics),
                keys.key("admin-api", "").optional(ControlKeys.ADMIN_API, ControlPlane::adminApi),
                keys.key("access-log", "").optional(ControlKeys.ACCESS_LOG, ControlPlane::accessLog),
                keys.restart(Restart.YES)
                        .key("dns-cache-path", "file that caches resolved addresses across restarts")
                        .maybe(Kind.path(), "none", ControlPlane::dnsCache),
                keys.key("circuit-breaker", "default CIRCUIT-BREAKER")
                        .maybe(ControlKeys.CIRCUIT_BREAKER, "see its table", ControlPlane::circuitBreaker),
                keys.key("cluster", "CLUSTER settings").optional(ClusterKeys.STRUCTURE, ControlPlane::cluster),
                // Weir creates the FIFO if it is missing.
                keys.key(
                                "vrrp-notify-fifo",
                                "path of keepalived's `vrrp_notify_fifo`, from which Weir reads its VRRP state")
                        .maybe(fifo, "none", ControlPlane::vrrpNotifyFifo));
    }

    private static HealthChecks health(Keys<HealthChecks> keys) {
        return new HealthChecks(
                keys.key(
                                "health-check-enabled",
                                "give a default health check to every proxy that has no `:health-check`")
                        .flag(HealthChecks::enabled),
                keys.key("health-check-defaults", "default HEALTH-CHECK")
                        .optional(HealthCheckKeys.STRUCTURE, HealthChecks::defaults),
                keys.key(
                                "recovery-step-sec",
                                "duration of each slow-start step. A recovered or newly discovered target gets 25%, then 50%, then 75% of its weight")
                        .optional(
                                Kind.seconds(0, SettingLimits.MAX_RECOVERY_STEP_SECONDS), HealthChecks::recoveryStep));
    }

    private static Drains drains(Keys<Drains> keys) {
        var timeout = Kind.millis(SettingLimits.MIN_DRAIN_TIMEOUT_MS, Drains.MAX_TIMEOUT_MS);
        return new Drains(
                keys.key("default-drain-timeout-ms", "how long a drain waits for a target's connections to end")
                        .optional(timeout, Drains::timeout),
                keys.key("drain-check-interval-ms", "how often a drain counts the remaining connections")
                        .optional(Kind.millis(100, 60_000), Drains::checkInterval));
    }
}
