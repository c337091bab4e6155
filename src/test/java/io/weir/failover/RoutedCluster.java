// SPDX-License-Identifier: Apache-2.0
package io.weir.failover;

import io.weir.cli.ExitCode;
import io.weir.failover.Rack.Place;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.BuiltProgram;
import io.weir.testing.InProcessCommands;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A cluster of nodes configured by {@code weir setup --bgp}. A router runs BIRD and spreads the traffic for the VIPs
 * over the nodes. A client keeps connections open to two backends.
 */
public final class RoutedCluster implements AutoCloseable {

    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Pattern NEXT_HOP = Pattern.compile("via \\S*[.:](\\d+) ");

    /** The router configuration from the manual. */
    private static final Path ROUTER_CONFIG =
            Path.of(System.getProperty("weir.root", "."), "cluster-config", "bird-router-full-nat.conf");

    private final Rack rack;
    private final Path directory;
    private final List<BackgroundProcess> supportProcesses = new ArrayList<>();
    private final Map<Place, BackgroundProcess> daemons = new ConcurrentHashMap<>();
    private final Map<Place, BackgroundProcess> birds = new ConcurrentHashMap<>();
    private Layout layout = Layout.DIRECT_RETURN;

    /** How the nodes forward traffic to the backends. */
    public enum Layout {
        DIRECT_RETURN,
        /** Full NAT. Each node uses its own address in the backends' network as the source address. */
        HOST_SOURCES,
        /**
         * Full NAT. The source addresses come from the :source-networks setting, and are announced by BGP to the
         * backends' gateway.
         */
        ROUTED_SOURCES
    }

    public RoutedCluster(String prefix, int hosts, Layout layout) throws IOException {
        Leftovers.removeOrphans(prefix);
        this.directory = Files.createTempDirectory(Leftovers.ownName(prefix) + "-");
        this.rack = new Rack(prefix, hosts);
        try {
            rack.addRouter();
            setUp(layout);
            supportProcesses.add(startBird(Rack.ROUTER, ROUTER_CONFIG.toAbsolutePath()));
            for (String backend : List.of(Rack.BACKEND, Rack.SECOND_BACKEND)) {
                supportProcesses.add(DrillServer.start(rack, backend));
            }
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    private void setUp(Layout newLayout) {
        layout = newLayout;
        rack.places().forEach(this::setUp);
        List<String> backends = List.of(Rack.BACKEND, Rack.SECOND_BACKEND);
        if (layout == Layout.DIRECT_RETURN) {
            String file = configFile(Place.ONE).toString();
            for (String proxy : List.of("web", "web-v6")) {
                String script =
                        runInProcess(Place.ONE, "backend", proxy, "-c", file).split("# The same at each boot")[0];
                backends.forEach(backend -> rack.in(backend, script));
            }
        } else if (layout == Layout.ROUTED_SOURCES) {
            // Ignore ICMP redirects. The backends share a switch with the nodes, so a redirect would make them bypass
            // the router and send their replies to one fixed node.
            backends.forEach(backend -> rack.in(
                    backend,
                    "sysctl -qw net.ipv4.conf.all.accept_redirects=0 net.ipv4.conf.eth0.accept_redirects=0"
                            + " net.ipv6.conf.eth0.accept_redirects=0"));
        }
    }

    /** Reconfigures the running nodes for another forwarding layout, and reloads Weir and BIRD on each node. */
    public void changeLayout(Layout newLayout) {
        setUp(newLayout);
        daemons.keySet().forEach(place -> {
            rack.in(place.role(), "birdc -s " + home(place.role()).resolve("bird.ctl") + " configure");
            String response = api(place, "POST", "reload");
            if (!response.contains("\"success\":true")) {
                throw new IllegalStateException("the reload failed: " + response);
            }
        });
    }

    public Rack rack() {
        return rack;
    }

    private Path home(String role) {
        return directory.resolve(role);
    }

    private Path configFile(Place place) {
        return home(place.role()).resolve("weir/weir.edn");
    }

    private Path pins(Place place) {
        return Path.of("/sys/fs/bpf", Leftovers.ownName(rack.prefix()) + "-" + place.role());
    }

    /**
     * Runs {@code weir setup} for a node. Then changes the paths in the generated files, because all nodes of the test
     * share one file system.
     */
    private void setUp(Place place) {
        Path home = home(place.role());
        String peers = rack.others(place).stream()
                .map(other -> " --peer " + other.address())
                .collect(Collectors.joining());
        rack.in(place.role(), "sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0");
        String mode = switch (layout) {
            case DIRECT_RETURN -> "dsr";
            case HOST_SOURCES -> "full-nat";
            case ROUTED_SOURCES ->
                "full-nat --source-address %s/28 --source-address %s/64".formatted(source(place), source6(place));
        };
        String gateways = layout == Layout.ROUTED_SOURCES ? " --bgp " + Rack.GATEWAY + " --bgp " + Rack.GATEWAY6 : "";
        runInProcess(
                place,
                ("setup --yes --mode %s --etc %s --vip %s --vip %s --port %d -t 10.0.0.1 -t 10.0.0.2 -t 2001:db8:1::1 -t 2001:db8:1::2"
                                + " --bgp 192.0.2.1 --bgp 2001:db8::1%s")
                        .formatted(mode, home, Rack.VIP, Rack.VIP6, Rack.PORT, gateways + peers)
                        .split(" "));
        editConfig(
                place,
                text -> text.replace("/etc/weir/keyring", home(Place.ONE.role()) + "/weir/keyring")
                        .replace("/var/lib/weir", home.toString())
                        .replace(
                                ":api-key-file \"/etc/weir/api-key\"}",
                                "} :metrics {:enabled true} :pin-path \"" + pins(place) + "\"")
                        .replace(":cluster {", ":cluster {:node-id \"" + place.role() + "\" ")
                        .replace(":bgp {", ":bgp {:control-socket \"" + home.resolve("bird.ctl") + "\" "));
    }

    /** The node's IPv4 source address in {@link Layout#ROUTED_SOURCES}. */
    public static String source(Place place) {
        return "10.9.0." + (place.ordinal() + 1);
    }

    private static String source6(Place place) {
        return "2001:db8:9::" + (place.ordinal() + 1);
    }

    /**
     * Raises BFD's detection time from 0.4 s to 2 s. Call this before the nodes start. The router needs no change,
     * because BFD uses the longer interval of the two sides.
     */
    public void slowDownBfd() {
        for (Place place : rack.places()) {
            Path file = home(place.role()).resolve("bird/bird.conf");
            Run.shell("sed -i 's/interval 100 ms/interval 500 ms/' %1$s && grep -q 'interval 500 ms' %1$s"
                    .formatted(file));
        }
    }

    public void editConfig(Place place, UnaryOperator<String> change) {
        try {
            Files.writeString(configFile(place), change.apply(Files.readString(configFile(place))));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /**
     * Starts the BIRD routing daemon with real-time priority. All simulated hosts share the same CPUs, so the load of
     * one host could otherwise delay the BFD packets of another. Real hosts do not have this problem.
     */
    private BackgroundProcess startBird(String role, Path file) {
        home(role).toFile().mkdirs();
        return BackgroundProcess.start(
                rack.path(role),
                List.of(
                        "chrt",
                        "--fifo",
                        "10",
                        "bird",
                        "-f",
                        "-c",
                        file.toString(),
                        "-s",
                        home(role).resolve("bird.ctl").toString()));
    }

    private List<String> commandLine(Place place, String... arguments) {
        return Stream.concat(
                        Stream.of("env", "STATE_DIRECTORY=" + home(place.role())),
                        BuiltProgram.command(arguments).stream())
                .toList();
    }

    /** Runs a weir command without starting a JVM, and returns its output. */
    private String runInProcess(Place place, String... arguments) {
        InProcessCommands.Result result = InProcessCommands.commandLine(rack.path(place.role()), arguments);
        if (result.status() != ExitCode.DONE) {
            throw new IllegalStateException("weir " + arguments[0] + " failed: " + result.output() + result.errors());
        }
        return result.output();
    }

    /** Runs a weir command with the node's configuration file. On failure, the exception contains the output. */
    public String weir(Place place, String... arguments) {
        return runInProcess(
                place,
                Stream.concat(
                                Stream.of(arguments),
                                Stream.of("-c", configFile(place).toString()))
                        .toArray(String[]::new));
    }

    /**
     * Runs {@code weir doctor} on a node. The command runs in a separate process, because it finds the node's state
     * directory through an environment variable.
     */
    public String doctor(Place place) {
        return rack.in(
                place.role(),
                commandLine(place, "doctor", "-c", configFile(place).toString()).stream()
                        .map(word -> "'" + word + "'")
                        .collect(Collectors.joining(" ")));
    }

    /** Starts {@code weir trace} on a node, inside the test's own JVM. The caller must stop it. */
    public Process trace(Place place) {
        return InProcessCommands.start(
                rack.path(place.role()), "trace", "-c", configFile(place).toString());
    }

    /** Starts a Weir node. Also starts the BIRD routing daemon on the node's host, unless it is already running. */
    public void start(Place place) {
        birds.computeIfAbsent(
                place, _ -> startBird(place.role(), home(place.role()).resolve("bird/bird.conf")));
        BackgroundProcess daemon = BackgroundProcess.start(
                rack.path(place.role()),
                commandLine(place, "run", "-c", configFile(place).toString()));
        daemons.put(place, daemon);
        daemon.awaitLine(line -> line.contains(" ready: "));
    }

    public void stop(Place place) {
        daemons.remove(place).close();
    }

    public void kill(Place place) {
        BackgroundProcess daemon = daemons.remove(place);
        Run.command("kill", "-9", String.valueOf(daemon.pid()));
        daemon.close();
    }

    public void stopBird(Place place) {
        birds.remove(place).close();
    }

    /**
     * Simulates a power failure: disconnects the host's links, stops its programs, and removes the state that a reboot
     * would lose. Returns the time at which the links were disconnected.
     */
    public Instant powerOff(Place place) {
        Instant disconnectedAt = rack.disconnect(place);
        kill(place);
        stopBird(place);
        detach(place, true);
        return disconnectedAt;
    }

    /** Detaches a node's data path as {@code weir detach} does, but inside the test's own JVM. */
    public void detach(Place place, boolean force) {
        InProcessCommands.run(rack.path(place.role()), pins(place), node -> node.detach(force));
    }

    /** Sends a request without a body to the node's admin API, and returns the answer, which may be an error. */
    public String api(Place place, String method, String path) {
        return rack.http(place).api(method, path, "");
    }

    /**
     * Waits until the router's next hops for the IPv4 and IPv6 VIPs are exactly these nodes. With {@link
     * Layout#ROUTED_SOURCES}, also waits for the routes to the NAT source addresses.
     */
    public void awaitRoutes(Place... places) {
        Map<String, List<String>> expected = new HashMap<>();
        List<String> allHops =
                Stream.of(places).map(RoutedCluster::lastOctet).sorted().toList();
        Stream.of(Rack.VIP, Rack.VIP6).forEach(vip -> expected.put(vip, allHops));
        if (layout == Layout.ROUTED_SOURCES) {
            Stream.of("10.9.0.0/28", "2001:db8:9::/64").forEach(network -> expected.put(network, allHops));
            for (Place place : rack.places()) {
                List<String> ownHop = List.of(places).contains(place) ? List.of(lastOctet(place)) : List.of();
                Stream.of(source(place), source6(place)).forEach(address -> expected.put(address, ownHop));
            }
        }
        await("the router has the next hops " + expected, () -> {
            String routes = rack.in(Rack.ROUTER, "exec ip -oneline route show table all");
            return expected.entrySet().stream()
                    .allMatch(route -> nextHops(routes, route.getKey()).equals(route.getValue()));
        });
    }

    /** Returns the last octet of a node's IPv4 address. The node's IPv6 address ends in the same number. */
    private static String lastOctet(Place place) {
        return place.address().substring("10.0.0.".length());
    }

    private static List<String> nextHops(String routes, String destination) {
        return routes.lines()
                .filter(route -> route.startsWith(destination + " "))
                .flatMap(route -> NEXT_HOP.matcher(route).results())
                .map(hop -> hop.group(1))
                .sorted()
                .toList();
    }

    /** Returns the total CPU time that the Weir processes have used. */
    public Duration cpuTime() {
        return daemons.values().stream()
                .map(daemon -> ProcessHandle.of(daemon.pid())
                        .flatMap(process -> process.info().totalCpuDuration())
                        .orElseThrow())
                .reduce(Duration.ZERO, Duration::plus);
    }

    public List<String> metrics(Place place) {
        return rack.http(place).metrics();
    }

    /** Waits until these nodes have replicated their connections to each other. */
    public void awaitSync(Place... places) {
        List<String> expected = List.of(
                "lb_cluster_nodes_total{state=\"alive\"} " + places.length,
                "lb_cluster_in_sync 1",
                "lb_unprotected_connections 0");
        await(
                "the nodes are in sync",
                () -> Stream.of(places).allMatch(place -> metrics(place).containsAll(expected)));
    }

    private void await(String description, BooleanSupplier condition) {
        if (!Until.withBackoff(TIMEOUT, condition)) {
            throw new IllegalStateException("timed out waiting until " + description + "; the router has "
                    + rack.in(Rack.ROUTER, "ip route; ip -6 route")
                    + daemons.values().stream()
                            .flatMap(daemon -> daemon.output().stream())
                            .collect(Collectors.joining("\n")));
        }
    }

    /** Returns the logs and counters of the running nodes, and the router's BGP sessions, to explain a failure. */
    public String diagnosis() {
        return daemons.entrySet().stream()
                        .flatMap(node -> Stream.concat(
                                        node.getValue().output().stream(),
                                        metrics(node.getKey()).stream()
                                                .filter(line -> line.matches("(lb_cluster|lb_.*reason=).*(?<! 0)")))
                                .map(line -> node.getKey().role() + ": " + line))
                        .collect(Collectors.joining("\n", "", "\n"))
                + rack.in(Rack.ROUTER, "birdc -s " + home(Rack.ROUTER).resolve("bird.ctl") + " show protocols");
    }

    @Override
    public void close() {
        Stream.of(daemons.values(), birds.values(), supportProcesses)
                .flatMap(Collection::stream)
                .toList()
                .parallelStream()
                .forEach(BackgroundProcess::close);
        rack.close();
        Leftovers.remove(Leftovers.ownName(rack.prefix())); // so that the next test starts without pinned maps
    }
}
