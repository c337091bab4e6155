package io.weir.lab;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.cli.PinnedNode;
import io.weir.config.ConfigText;
import io.weir.dataplane.PinnedDataplane;
import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.model.Desired;
import io.weir.testing.BuiltProgram;
import io.weir.testing.DirectCommands;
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
    private final Path pins;
    private final Path config;
    private Optional<Program> sharedNode = Optional.empty();

    /** Creates a node whose BPF pin path and configuration file are derived from {@code name}, which must be unique. */
    Weir(Host host, String name) {
        this.host = host;
        this.pins = host.lab().pins(name);
        this.config = host.lab().file(name + ".edn");
    }

    Path pins() {
        return pins;
    }

    /** Starts {@code weir run} with this configuration, and waits until the node forwards packets. */
    Program run(Desired desired) {
        Program program = begin(desired);
        program.await(line -> line.contains(" ready: "));
        return program;
    }

    /** Starts {@code weir run} and returns immediately, without checking that the start succeeds. */
    Program begin(Desired desired) {
        return begin(text(desired));
    }

    /** Replaces the configuration file. */
    void write(String text) {
        host.lab().write(config.getFileName().toString(), text);
    }

    /** Formats a configuration as the text of a file, using this node's BPF pin path. */
    String text(Desired desired) {
        return ConfigText.of(new Desired(desired.proxies(), desired.settings().withPinPath(pins)));
    }

    /** Waits for any earlier trace to end. Then starts {@code weir trace}, and waits until tracing is active. */
    Program trace(String... options) {
        awaitNoTrace();
        Program trace = startCommand(
                Stream.concat(Stream.of("trace"), Stream.of(options)).toArray(String[]::new));
        trace.await(line -> line.contains("tracing"));
        return trace;
    }

    /** Waits until no trace runs, that is, until the trace deadline in the settings map is 0. */
    void awaitNoTrace() {
        Await.until("the trace has ended", () -> setting("trace_until") == 0);
    }

    /**
     * Waits until the data path uses the host's current MTUs and routes.
     *
     * <p>Weir flushes its next hop cache after each network change. We cannot tell whether it has already done so for
     * the test's last change. So this method causes a new flush by adding and deleting a dummy route, and waits for
     * that flush.
     */
    void awaitFreshNextHops() {
        long before = setting("generation");
        host.ip("route add blackhole 203.0.113.254", "route del blackhole 203.0.113.254");
        Await.until("the cached next hops are discarded", () -> setting("generation") != before);
    }

    /** Returns the number of packets traced in the latest second that had traffic. */
    long packetsTracedInLastSecond() {
        return mapField("budgets", DiagnosisAbi.BUDGET_TRACE, "used");
    }

    private long setting(String name) {
        return mapField("settings", 0, name);
    }

    /** Reads a number from an element of one of the data path's array maps. */
    private long mapField(String map, int index, String name) {
        try {
            return JSON.readTree(host.run("bpftool map dump pinned " + pins + "/*/" + map))
                    .path(index)
                    .findValue(name)
                    .asLong();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Writes {@code text} to the node's configuration file and runs {@code weir reload}. */
    Program.End reload(String text) {
        write(text);
        return command("reload", "--pin-path", pins.toString());
    }

    /** Writes {@code text} to the node's configuration file and reloads the node. The reload must succeed. */
    void reconfigure(String text) {
        write(text);
        directly(PinnedNode::reload);
    }

    /** Starts the node at the first call and reconfigures it at later calls, so that tests can share the node. */
    void runOrReconfigure(String text) {
        if (sharedNode.isPresent()) {
            reconfigure(text);
        } else {
            Program node = host.lab().keeps(begin(text));
            node.await(line -> line.contains(" ready: "));
            sharedNode = Optional.of(node);
        }
    }

    /** The process that {@link #runOrReconfigure} has started. */
    Program sharedNode() {
        return sharedNode.orElseThrow();
    }

    /** How the data path is attached to an interface: native, generic or tc. Empty if it is not attached. */
    String attachedAs(String device) {
        return pinned(dataPath -> Optional.ofNullable(dataPath.read().hooks().get(device)))
                .map(hook -> hook.mode().name().toLowerCase(Locale.ROOT))
                .orElse("");
    }

    Program begin(String text) {
        write(text);
        return start(List.of(), "run", "-c", config.toString());
    }

    /** Runs a weir command against this node, and returns its output. The command must succeed. */
    List<String> ask(String command, String... options) {
        List<String> words = new ArrayList<>(List.of(command, "--pin-path", pins.toString()));
        words.addAll(List.of(options));
        Program.End end = command(words.toArray(String[]::new));
        if (end.status() != 0) {
            throw new AssertionError("weir " + command + " failed: " + end);
        }
        return end.output();
    }

    /**
     * Runs a weir command on this host, inside the test's JVM. A command with {@code -v} gets its own process instead,
     * because that option would change the log level of the whole JVM.
     */
    Program.End command(String... arguments) {
        return List.of(arguments).contains("-v") ? start(List.of(), arguments).end() : host.weir(arguments);
    }

    /** Starts a weir command on this host, inside the test's JVM. Does not wait for the command to end. */
    Program startCommand(String... arguments) {
        return host.startWeir(arguments);
    }

    /** The output of {@code weir status} as JSON. */
    JsonNode status() {
        try {
            return JSON.readTree(String.join("\n", ask("status", "--json")));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Runs a weir command inside the test's JVM, which saves starting a process. See {@link DirectCommands}. */
    <T> T directly(Function<PinnedNode, T> command) {
        return DirectCommands.run(Path.of("/run/netns", host.namespace()), pins, command);
    }

    /** Returns the data path's packet counter for a reason code, such as "table_full". */
    long verdict(String reason) {
        return pinned(dataPath -> dataPath.counters().packetsByReason()).entrySet().stream()
                .filter(count -> count.getKey().text().equals(reason))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** Reads one value directly from the pinned BPF maps. This is much cheaper than fetching the whole status. */
    private <T> T pinned(Function<PinnedDataplane, T> part) {
        return directly(_ -> {
            try (PinnedDataplane dataPath = PinnedDataplane.open(pins).orElseThrow()) {
                return part.apply(dataPath);
            }
        });
    }

    List<String> detach() {
        return ask("detach");
    }

    /** Starts weir with these arguments. {@code wrapper} is a wrapper command such as {@code setpriv}, or empty. */
    Program start(List<String> before, String... arguments) {
        List<String> words = new ArrayList<>(before);
        words.addAll(words(arguments));
        return host.start(words.toArray(String[]::new));
    }

    /** Returns the command line that runs weir with these arguments, as a list. */
    List<String> words(String... arguments) {
        return BuiltProgram.words(arguments);
    }
}
