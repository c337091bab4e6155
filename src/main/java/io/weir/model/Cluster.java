package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The settings of the cluster.
 *
 * @param enabled whether the node joins a cluster
 * @param nodeId the node's name; if empty, one is created at the first start and kept
 * @param bindAddress the address for connections to and from peers
 * @param bindPort the TCP port for peers
 * @param advertiseAddress the address that peers connect to, if it is not the bind address
 * @param seeds the peers to connect to first
 * @param gossip the settings of gossip
 * @param detection the settings of the failure detector
 * @param sync what the nodes share
 * @param keyringFile the file with AES keys; the first one encrypts, all of them decrypt
 * @param insecure whether it may run without a keyring on an address that is not loopback
 * @param requireForwardSecrecy whether nodes of versions without forward secrecy are refused; needs a keyring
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

    /** Settings that let in nodes of versions without forward secrecy. */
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

    /** A peer by address or name. */
    public record Seed(String host, int port) {

        /** {@code host:port}, with brackets around an IPv6 address. */
        @Override
        public String toString() {
            return host.indexOf(':') < 0 ? host + ":" + port : "[" + host + "]:" + port;
        }
    }

    /**
     * @param interval between two rounds of gossip
     * @param fanout how many peers get each round
     * @param pushPull the interval between two full exchanges with a peer
     */
    public record Gossip(Duration interval, int fanout, Duration pushPull) {
        public static final Gossip DEFAULT = new Gossip(Duration.ofMillis(200), 2, Duration.ofSeconds(10));
    }

    /**
     * @param pingInterval between two pings
     * @param pingTimeout of one ping, not above the interval
     * @param indirectPings how many peers are asked to ping a peer that does not answer, before it is suspected
     * @param suspicionMultiplier how long a suspected peer can object: this number times log2 of the members, in ping intervals
     */
    public record Detection(Duration pingInterval, Duration pingTimeout, int indirectPings, int suspicionMultiplier) {
        public static final Detection DEFAULT = new Detection(Duration.ofSeconds(1), Duration.ofMillis(500), 3, 3);
    }

    /**
     * What the nodes share.
     *
     * @param checkers how many nodes check each target, where health is shared; empty: all do
     */
    public record Sync(boolean health, boolean circuitBreaker, boolean drain, boolean conntrack, OptionalInt checkers) {

        public static final Sync DEFAULT = new Sync(true, true, true, true, OptionalInt.empty());

        /** A single node is not enough: it may have a problem of its own, or die. */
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

    /** The same settings, which refuse nodes of versions without forward secrecy. */
    public Cluster withForwardSecrecy() {
        return new Cluster(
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
                true);
    }

    /** Whether this node sends its connections to peers. */
    public boolean sharesFlows() {
        return enabled && sync.conntrack();
    }

    public Cluster {
        seeds = AnnotatedList.copyOf(seeds);
        if (requireForwardSecrecy && keyringFile.isEmpty()) {
            throw new IllegalArgumentException("forward secrecy needs a keyring");
        }
    }

    /** This record is released and cannot gain a component, so the seeds carry this: see {@link AnnotatedList}. */
    private enum Binding {
        AS_WRITTEN,
        AUTO
    }

    /** Whether the node binds to the seed that is its own, whatever {@link #bindAddress} says. */
    public boolean findsBindAddress() {
        return AnnotatedList.note(seeds, Binding.AS_WRITTEN) == Binding.AUTO;
    }

    /** @param address empty to find it */
    public Cluster withBindAddress(Optional<IpAddress> address) {
        return new Cluster(
                enabled,
                nodeId,
                address.orElse(DEFAULT.bindAddress),
                bindPort,
                advertiseAddress,
                AnnotatedList.of(seeds, address.isEmpty() ? Binding.AUTO : Binding.AS_WRITTEN, Binding.AS_WRITTEN),
                gossip,
                detection,
                sync,
                keyringFile,
                insecure,
                requireForwardSecrecy);
    }

    Cluster withSeeds(List<Seed> others) {
        return new Cluster(
                enabled,
                nodeId,
                bindAddress,
                bindPort,
                advertiseAddress,
                others,
                gossip,
                detection,
                sync,
                keyringFile,
                insecure,
                requireForwardSecrecy);
    }
}
