// SPDX-License-Identifier: Apache-2.0
package io.weir.failover;

import io.weir.cli.ExitCode;
import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import io.weir.failover.Rack.Place;
import io.weir.linux.NetworkNamespace;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.BuiltProgram;
import io.weir.testing.DirectCommands;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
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

    /** The router configuration from the manual. */
    private static final Path ROUTER =
            Path.of(System.getProperty("weir.root", "."), "cluster-config", "bird-router.conf");

    private final Rack rack;
    private final String mode;
    private final Path files;
    private final List<BackgroundProcess> others = new ArrayList<>();
    private final Map<Place, BackgroundProcess> daemons = new ConcurrentHashMap<>();
    private final Map<Place, BackgroundProcess> birds = new ConcurrentHashMap<>();

    /** Sets up the cluster. {@code mode} is the forwarding mode that is passed to {@code weir setup}. */
    public RoutedCluster(String prefix, int hosts, String mode) throws IOException {
        Leftovers.ofTheDead(prefix);
        this.mode = mode;
        this.files = Files.createTempDirectory(Leftovers.ownName(prefix) + "-");
        this.rack = new Rack(prefix, hosts);
        try {
            rack.route();
            rack.places().forEach(this::setUp);
            others.add(bird(Rack.ROUTER, ROUTER.toAbsolutePath()));
            for (String backend : List.of(Rack.BACKEND, Rack.SECOND_BACKEND)) {
                others.add(DrillServer.start(rack, backend));
            }
            if (mode.equals("dsr")) {
                String file = configuration(Place.ONE).toString();
                for (String proxy : List.of("web", "web-v6")) {
                    String script = runInProcess(Place.ONE, "backend", proxy, "-c", file)
                            .split("# The same at each boot")[0];
                    List.of(Rack.BACKEND, Rack.SECOND_BACKEND).forEach(backend -> rack.in(backend, script));
                }
            }
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    public Rack rack() {
        return rack;
    }

    private Path home(String role) {
        return files.resolve(role);
    }

    private Path configuration(Place place) {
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
        runInProcess(
                place,
                ("setup --yes --mode %s --etc %s --vip %s --vip %s --port %d -t 10.0.0.1 -t 10.0.0.2 -t 2001:db8:1::1 -t 2001:db8:1::2"
                                + " --bgp 192.0.2.1 --bgp 2001:db8::1%s")
                        .formatted(mode, home, Rack.VIP, Rack.VIP6, Rack.PORT, peers)
                        .split(" "));
        edit(
                place,
                text -> text.replace("/etc/weir/keyring", home(Place.ONE.role()) + "/weir/keyring")
                        .replace("/var/lib/weir", home.toString())
                        .replace(
                                ":api-key-file \"/etc/weir/api-key\"}",
                                "} :metrics {:enabled true} :pin-path \"" + pins(place) + "\"")
                        .replace(":cluster {", ":cluster {:node-id \"" + place.role() + "\" ")
                        .replace(":bgp {", ":bgp {:control-socket \"" + home.resolve("bird.ctl") + "\" "));
    }

    public void edit(Place place, UnaryOperator<String> change) {
        try {
            Files.writeString(configuration(place), change.apply(Files.readString(configuration(place))));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /**
     * Starts BIRD with real-time priority. The test's hosts share the CPUs, so their load could otherwise delay BFD
     * packets. Real hosts have their own CPUs.
     */
    private BackgroundProcess bird(String role, Path file) {
        Run.command("mkdir", "-p", home(role).toString());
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

    private List<String> words(Place place, String... arguments) {
        return Stream.concat(
                        Stream.of("env", "STATE_DIRECTORY=" + home(place.role())),
                        BuiltProgram.words(arguments).stream())
                .toList();
    }

    /** Runs a weir command that only reads and writes files, without starting a JVM. Returns its output. */
    private String runInProcess(Place place, String... arguments) {
        StringWriter output = new StringWriter();
        PrintWriter out = new PrintWriter(output);
        int status;
        try {
            status = NetworkNamespace.run(
                    rack.path(place.role()), () -> new Cli(new LocalServices(), out, out).run(arguments));
        } catch (Exception failed) {
            throw new IllegalStateException(failed);
        }
        if (status != ExitCode.DONE) {
            throw new IllegalStateException("weir " + arguments[0] + " failed: " + output);
        }
        return output.toString();
    }

    /** Runs a weir command with the node's configuration file. On failure, the exception contains the output. */
    public String weir(Place place, String... arguments) {
        return rack.in(
                place.role(),
                Stream.concat(words(place, arguments).stream(), Stream.of("-c", configuration(place)))
                        .map(word -> "'" + word + "'")
                        .collect(Collectors.joining(" ")));
    }

    /** Starts the node, and its BIRD if that is not running yet. */
    public void start(Place place) {
        birds.computeIfAbsent(place, _ -> bird(place.role(), home(place.role()).resolve("bird/bird.conf")));
        BackgroundProcess daemon = BackgroundProcess.start(
                rack.path(place.role()),
                words(place, "run", "-c", configuration(place).toString()));
        daemons.put(place, daemon);
        daemon.await(line -> line.contains(" ready: "));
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
     * Cuts the host's cables, ends its programs, and removes the state that a reboot would lose. Returns the time of
     * the cut.
     */
    public Instant powerOff(Place place) {
        Instant cut = rack.cut(place);
        kill(place);
        stopBird(place);
        detach(place, true);
        return cut;
    }

    /** Like {@code weir detach}, but starts no process. */
    public void detach(Place place, boolean force) {
        DirectCommands.run(rack.path(place.role()), pins(place), node -> node.detach(force));
    }

    /** Sends a request without a body to the node's admin API, and returns the answer, which may be an error. */
    public String api(Place place, String method, String path) {
        return rack.in(place.role(), "curl -sS -X " + method + " http://127.0.0.1:8081/api/v1/" + path);
    }

    /** Waits until the router sends both VIPs to exactly these nodes. */
    public void awaitRoutes(Place... places) {
        List<String> wanted = Stream.of(places)
                .map(place -> place.address().substring("10.0.0.".length()))
                .sorted()
                .toList();
        await(
                "the router has the next hops " + wanted,
                () -> nextHops("-4", Rack.VIP).equals(wanted)
                        && nextHops("-6", Rack.VIP6).equals(wanted));
    }

    private List<String> nextHops(String family, String vip) {
        return Pattern.compile("via \\S*[.:](\\d+) ")
                .matcher(rack.in(Rack.ROUTER, "ip " + family + " route show " + vip))
                .results()
                .map(hop -> hop.group(1))
                .sorted()
                .toList();
    }

    /** The processor time of all nodes' processes so far. */
    public Duration spent() {
        return daemons.values().stream()
                .map(daemon -> ProcessHandle.of(daemon.pid())
                        .flatMap(process -> process.info().totalCpuDuration())
                        .orElseThrow())
                .reduce(Duration.ZERO, Duration::plus);
    }

    public List<String> metrics(Place place) {
        return rack.in(place.role(), "curl -s http://127.0.0.1:9090/metrics || true")
                .lines()
                .toList();
    }

    /** Waits until these nodes know each other's connections. */
    public void awaitSync(Place... places) {
        List<String> wanted = List.of(
                "lb_cluster_nodes_total{state=\"alive\"} " + places.length,
                "lb_cluster_in_sync 1",
                "lb_unprotected_connections 0");
        await(
                "the nodes are in sync",
                () -> Stream.of(places).allMatch(place -> metrics(place).containsAll(wanted)));
    }

    private void await(String what, BooleanSupplier condition) {
        if (!Until.withBackoff(TIMEOUT, condition)) {
            throw new IllegalStateException("timed out waiting until " + what + "; the router has "
                    + rack.in(Rack.ROUTER, "ip route; ip -6 route")
                    + daemons.values().stream()
                            .flatMap(daemon -> daemon.said().stream())
                            .collect(Collectors.joining("\n")));
        }
    }

    @Override
    public void close() {
        Stream.of(daemons.values(), birds.values(), others).flatMap(Collection::stream).toList().parallelStream()
                .forEach(BackgroundProcess::close);
        rack.close();
        Leftovers.remove(Leftovers.ownName(rack.prefix())); // else the next cluster would reuse the pinned BPF maps
    }
}
