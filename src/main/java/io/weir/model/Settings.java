package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The settings of a node. Those that the data path uses are here, and those of the control plane are in {@link ControlPlane}.
 *
 * @param statsEnabled whether the data path reports connections and counts their traffic
 * @param timeouts after which idle flows end
 * @param maxConnections capacity of the flow table, in connections
 * @param xdpMode how the data path is attached
 * @param replyInterfaces the interfaces where replies of targets arrive; empty to use the routing table
 * @param routeLocalnet whether {@code route_localnet} is set; empty to set it only if a target has a loopback address
 * @param pinPath the directory in bpffs for maps and links, which stay across restarts
 * @param onStop what happens to the data path at SIGTERM
 * @param guards protection that is off by default
 * @param control the settings of the control plane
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
     * Protection that costs something, and is off unless asked for.
     *
     * @param protectTargets whether clients reach the targets' hosts only through listeners
     * @param hashSeed makes the choice of a target unpredictable for clients; the same on all nodes
     */
    public record Guards(boolean protectTargets, Optional<HashSeed> hashSeed) {
        public static final Guards NONE = new Guards(false, Optional.empty());
    }

    /** Without {@link Guards}. */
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
        /** The data path continues to forward. */
        KEEP,
        /** The data path is detached, and its pins are removed. */
        DETACH
    }

    /** Whether the data path keeps statistics: because the settings say so, or because the access log needs them. */
    public boolean keepsStatistics() {
        return statsEnabled || control.accessLog().enabled();
    }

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
        return new Settings(
                enabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                control);
    }

    public Settings withTimeouts(Timeouts other) {
        return new Settings(
                statsEnabled,
                other,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                control);
    }

    public Settings withMaxConnections(int connections) {
        return new Settings(
                statsEnabled,
                timeouts,
                connections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                control);
    }

    public Settings withXdpMode(XdpMode mode) {
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                mode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                control);
    }

    public Settings withReplyInterfaces(Optional<List<String>> names) {
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                names,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                control);
    }

    public Settings withRouteLocalnet(Optional<Boolean> set) {
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                set,
                pinPath,
                onStop,
                guards,
                control);
    }

    public Settings withPinPath(Path path) {
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                path,
                onStop,
                guards,
                control);
    }

    public Settings withOnStop(OnStop action) {
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                action,
                guards,
                control);
    }

    public Settings withControl(ControlPlane other) {
        return with(other, attached());
    }

    /** The settings that are younger than this record's release. They are attached to {@link #control()}, see {@link AnnotatedList}. */
    private record Attached(
            List<IpAddress> sourceAddresses, Bgp bgp, Map<String, List<String>> commands, boolean revisions) {
        static final Attached NONE = new Attached(List.of(), Bgp.DEFAULT, Map.of(), false);
    }

    private Attached attached() {
        return AnnotatedList.note(control.cluster().seeds(), Attached.NONE);
    }

    /** The source addresses of proxies without their own; none if Weir chooses. */
    public List<IpAddress> sourceAddresses() {
        return attached().sourceAddresses();
    }

    /** @throws IllegalArgumentException if they cannot be source addresses */
    public Settings withSourceAddresses(List<IpAddress> addresses) {
        ProxyOption.checkSourceAddresses(addresses);
        return with(control, new Attached(List.copyOf(addresses), bgp(), commands(), revisions()));
    }

    public Bgp bgp() {
        return attached().bgp();
    }

    public Settings withBgp(Bgp other) {
        return with(control, new Attached(sourceAddresses(), other, commands(), revisions()));
    }

    /** The programs that checks and notifications may run, each with its arguments, by name. */
    public Map<String, List<String>> commands() {
        return attached().commands();
    }

    public Settings withCommands(Map<String, List<String>> other) {
        return with(control, new Attached(sourceAddresses(), bgp(), Map.copyOf(other), revisions()));
    }

    /** Whether the proxies and the common settings are kept as revisions, which the cluster shares. */
    public boolean revisions() {
        return attached().revisions();
    }

    public Settings withRevisions(boolean kept) {
        return with(control, new Attached(sourceAddresses(), bgp(), commands(), kept));
    }

    private Settings with(ControlPlane plain, Attached attached) {
        Cluster cluster = plain.cluster();
        ControlPlane other =
                plain.withCluster(cluster.withSeeds(AnnotatedList.of(cluster.seeds(), attached, Attached.NONE)));
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                guards,
                other);
    }

    public Settings withGuards(Guards other) {
        return new Settings(
                statsEnabled,
                timeouts,
                maxConnections,
                xdpMode,
                replyInterfaces,
                routeLocalnet,
                pinPath,
                onStop,
                other,
                control);
    }

    @Override
    public boolean equals(Object other) {
        return this == other || other instanceof Settings settings && values().equals(settings.values());
    }

    @Override
    public int hashCode() {
        return values().hashCode();
    }

    /** The components and what is attached, which the generated methods of a record would leave out. */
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
                attached());
    }
}
