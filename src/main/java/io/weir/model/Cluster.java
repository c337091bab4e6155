package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The cluster settings of a node.
 *
 * @param nodeId the node's name; if empty, a name is generated at the first start and kept
 * @param bindAddress the local address for connections to and from peers
 * @param bindPort the TCP port on which the node accepts peers
 * @param advertiseAddress the address that peers connect to, if it is not the bind address
 * @param seeds the peers to connect to first
 * @param keyringFile the file with the AES keys; the first key encrypts, and all keys can decrypt
 * @param insecure whether the node may run without a keyring on a non-loopback address
 * @param requireForwardSecrecy whether to refuse peers whose version lacks forward secrecy; needs a keyring
 */
public record Cluster(
        boolean enabled,
        Optional<String> nodeId,
        IpAddress bindAddress,
        int bindPort,
        Optional<IpAddress> advertiseAddress,
        List<Seed> seeds,
        Gossip gossip,
        Detection detection,
        Sync sync,
        Optional<Path> keyringFile,
        boolean insecure,
        boolean requireForwardSecrecy) {

    /** Creates settings with {@code requireForwardSecrecy} set to false. */
    public Cluster(
            boolean enabled,
            Optional<String> nodeId,
            IpAddress bindAddress,
            int bindPort,
            Optional<IpAddress> advertiseAddress,
            List<Seed> seeds,
            Gossip gossip,
            Detection detection,
            Sync sync,
            Optional<Path> keyringFile,
            boolean insecure) {
        this(
                enabled,
                nodeId,
                bindAddress,
                bindPort,
                advertiseAddress,
                seeds,
                gossip,
                detection,
                sync,
                keyringFile,
                insecure,
                false);
    }

    public record Seed(String host, int port) {

        /** {@code host:port}, with brackets around an IPv6 address. */
        @Override
        public String toString() {
            return host.indexOf(':') < 0 ? host + ":" + port : "[" + host + "]:" + port;
        }
    }

    /**
     * @param interval the time between two gossip rounds
     * @param fanout how many peers are contacted in each round
     * @param pushPull the time between two full state exchanges with a peer
     */
    public record Gossip(Duration interval, int fanout, Duration pushPull) {
        public static final Gossip DEFAULT = new Gossip(Duration.ofMillis(200), 2, Duration.ofSeconds(10));
    }

    /**
     * The settings of the failure detector.
     *
     * @param pingInterval the time between two pings
     * @param pingTimeout the timeout of one ping, at most the interval
     * @param indirectPings how many peers are asked to ping an unresponsive peer before it is suspected
     * @param suspicionMultiplier a suspected peer is declared dead after (this value × log2(members)) ping intervals
     */
    public record Detection(Duration pingInterval, Duration pingTimeout, int indirectPings, int suspicionMultiplier) {
        public static final Detection DEFAULT = new Detection(Duration.ofSeconds(1), Duration.ofMillis(500), 3, 3);
    }

    /**
     * Which state the nodes share.
     *
     * @param checkers how many nodes check each target when health is shared. If empty, all nodes do
     */
    public record Sync(boolean health, boolean circuitBreaker, boolean drain, boolean conntrack, OptionalInt checkers) {

        public static final Sync DEFAULT = new Sync(true, true, true, true, OptionalInt.empty());

        /** Each target needs at least two health-checking nodes, because a single one could be faulty or go down. */
        public static final int FEWEST_CHECKERS = 2;

        public Sync {
            if (checkers.isPresent() && (!health || checkers.getAsInt() < FEWEST_CHECKERS)) {
                throw new IllegalArgumentException("checks cannot be shared by "
                        + Plural.of(checkers.getAsInt(), "node") + (health ? "" : " without shared health"));
            }
        }
    }

    public static final Cluster DEFAULT = new Cluster(
            false,
            Optional.empty(),
            IpAddress.parse("0.0.0.0"),
            7946,
            Optional.empty(),
            List.of(),
            Gossip.DEFAULT,
            Detection.DEFAULT,
            Sync.DEFAULT,
            Optional.empty(),
            false);

    /** Returns a copy that refuses peers whose version has no forward secrecy. */
    public Cluster withForwardSecrecy() {
        return copy(bindAddress, seeds, true);
    }

    /** Whether this node replicates its connections to peers. */
    public boolean sharesFlows() {
        return enabled && sync.conntrack();
    }

    public Cluster {
        seeds = AnnotatedList.copyOf(seeds);
        if (requireForwardSecrecy && keyringFile.isEmpty()) {
            throw new IllegalArgumentException("forward secrecy needs a keyring");
        }
    }

    /** Whether the bind address is configured explicitly or detected automatically. */
    private enum Binding {
        AS_WRITTEN,
        AUTO
    }

    /** Whether {@code :bind-address} is {@code :auto}. If so, the node ignores {@link #bindAddress}. */
    public boolean findsBindAddress() {
        return AnnotatedList.note(seeds, Binding.AS_WRITTEN) == Binding.AUTO;
    }

    /** Returns a copy with the given bind address. An empty address selects automatic detection. */
    public Cluster withBindAddress(Optional<IpAddress> address) {
        Binding binding = address.isEmpty() ? Binding.AUTO : Binding.AS_WRITTEN;
        List<Seed> annotated = AnnotatedList.of(seeds, binding, Binding.AS_WRITTEN);
        return copy(address.orElse(DEFAULT.bindAddress), annotated, requireForwardSecrecy);
    }

    Cluster withSeeds(List<Seed> newSeeds) {
        return copy(bindAddress, newSeeds, requireForwardSecrecy);
    }

    private Cluster copy(IpAddress bind, List<Seed> peers, boolean secrecy) {
        return new Cluster(
                enabled,
                nodeId,
                bind,
                bindPort,
                advertiseAddress,
                peers,
                gossip,
                detection,
                sync,
                keyringFile,
                insecure,
                secrecy);
    }
}
