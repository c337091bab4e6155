// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.MapSets;
import io.weir.lab.Dnsmasq;
import io.weir.lab.Host;
import io.weir.lab.Lab;
import io.weir.lab.Program;
import io.weir.testing.BuiltProgram;
import io.weir.testing.Run;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/** A load balancer: its host, its process and its admin API. */
final class Node {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    final int index;
    private final Lab lab;
    private final Network network;
    private final Path checkout;
    private final List<Program> processes = new ArrayList<>();
    private int bootCount;
    private int maxConnections = 10_000;
    private String hostsText = "";
    private List<String> dnsRecords = List.of();
    private int dnsStartedInBoot;
    private volatile Host host;
    private volatile boolean isPowered;

    /** Creates and powers on a node. It runs the Weir build in the source tree {@code checkout}. */
    Node(int index, Lab lab, Network network, Path checkout) {
        this.index = index;
        this.lab = lab;
        this.network = network;
        this.checkout = checkout;
        powerOn();
    }

    Host host() {
        return host;
    }

    boolean isPowered() {
        return isPowered;
    }

    /** A file on the node's disk. */
    Path file(String name) {
        return lab.file(this + "-" + name);
    }

    /** The node's /run/weir, which is empty after a boot. */
    private Path runDirectory() {
        return file("run" + bootCount);
    }

    private Path pinPath() {
        return lab.pins(toString());
    }

    void powerOn() {
        bootCount++;
        host = network.boot(index, bootCount);
        Run.command(
                "mkdir",
                "-p",
                "/run/weir",
                runDirectory().toString(),
                file("state").toString());
        isPowered = true;
    }

    /**
     * Simulates a power failure by killing the process and removing the data path. The caller must disconnect the node
     * from the network first, so that peers and clients are not notified.
     */
    void powerOff() {
        isPowered = false;
        kill();
        Run.command("rm", "-r", pinPath().toString());
    }

    void configure(Configuration configuration) {
        lab.write(
                this + "-weir.edn",
                configuration.nodeText(index, pinPath(), file("bird.ctl"), file("hook"), maxConnections));
        dnsRecords = DnsNames.srvRecords(configuration.scenario());
        // Send DNS queries to localhost, so that unknown names fail quickly.
        lab.write(this + "-resolv.conf", "nameserver 127.0.0.1\n");
        writeHosts(configuration);
    }

    /** Doubles :max-connections. Takes effect at the next start. */
    void enlargeFlowTable() {
        String text = Run.command("cat", file("weir.edn").toString());
        lab.write(
                this + "-weir.edn",
                text.replace(":max-connections " + maxConnections, ":max-connections " + 2 * maxConnections));
        maxConnections *= 2;
    }

    void writeHosts(Configuration configuration) {
        String text = Run.command("cat", "/etc/hosts") + "\n" + DnsNames.hostsFile(configuration);
        // Skip the write if the text is unchanged. Writing truncates the file, so a concurrent name lookup could fail.
        if (!text.equals(hostsText)) {
            lab.write(this + "-hosts", text);
            hostsText = text;
        }
    }

    /**
     * Builds a command that runs weir in a private mount namespace and in its own session (setsid). Linux divides CPU
     * time among sessions, so weir then gets a fair share on a busy machine.
     */
    private String[] commandLine(String... arguments) {
        List<String> commandLine = new ArrayList<>(List.of(
                "setsid",
                "unshare",
                "--mount",
                "sh",
                "-ec",
                ("mount --bind %s /etc/hosts; mount --bind %s /etc/resolv.conf; mount --bind %s /run/weir;"
                                + " STATE_DIRECTORY=%s exec \"$@\"")
                        .formatted(file("hosts"), file("resolv.conf"), runDirectory(), file("state")),
                "sh"));
        commandLine.addAll(BuiltProgram.commandForCheckout(checkout, arguments));
        commandLine.addAll(List.of("-c", file("weir.edn").toString()));
        return commandLine.toArray(String[]::new);
    }

    /** Runs a command such as {@code weir history}, which must succeed, and returns its output. */
    List<String> command(String... arguments) {
        Program process = host.start(commandLine(arguments));
        String name = this + ": weir " + String.join(" ", arguments);
        OPERATIONS_SUCCEED.await(TIMEOUT, () -> Violation.unless(!process.isAlive(), name + " does not exit"));
        Program.Exit exit = process.stop();
        if (exit.status() != 0) {
            throw OPERATIONS_SUCCEED.violated(name + " has failed: " + exit);
        }
        return exit.output();
    }

    void start() {
        if (!dnsRecords.isEmpty() && dnsStartedInBoot != bootCount) {
            dnsStartedInBoot = bootCount;
            Dnsmasq.start(host, dnsRecords.toArray(String[]::new));
        }
        processes.add(host.start(commandLine("run")));
    }

    void startAndAwait() {
        start();
        awaitStart();
    }

    void awaitStart() {
        awaitStartOrExit().ifPresent(exit -> {
            throw OPERATIONS_SUCCEED.violated(this + " has exited: " + exit.errors());
        });
    }

    /** Waits until the node is ready or has exited. Returns its exit status and output, or empty if it is ready. */
    Optional<Program.Exit> awaitStartOrExit() {
        Program process = processes.getLast();
        OPERATIONS_SUCCEED.await(
                TIMEOUT,
                () -> Violation.unless(
                        !process.isAlive() || process.errors().stream().anyMatch(line -> line.contains(" ready: ")),
                        this + " does not start"));
        return process.isAlive() ? Optional.empty() : Optional.of(process.stop());
    }

    void kill() {
        processes.getLast().kill();
    }

    void stop() {
        processes.getLast().stop();
    }

    /** Whether the node's ready file says "ready". keepalived gives the VIPs only to a node that is ready. */
    boolean isReady() {
        String name = pinPath().toString().substring(1).replace("/", "%2f");
        try {
            return Files.readString(runDirectory().resolve("ready").resolve(name))
                    .startsWith("ready");
        } catch (IOException notWritten) {
            return false;
        }
    }

    List<String> log() {
        return processes.stream().flatMap(process -> process.errors().stream()).toList();
    }

    /** The stack traces of the node's process, which show where it hangs. Empty if the process has ended. */
    List<String> threadDump() {
        if (processes.isEmpty() || !processes.getLast().isAlive()) {
            return List.of();
        }
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        // Use jcmd's Thread.dump_to_file, because Thread.print omits virtual threads.
        return Run.shell("timeout 30 %s %d Thread.dump_to_file -overwrite %s 2>&1 && cat %3$s || true"
                        .formatted(jcmd, processes.getLast().pid(), file("threads.txt")))
                .lines()
                .toList();
    }

    /**
     * Describes the node's half-open flows, which can delay a drain although the admin API does not list them. Empty if
     * the node runs a version with other maps.
     */
    List<String> halfOpenFlows() {
        List<String> lines = new ArrayList<>();
        try (MapSets.Opened maps = new MapSets(pinPath()).openCurrent()) {
            if (maps.maps().containsKey(MapShape.FLOWS)) {
                FlowTable.walkRecords(maps.map(MapShape.FLOWS), flow -> {
                    if (flow.state().isHalfOpen()) {
                        lines.add(describe(flow));
                    }
                    return true;
                });
            }
        }
        return lines;
    }

    private static String describe(StoredFlow flow) {
        return "half-open flow %s > %s > %s: %s, mode %#x, flags %#x, answered %#x"
                .formatted(
                        flow.client(),
                        flow.vip(),
                        flow.target(),
                        flow.state(),
                        flow.get(FlowAbi.Flow.MODE),
                        flow.get(FlowAbi.Flow.FLAGS),
                        flow.get(FlowAbi.Flow.ANSWERED));
    }

    JsonNode get(String path) {
        return call("GET", path, Map.of());
    }

    /** Calls the admin API, which must accept the request. */
    JsonNode call(String method, String path, Map<String, ?> body) {
        Response response = request(method, path, body);
        if (response.status() / 100 != 2) {
            throw OPERATIONS_SUCCEED.violated("%s answers %s %s with %s".formatted(this, method, path, response));
        }
        return response.body();
    }

    record Response(int status, JsonNode body) {}

    Response request(String method, String path, Map<String, ?> body) {
        try (Socket socket = send(method, path, body)) {
            String[] response = new String(socket.getInputStream().readAllBytes(), UTF_8).split("\r\n\r\n", 2);
            return new Response(Integer.parseInt(response[0].split(" ")[1]), JSON.readTree(response[1]));
        } catch (IOException e) {
            throw new UncheckedIOException(this + ": " + method + " " + path, e);
        }
    }

    /** Posts to a path that answers with server-sent events. Passes each event to the reader, and returns the last. */
    JsonNode stream(String path, Consumer<JsonNode> reader) {
        try (Socket socket = send("POST", path, Map.of())) {
            BufferedReader lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            JsonNode last = JSON.missingNode();
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (line.startsWith("data:") || line.startsWith("{")) { // "{" starts an error response
                    last = JSON.readTree(line.substring(line.indexOf('{')));
                    reader.accept(last);
                }
            }
            return last;
        } catch (IOException e) {
            throw new UncheckedIOException(this + ": POST " + path, e);
        }
    }

    private Socket send(String method, String path, Map<String, ?> body) throws IOException {
        Socket socket = host.in(() -> new Socket(InetAddress.ofLiteral("127.0.0.1"), 8081));
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        String json = body.isEmpty() ? "" : JSON.writeValueAsString(body);
        String target = path.replace("[", "%5B").replace("]", "%5D");
        socket.getOutputStream()
                .write(("%s /api/v1/%s HTTP/1.0\r\nHost: 127.0.0.1:8081\r\nContent-Type: application/json\r\n"
                                + "Content-Length: %d\r\n\r\n%s")
                        .formatted(method, target, json.length(), json)
                        .getBytes(UTF_8));
        return socket;
    }

    @Override
    public String toString() {
        return "lb" + index;
    }
}
