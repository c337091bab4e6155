package io.weir.config.keys;

import io.weir.config.schema.HostName;
import io.weir.config.schema.Key.Restart;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.Cluster;
import io.weir.model.Cluster.Detection;
import io.weir.model.Cluster.Gossip;
import io.weir.model.Cluster.Seed;
import io.weir.model.Cluster.Sync;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Proxy;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

public final class ClusterKeys {

    public static final Structure<Cluster> STRUCTURE = Structure.of(
            "write a map such as {:enabled true :seeds [\"192.168.1.11:7946\"]}", Cluster.DEFAULT, ClusterKeys::read);

    private ClusterKeys() {}

    private static Optional<Cluster> read(Keys<Cluster> keys) {
        Keys<Cluster> startup = keys.restart(Restart.YES);
        String seedHint = "a seed is host:port, [v6]:port for IPv6";
        Kind<List<Seed>> seeds = Kind.vectorOf(Kind.parsed(ClusterKeys::seed, seedHint), "write a vector; " + seedHint);
        Kind<IpAddress> advertised =
                Kind.address().unicast(ip -> ip, "write an address at which peers can reach this node");
        boolean enabled = startup.key("enabled", "join a cluster").flag(Cluster::enabled);
        Optional<String> id = startup.key("node-id", "node name, 1–64 characters of `[A-Za-z0-9._-]`")
                .optional(nodeId(), Cluster::nodeId);
        Optional<IpAddress> bind = startup.key("bind-address", "local address for cluster traffic, or `:auto`")
                .optional(
                        Kind.orAuto(Kind.address()),
                        cluster -> Optional.of(cluster.bindAddress()).filter(_ -> !cluster.findsBindAddress()));
        Cluster parsed = new Cluster(
                enabled,
                id,
                Cluster.DEFAULT.bindAddress(),
                startup.key("bind-port", "TCP port for cluster traffic").optional(Kind.PORT, Cluster::bindPort),
                startup.key("advertise-address", "address that peers connect to")
                        .maybe(advertised, "the bind address", Cluster::advertiseAddress),
                keys.key("seeds", "peers to contact when joining: `[\"host:port\" …]`")
                        .optional(seeds, Cluster::seeds),
                gossip(startup.part(Cluster::gossip)),
                detection(startup.part(Cluster::detection)),
                sync(keys.part(Cluster::sync)),
                // Turning encryption on or off needs a restart, as a live change would split the cluster.
                keys.restart(Restart.IF_ADDED_OR_REMOVED)
                        .key("keyring-file", "file with the keys that encrypt cluster traffic")
                        .maybe(Kind.path(), "none", Cluster::keyringFile),
                startup.key("insecure", "allow running without a keyring, so that anyone can join")
                        .flag(Cluster::insecure));
        parsed = parsed.withBindAddress(bind);
        return Optional.of(
                requireForwardSecrecy(keys, parsed.keyringFile().isPresent()) ? parsed.withForwardSecrecy() : parsed);
    }

    private static boolean requireForwardSecrecy(Keys<Cluster> keys, boolean hasKeyring) {
        String name = "require-forward-secrecy";
        boolean required =
                keys.key(name, "reject peers that lack forward secrecy").flag(Cluster::requireForwardSecrecy);
        if (required && !hasKeyring) {
            keys.refuse(name, "needs a :keyring-file: without keys, nothing between the nodes is encrypted");
        }
        return required && hasKeyring;
    }

    private static Kind<Optional<String>> nodeId() {
        String auto = "auto";
        Kind<String> text = Kind.text(Proxy.NAME_PATTERN, "node ids are 1 to 64 of A-Z a-z 0-9 . _ -, or \"auto\"");
        return text.as(id -> Optional.of(id).filter(name -> !name.equals(auto)), id -> id.orElse(auto));
    }

    private static Gossip gossip(Keys<Gossip> keys) {
        return new Gossip(
                keys.key("gossip-interval-ms", "time between gossip rounds")
                        .optional(Kind.millis(50, 10_000), Gossip::interval),
                keys.key("gossip-fanout", "number of peers per gossip round")
                        .optional(Kind.integer("peer counts are", 1, 10), Gossip::fanout),
                keys.key("push-pull-interval-ms", "time between full exchanges of target states")
                        .optional(Kind.millis(1000, 60_000), Gossip::pushPull));
    }

    private static Detection detection(Keys<Detection> keys) {
        Detection parsed = new Detection(
                keys.key("ping-interval-ms", "time between pings; peers are pinged in turn")
                        .optional(Kind.millis(100, 30_000), Detection::pingInterval),
                keys.key("ping-timeout-ms", "ping timeout, at most `:ping-interval-ms`")
                        .optional(Kind.millis(50, 10_000), Detection::pingTimeout),
                keys.key("ping-req-count", "number of peers asked to ping an unresponsive node")
                        .optional(Kind.integer("peer counts are", 1, 10), Detection::indirectPings),
                keys.key("suspicion-mult", "scales the time until a silent peer is declared dead")
                        .optional(Kind.integer("multipliers are", 1, 10), Detection::suspicionMultiplier));
        if (parsed.pingTimeout().compareTo(parsed.pingInterval()) > 0) {
            keys.refuse(
                    "ping-timeout-ms",
                    parsed.pingTimeout().toMillis()
                            + " is above the interval; it is at most the ping-interval-ms, here "
                            + parsed.pingInterval().toMillis());
        }
        return parsed;
    }

    private static Sync sync(Keys<Sync> keys) {
        boolean health = keys.key("sync-health", "share health check results").flag(Sync::health);
        return new Sync(
                health,
                keys.key("sync-circuit-breaker", "share circuit breaker states").flag(Sync::circuitBreaker),
                keys.key("sync-drain", "share target drains with peers").flag(Sync::drain),
                keys.restart(Restart.YES)
                        .key("sync-conntrack", "replicate connections")
                        .flag(Sync::conntrack),
                checkers(keys, health));
    }

    private static OptionalInt checkers(Keys<Sync> keys, boolean sharesHealth) {
        String name = "health-check-share";
        Optional<Integer> count = keys.key(name, "number of nodes that check each target; needs `:sync-health`")
                .maybe(
                        Kind.integer("the number of nodes must be", Sync.FEWEST_CHECKERS, 100),
                        "all",
                        sync -> sync.checkers().stream().boxed().findFirst());
        if (count.isPresent() && !sharesHealth) {
            keys.refuse(
                    name,
                    "needs :sync-health true: nodes that do not check a target use the results of those that do; leave it out"
                            + " and every node checks all");
            return OptionalInt.empty();
        }
        return count.map(OptionalInt::of).orElseGet(OptionalInt::empty);
    }

    /** Parses a seed peer, written as {@code address:port} or {@code hostname:port}. */
    public static Seed seed(String text) {
        int colon = text.lastIndexOf(':');
        boolean isHostName = colon > 0
                && text.indexOf(':') == colon
                && text.substring(0, colon).matches(".*[A-Za-z].*");
        if (!isHostName) {
            return address(text);
        }
        String port = text.substring(colon + 1);
        if (!port.matches("[1-9][0-9]{0,4}") || Integer.parseInt(port) > PortRange.MAX_PORT) {
            throw new IllegalArgumentException("'" + port + "' is not a valid port");
        }
        return new Seed(HostName.parse(text.substring(0, colon)), Integer.parseInt(port));
    }

    private static Seed address(String text) {
        try {
            Endpoint endpoint = Endpoint.parse(text);
            return new Seed(endpoint.scopedAddress(), endpoint.port());
        } catch (IllegalArgumentException invalid) {
            throw new IllegalArgumentException("'" + text + "' is not a valid seed", invalid);
        }
    }
}
