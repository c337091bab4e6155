package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The settings of a node.
 *
 * @param statsEnabled whether the data path reports connections and counts their traffic
 * @param maxConnections the capacity of the flow table, in connections
 * @param xdpMode how the BPF programs are attached to interfaces
 * @param replyInterfaces the interfaces on which the targets' replies arrive; empty to use the routing table
 * @param routeLocalnet whether to set the {@code route_localnet} sysctl; if empty, it is set only if a target has a
 *     loopback address
 * @param pinPath the bpffs directory in which maps and links are pinned, so that they survive restarts
 * @param onStop what happens to the data path at SIGTERM
 */
public record Settings(
        boolean statsEnabled,
        Timeouts timeouts,
        int maxConnections,
        XdpMode xdpMode,
        Optional<List<String>> replyInterfaces,
        Optional<Boolean> routeLocalnet,
        Path pinPath,
        OnStop onStop,
        Guards guards,
        ControlPlane control) {

    /**
     * Optional security features. Each has a cost, so they are off by default.
     *
     * @param protectTargets whether to block client traffic that is addressed directly to a target instead of a
     *     listener
     * @param hashSeed a secret that makes target selection unpredictable for clients; it must be the same on all nodes
     */
    public record Guards(boolean protectTargets, Optional<HashSeed> hashSeed) {
        public static final Guards NONE = new Guards(false, Optional.empty());
    }

    public Settings(
            boolean statsEnabled,
            Timeouts timeouts,
            int maxConnections,
            XdpMode xdpMode,
            Optional<List<String>> replyInterfaces,
            Optional<Boolean> routeLocalnet,
            Path pinPath,
            OnStop onStop,
            ControlPlane control) {
        this(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                Guards.NONE,
                control);
    }

    /** Idle times after which a flow ends. */
    public record Timeouts(Duration established, Duration udp, Duration syn, Duration closing) {
        public static final Timeouts DEFAULT = new Timeouts(
                Duration.ofSeconds(300), Duration.ofSeconds(60), Duration.ofSeconds(30), Duration.ofSeconds(10));
    }

    public enum XdpMode {
        AUTO,
        NATIVE,
        GENERIC,
        TC
    }

    public enum OnStop {
        /** The BPF programs stay attached, and keep forwarding after the process has exited. */
        KEEP,
        /** The BPF programs are detached, and the pinned maps and links are removed. */
        DETACH
    }

    public boolean keepsStatistics() {
        return statsEnabled || control.accessLog().enabled();
    }

    /** The largest flow table that a configuration may ask for, in connections. */
    public static final int MAX_CONNECTIONS = 16_777_216;

    public static final Settings DEFAULT = new Settings(
            false,
            Timeouts.DEFAULT,
            100_000,
            XdpMode.AUTO,
            Optional.empty(),
            Optional.empty(),
            Path.of("/sys/fs/bpf/weir"),
            OnStop.KEEP,
            Guards.NONE,
            ControlPlane.DEFAULT);

    public Settings {
        replyInterfaces = replyInterfaces.map(List::copyOf);
    }

    public Settings withStatsEnabled(boolean enabled) {
        return copyWith(copy -> copy.statsEnabled = enabled);
    }

    public Settings withTimeouts(Timeouts other) {
        return copyWith(copy -> copy.timeouts = other);
    }

    public Settings withMaxConnections(int connections) {
        return copyWith(copy -> copy.maxConnections = connections);
    }

    public Settings withXdpMode(XdpMode mode) {
        return copyWith(copy -> copy.xdpMode = mode);
    }

    public Settings withReplyInterfaces(Optional<List<String>> names) {
        return copyWith(copy -> copy.replyInterfaces = names);
    }

    public Settings withRouteLocalnet(Optional<Boolean> enabled) {
        return copyWith(copy -> copy.routeLocalnet = enabled);
    }

    public Settings withPinPath(Path path) {
        return copyWith(copy -> copy.pinPath = path);
    }

    public Settings withOnStop(OnStop action) {
        return copyWith(copy -> copy.onStop = action);
    }

    public Settings withControl(ControlPlane other) {
        return copyWith(copy -> copy.control = other);
    }

    /** Settings that were added after this record's public API was frozen. */
    private record Hidden(
            List<IpAddress> sourceAddresses,
            List<Cidr> sourceNetworks,
            Bgp bgp,
            Map<String, List<String>> commands,
            boolean revisions,
            Optional<String> addressHook) {
        static final Hidden NONE = new Hidden(List.of(), List.of(), Bgp.DEFAULT, Map.of(), false, Optional.empty());
    }

    private Hidden hidden() {
        return AnnotatedList.note(control.cluster().seeds(), Hidden.NONE);
    }

    /** Returns the source NAT addresses that proxies use by default. If the list is empty, Weir chooses them. */
    public List<IpAddress> sourceAddresses() {
        return hidden().sourceAddresses();
    }

    /** @throws IllegalArgumentException if an address is unusable or listed twice, or if there are too many */
    public Settings withSourceAddresses(List<IpAddress> addresses) {
        ProxyOption.checkSourceAddresses(addresses);
        return copyWith(copy -> copy.sourceAddresses = List.copyOf(addresses));
    }

    /** Returns the networks that hold the cluster's source NAT addresses. Every node announces them by BGP. */
    public List<Cidr> sourceNetworks() {
        return hidden().sourceNetworks();
    }

    /** @throws IllegalArgumentException if a prefix is unroutable, too large, a single address, or listed twice */
    public Settings withSourceNetworks(List<Cidr> networks) {
        SourceNetworks.check(networks);
        return copyWith(copy -> copy.sourceNetworks = List.copyOf(networks));
    }

    public boolean isInSourceNetwork(IpAddress address) {
        return sourceNetworks().stream().anyMatch(network -> network.contains(address));
    }

    public Bgp bgp() {
        return hidden().bgp();
    }

    public Settings withBgp(Bgp other) {
        return copyWith(copy -> copy.bgp = other);
    }

    /** Returns the external commands that Weir may run, by name. */
    public Map<String, List<String>> commands() {
        return hidden().commands();
    }

    public Settings withCommands(Map<String, List<String>> other) {
        return copyWith(copy -> copy.commands = Map.copyOf(other));
    }

    /** Whether the cluster replicates the proxies and the cluster-wide settings as numbered versions (revisions). */
    public boolean revisions() {
        return hidden().revisions();
    }

    public Settings withRevisions(boolean enabled) {
        return copyWith(copy -> copy.revisions = enabled);
    }

    /** Returns the name of the command that moves cloud IP addresses to this node on failover. */
    public Optional<String> addressHook() {
        return hidden().addressHook();
    }

    public Settings withAddressHook(Optional<String> name) {
        return copyWith(copy -> copy.addressHook = name);
    }

    public Settings withGuards(Guards other) {
        return copyWith(copy -> copy.guards = other);
    }

    /** A mutable copy of all fields, so that each {@code with} method need only set what it changes. */
    private final class Copy {
        boolean statsEnabled = Settings.this.statsEnabled;
        Timeouts timeouts = Settings.this.timeouts;
        int maxConnections = Settings.this.maxConnections;
        XdpMode xdpMode = Settings.this.xdpMode;
        Optional<List<String>> replyInterfaces = Settings.this.replyInterfaces;
        Optional<Boolean> routeLocalnet = Settings.this.routeLocalnet;
        Path pinPath = Settings.this.pinPath;
        OnStop onStop = Settings.this.onStop;
        Guards guards = Settings.this.guards;
        ControlPlane control = Settings.this.control;
        List<IpAddress> sourceAddresses = sourceAddresses();
        List<Cidr> sourceNetworks = sourceNetworks();
        Bgp bgp = bgp();
        Map<String, List<String>> commands = commands();
        boolean revisions = revisions();
        Optional<String> addressHook = addressHook();

        Hidden hidden() {
            return new Hidden(sourceAddresses, sourceNetworks, bgp, commands, revisions, addressHook);
        }
    }

    private Settings copyWith(Consumer<Copy> change) {
        Copy copy = new Copy();
        change.accept(copy);
        Cluster cluster = copy.control.cluster();
        List<Cluster.Seed> annotated = AnnotatedList.of(cluster.seeds(), copy.hidden(), Hidden.NONE);
        return new Settings(
                copy.statsEnabled,
                copy.timeouts,
                copy.maxConnections,
                copy.xdpMode,
                copy.replyInterfaces,
                copy.routeLocalnet,
                copy.pinPath,
                copy.onStop,
                copy.guards,
                copy.control.withCluster(cluster.withSeeds(annotated)));
    }

    @Override
    public boolean equals(Object other) {
        return this == other || other instanceof Settings settings && values().equals(settings.values());
    }

    @Override
    public int hashCode() {
        return values().hashCode();
    }

    private List<Object> values() {
        return List.of(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                control,
                control.cluster().findsBindAddress(),
                hidden());
    }
}
