package io.weir.lab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.cli.PinnedNode;
import io.weir.config.ConfigText;
import io.weir.dataplane.PinnedDataplane;
import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.model.Desired;
import io.weir.testing.BuiltProgram;
import io.weir.testing.InProcessCommands;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Runs the built Weir program on a test host as an operator would: through its command line, with a configuration file
 * and a directory for pinned BPF objects.
 */
final class Weir {

    private static final ObjectMapper JSON = new ObjectMapper();

    private final Host host;
    private final Path pinPath;
    private final Path configFile;
    private Optional<Program> sharedNode = Optional.empty();

    /** Creates a node whose BPF pin path and configuration file are derived from {@code name}, which must be unique. */
    Weir(Host host, String name) {
        this.host = host;
        this.pinPath = host.lab().pins(name);
        this.configFile = host.lab().file(name + ".edn");
    }

    Path pinPath() {
        return pinPath;
    }

    /** Starts {@code weir run} with this configuration, and waits until the node forwards packets. */
    Program run(Desired desired) {
        Program program = launch(desired);
        program.awaitLine(line -> line.contains(" ready: "));
        return program;
    }

    /** Starts {@code weir run} and returns immediately, without checking that the start succeeds. */
    Program launch(Desired desired) {
        return launch(configText(desired));
    }

    /** Replaces the configuration file. */
    void writeConfig(String text) {
        host.lab().write(configFile.getFileName().toString(), text);
    }

    /** Formats a configuration as the text of a file, using this node's BPF pin path. */
    String configText(Desired desired) {
        return ConfigText.of(new Desired(desired.proxies(), desired.settings().withPinPath(pinPath)));
    }

    /** Waits for any earlier trace to end. Then starts {@code weir trace}, and waits until tracing is active. */
    Program trace(String... options) {
        awaitNoTrace();
        Program trace = startCommand(
                Stream.concat(Stream.of("trace"), Stream.of(options)).toArray(String[]::new));
        trace.awaitLine(line -> line.contains("tracing"));
        return trace;
    }

    /** Waits until no trace runs, that is, until the trace deadline in the settings map is 0. */
    void awaitNoTrace() {
        Await.until("the trace has ended", () -> setting("trace_until") == 0);
    }

    /** Makes Weir flush its cached routes and MTUs, and waits until it has done so. */
    void awaitFreshNextHops() {
        long before = setting("generation");
        // Add and delete a dummy route to trigger a flush. The caller's own network change is not enough, because Weir
        // may have handled that change already.
        host.ip("route add blackhole 203.0.113.254", "route del blackhole 203.0.113.254");
        Await.until("the cached next hops are discarded", () -> setting("generation") != before);
    }

    /**
     * Reads the counter of the trace's rate limiter, which counts packets per second. The counter keeps its last value
     * after a trace ends.
     */
    long packetsTracedInLastSecond() {
        return mapField("budgets", DiagnosisAbi.BUDGET_TRACE, "used");
    }

    private long setting(String name) {
        return mapField("settings", 0, name);
    }

    /** Reads a number from an element of one of the data path's array maps. */
    private long mapField(String map, int index, String name) {
        try {
            return JSON.readTree(host.run("bpftool map dump pinned " + pinPath + "/*/" + map))
                    .path(index)
                    .findValue(name)
                    .asLong();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Writes {@code text} to the node's configuration file and runs {@code weir reload}. */
    Program.Exit reload(String text) {
        writeConfig(text);
        return command("reload", "--pin-path", pinPath.toString());
    }

    /** Writes {@code text} to the node's configuration file and reloads the node. The reload must succeed. */
    void reconfigure(String text) {
        writeConfig(text);
        runInProcess(PinnedNode::reload);
    }

    /** Starts the node at the first call and reconfigures it at later calls, so that tests can share the node. */
    void runOrReconfigure(String text) {
        if (sharedNode.isPresent()) {
            reconfigure(text);
        } else {
            Program node = host.lab().keepOnRollback(launch(text));
            node.awaitLine(line -> line.contains(" ready: "));
            sharedNode = Optional.of(node);
        }
    }

    /** Stops the shared node, so that the next {@link #runOrReconfigure} starts a new one. */
    void stopSharedNode() {
        sharedNode().stop();
        sharedNode = Optional.empty();
    }

    /** The process that {@link #runOrReconfigure} has started. */
    Program sharedNode() {
        return sharedNode.orElseThrow();
    }

    /** How the data path is attached to an interface: native, generic or tc. Empty if it is not attached. */
    String attachMode(String device) {
        return readPinned(
                        dataPath -> Optional.ofNullable(dataPath.read().hooks().get(device)))
                .map(hook -> hook.mode().name().toLowerCase(Locale.ROOT))
                .orElse("");
    }

    Program launch(String text) {
        writeConfig(text);
        return start(List.of(), "run", "-c", configFile.toString());
    }

    /** Starts the node with the file from {@link #writeConfig}. The node's only DNS server is 127.0.0.1. */
    Program launchWithLocalDns() {
        String mount =
                "mount --bind " + host.lab().write("resolv.conf", "nameserver 127.0.0.1\n") + " /etc/resolv.conf";
        List<String> wrapper = List.of("unshare", "-m", "sh", "-ec", mount + "; exec \"$@\"", "sh");
        return start(wrapper, "run", "-c", configFile.toString());
    }

    /** Runs a weir command against this node, and returns its output. The command must succeed. */
    List<String> commandOutput(String command, String... options) {
        List<String> argv = new ArrayList<>(List.of(command, "--pin-path", pinPath.toString()));
        argv.addAll(List.of(options));
        Program.Exit exit = command(argv.toArray(String[]::new));
        if (exit.status() != 0) {
            throw new AssertionError("weir " + command + " failed: " + exit);
        }
        return exit.output();
    }

    /**
     * Runs a weir command on this host, inside the test's JVM. A command with {@code -v} gets its own process instead,
     * because that option would change the log level of the whole JVM.
     */
    Program.Exit command(String... arguments) {
        return List.of(arguments).contains("-v") ? start(List.of(), arguments).awaitExit() : host.weir(arguments);
    }

    /** Starts a weir command on this host, inside the test's JVM. Does not wait for the command to end. */
    Program startCommand(String... arguments) {
        return host.startWeir(arguments);
    }

    /** The output of {@code weir status} as JSON. */
    JsonNode status() {
        try {
            return JSON.readTree(String.join("\n", commandOutput("status", "--json")));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Runs a weir command inside the test's JVM, which saves starting a process. See {@link InProcessCommands}. */
    <T> T runInProcess(Function<PinnedNode, T> command) {
        return InProcessCommands.run(Path.of("/run/netns", host.namespace()), pinPath, command);
    }

    /** Returns the data path's packet counter for a reason code, such as "table_full". */
    long packetCount(String reason) {
        return readPinned(dataPath -> dataPath.counters().packetsByReason()).entrySet().stream()
                .filter(count -> count.getKey().text().equals(reason))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** Reads one value directly from the pinned BPF maps. This is much cheaper than fetching the whole status. */
    private <T> T readPinned(Function<PinnedDataplane, T> reader) {
        return runInProcess(_ -> {
            try (PinnedDataplane dataPath = PinnedDataplane.open(pinPath).orElseThrow()) {
                return reader.apply(dataPath);
            }
        });
    }

    List<String> detach() {
        return commandOutput("detach");
    }

    /** Starts weir with these arguments. {@code wrapper} is a wrapper command such as {@code setpriv}, or empty. */
    Program start(List<String> wrapper, String... arguments) {
        List<String> argv = new ArrayList<>(wrapper);
        argv.addAll(commandLine(arguments));
        return host.start(argv.toArray(String[]::new));
    }

    /** Returns the command line that runs weir with these arguments, as a list. */
    List<String> commandLine(String... arguments) {
        return BuiltProgram.command(arguments);
    }
}
