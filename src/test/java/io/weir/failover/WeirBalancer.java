package io.weir.failover;

import io.weir.cli.CommandFailure;
import io.weir.cli.PinnedNode;
import io.weir.failover.Rack.Place;
import io.weir.node.host.ReadyFile;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.BuiltProgram;
import io.weir.testing.InProcessCommands;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Runs one Weir node, using the example configuration for an HA pair with adjusted file paths. If the cluster has more
 * than two nodes, the extra nodes are added to the seed list.
 */
public final class WeirBalancer implements Balancer {

    private static final Path EXAMPLES =
            Path.of(System.getProperty("weir.root", "."), "cluster-config").toAbsolutePath();
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Pattern CLUSTER_METRICS = Pattern.compile("^lb_(cluster|sync|unprotected|promoted)_");
    private static final Path BPFFS = Path.of("/sys/fs/bpf");

    private final Rack rack;
    private final Place place;
    private final Path pins;
    private final Path configFile;
    private final Path keyring;
    private Optional<BackgroundProcess> daemon = Optional.empty();

    /** Creates a load balancer that keeps its files in the given directory. */
    public WeirBalancer(Rack rack, Place place, Path directory) {
        this(rack, place, directory, UnaryOperator.identity());
    }

    /** Creates a load balancer with a small flow table, which takes less CPU time to allocate and to scan. */
    public static WeirBalancer small(Rack rack, Place place, Path directory) {
        return new WeirBalancer(
                rack, place, directory, text -> text.replaceFirst(":max-connections [0-9]+", ":max-connections 10000"));
    }

    /**
     * Creates a full-NAT balancer. Its NAT source addresses are {@link Rack#GATEWAY} and {@link Rack#GATEWAY6}, which
     * keepalived moves to the new master together with the VIPs.
     */
    public static WeirBalancer withFullNat(Rack rack, Place place, Path directory) {
        return new WeirBalancer(rack, place, directory, WeirBalancer::fullNat);
    }

    /** Creates a full-NAT balancer with SNI routes. Connections that match a route go to a separate backend port. */
    public static WeirBalancer withSniRoutes(Rack rack, Place place, Path directory) {
        return new WeirBalancer(rack, place, directory, WeirBalancer::sniRoutes);
    }

    /** Like {@link #withFullNat}, but IPv4 clients reach the backends over IPv6, and IPv6 clients over IPv4. */
    public static WeirBalancer crossFamily(Rack rack, Place place, Path directory) {
        return new WeirBalancer(rack, place, directory, text -> swapTargets(fullNat(text)));
    }

    /** Exchanges the targets of the IPv4 proxy with those of the IPv6 proxy. */
    private static String swapTargets(String text) {
        Matcher targets = Pattern.compile("(?s)(:default-target [^}]*)(.*)(:default-target [^}]*)")
                .matcher(text);
        if (!targets.find()) {
            throw new IllegalStateException("the example configuration does not have two proxies");
        }
        return targets.replaceFirst("$3$2$1");
    }

    /** Switches the running load balancer to full NAT with SNI routes, by reloading its configuration. */
    public void reloadWithSniRoutes() {
        try {
            Files.writeString(configFile, sniRoutes(Files.readString(configFile)));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
        InProcessCommands.run(rack.path(place.role()), pins, PinnedNode::reload);
    }

    private static String sniRoutes(String text) {
        return fullNat(text)
                .replaceAll(
                        ":default-target \\[\"([^\"]*):[0-9]+\"",
                        ":sni-routes [{:sni-hostname \"" + DrillProtocol.SERVER_NAME + "\" :target \"$1:" + Rack.PORT
                                + "\"}] $0");
    }

    private static String fullNat(String text) {
        return text.replace(":listen", ":mode :full-nat :listen")
                .replace(
                        ":max-connections",
                        ":source-addresses [\"" + Rack.GATEWAY + "\" \"" + Rack.GATEWAY6 + "\"] :max-connections");
    }

    private WeirBalancer(Rack rack, Place place, Path directory, UnaryOperator<String> change) {
        this.rack = rack;
        this.place = place;
        this.pins = BPFFS.resolve(Leftovers.ownName(rack.prefix()) + "-" + place.role());
        this.configFile = directory.resolve("weir.edn");
        this.keyring = directory.resolveSibling("keyring");
        try {
            if (Files.notExists(keyring)) {
                Files.createFile(
                        keyring, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
                Files.writeString(keyring, HexFormat.of().formatHex(new SecureRandom().generateSeed(32)) + "\n");
            }
            Files.writeString(configFile, change.apply(configuration()));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private String configuration() throws IOException {
        String seeds = rack.others(place).stream()
                .map(other -> "\"" + other.address() + ":7946\"")
                .collect(Collectors.joining(" "));
        return Files.readString(EXAMPLES.resolve("ha-pair.edn"))
                .replace(
                        ":bind-address :auto",
                        ":node-id \"" + place.role() + "\" :bind-address \"" + place.address() + "\"")
                .replaceAll(":seeds \\[.*]", ":seeds [" + seeds + "]")
                .replace("/etc/weir/keyring", keyring.toString())
                .replace("/run/weir/vrrp", configFile.resolveSibling("vrrp").toString())
                .replace(":settings\n {", ":settings\n {:pin-path \"" + pins + "\"\n  ");
    }

    public Path pins() {
        return pins;
    }

    @Override
    public void start() {
        daemon = Optional.of(BackgroundProcess.start(
                rack.path(place.role()), BuiltProgram.command("run", "-c", configFile.toString())));
        daemon.get().awaitLine(line -> line.contains(" ready: "));
        String script = EXAMPLES.resolve("weir-ready").toString();
        await("the node is ready", () -> ReadyFile.isReady(pins) && Run.status(script, pins.toString()) == 0);
    }

    @Override
    public void awaitPeers(int alive) {
        await("the node and its peers are in sync", () -> isInSync(alive));
    }

    private boolean isInSync(int alive) {
        return metrics()
                .containsAll(List.of("lb_cluster_nodes_total{state=\"alive\"} " + alive, "lb_cluster_in_sync 1"));
    }

    /** Compares this node's state with that of its peers. Returns whether they agreed before the timeout. */
    public boolean synchronize() {
        return rack.http(place).api("POST", "cluster/sync", "").contains("\"success\":true");
    }

    /**
     * Returns the time needed to replicate a new connection to the peers, in milliseconds. The value is the 99th
     * percentile of the last minute.
     */
    public double lagP99Millis() {
        String name = "lb_sync_lag_seconds{percentile=\"99\"} ";
        return metrics().stream()
                .filter(line -> line.startsWith(name))
                .mapToDouble(line -> 1000 * Double.parseDouble(line.substring(name.length())))
                .findFirst()
                .orElse(Double.NaN);
    }

    /** The number of flows that this node has taken over from peers since its data path was loaded. */
    public long promotedFlows() {
        return metric("lb_promoted_connections_total");
    }

    /** The number of flows that peers have replicated to this node. */
    public long replicaCount() {
        return metric("lb_cluster_conntrack_sync");
    }

    private long metric(String metric) {
        String name = metric + " ";
        return metrics().stream()
                .filter(line -> line.startsWith(name))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(name.length())))
                .sum();
    }

    public List<String> metrics() {
        return rack.http(place).metrics();
    }

    private void await(String description, BooleanSupplier condition) {
        if (!Until.within(TIMEOUT, condition)) {
            throw new IllegalStateException(place.role() + ": timed out after " + TIMEOUT.toSeconds()
                    + " s waiting until " + description + "; status: "
                    + metrics().stream().filter(CLUSTER_METRICS.asPredicate()).toList());
        }
    }

    /**
     * Removes the BPF pins and the files in /run, as a power loss would. Otherwise Weir would find its old programs
     * still attached, and refuse to restart.
     */
    @Override
    public void eraseKernelState() {
        // Deleting the network namespace is not enough: it can live on for minutes, with the pinned programs still
        // attached.
        Leftovers.remove(String.valueOf(pins.getFileName()));
    }

    @Override
    public List<Long> pids() {
        return daemon.filter(BackgroundProcess::isAlive)
                .map(BackgroundProcess::pids)
                .orElse(List.of());
    }

    @Override
    public String notifyLines() {
        return "";
    }

    @Override
    public void close() {
        stop();
        Path namespace = rack.path(place.role());
        try {
            if (Files.exists(namespace)) { // a powered-off host has no network namespace
                InProcessCommands.run(namespace, pins, node -> node.detach(true));
            }
        } catch (CommandFailure failed) {
            // Continue, so that the other hosts are cleaned up too.
            System.err.println(place.role() + ": " + failed);
        }
    }

    /** Stops the Weir process. The BPF data path stays attached and keeps forwarding. */
    public void stop() {
        daemon.ifPresent(BackgroundProcess::close);
    }

    /** Runs {@code weir detach} and returns the exit code. */
    public int detach(String... options) {
        return command("detach", options);
    }

    /** Runs a weir command with the node's configuration file, and returns the exit code. */
    public int command(String subcommand, String... options) {
        List<String> arguments = new ArrayList<>(List.of(subcommand, "-c", configFile.toString()));
        arguments.addAll(List.of(options));
        return InProcessCommands.commandLine(rack.path(place.role()), arguments.toArray(String[]::new))
                .status();
    }
}
