package io.weir.cli;

import io.weir.config.setup.Network;
import io.weir.model.Desired;
import io.weir.model.NodeLocation;
import io.weir.model.Settings;
import io.weir.node.RunRequest;
import io.weir.node.RunningNode;
import io.weir.node.host.Finding;
import java.io.Console;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The services that the commands need from other packages. Every method throws {@link CommandFailure} if it fails. */
public interface CommandServices {

    /** Says that a node will be started, if the command line and the configuration are right. */
    default void expectStart() {}

    /** The value of an environment variable. */
    default Optional<String> environment(String name) {
        return Optional.ofNullable(System.getenv(name));
    }

    /** The value of an environment variable. A blank one counts as unset, because scripts often pass empty values. */
    default Optional<String> nonBlank(String variable) {
        return environment(variable).filter(value -> !value.isBlank());
    }

    /** Asks the user a question in the terminal. Returns the answer; empty without a terminal. */
    default Optional<String> ask(String question) {
        Console console = System.console();
        return console == null || !console.isTerminal()
                ? Optional.empty()
                : Optional.of(
                        Optional.ofNullable(console.readLine("%s", question)).orElse(""));
    }

    /** As {@link #ask}, but also empty when the input has ended: a question that is repeated needs a way out. */
    default Optional<String> askUnlessEnded(String question) {
        return Optional.ofNullable(System.console())
                .filter(Console::isTerminal)
                .map(console -> console.readLine("%s", question));
    }

    /** Reads and validates a configuration file. */
    Configuration load(Path file);

    /** As {@link #load}, but a list of clients whose file is missing, invalid or empty keeps its previous content. */
    default Configuration loadForStart(Path file) {
        return load(file);
    }

    /** As {@link #load}, but returns the configuration that the node would serve, which may be a stored revision. It is slower, because it also checks that the configuration fits into the data path. */
    default Configuration check(Path file) {
        return load(file);
    }

    /** The errors that {@link #check} finds in the text of a configuration, by their lines. Line 0 stands for the whole. */
    Map<Integer, String> errors(String text);

    /** Whether a node with these settings would start with a revision that is stored on this host. */
    default boolean hasStoredRevision(Settings settings) {
        return false;
    }

    /** What the node of a file serves. With revisions, that is stored elsewhere. */
    default Desired served(Desired own, Path file) {
        return own;
    }

    /** Calls a node with the token of its invitation. Returns the cluster's keyring, a zero character, and a configuration file. */
    String join(String node, String token);

    /** Where the node of a configuration file is, although {@link #load} refuses the file. Empty if nothing is known. */
    Optional<NodeLocation> locateDespiteErrors(Path file);

    /** If this host's service runs this file: what would stop its next start, one line each. */
    List<String> stopsService(Path file, Desired desired);

    /** The edits of a valid file that the running node would refuse in a reload, one line each. */
    List<String> refusedByReload(Path file);

    /** What is missing on this host at present to run a configuration, one line each. */
    List<String> missingOnHost(Desired desired);

    /** The part of {@link #missingOnHost} that affects only some clients, or only a failover. */
    default List<String> risksOnHost(Desired desired) {
        return List.of();
    }

    /**
     * Creates a configuration with one proxy.
     *
     * @param target as in {@code 10.0.0.1:80} or {@code [2001:db8::1]:80}
     */
    Desired fromFlags(List<String> interfaces, int port, String target);

    /** Starts a node: attaches the data path, or takes over an existing one. Returns once packets are forwarded. */
    RunningNode start(RunRequest request);

    /** Access to the node and the data path under a pin path, without the admin API. */
    PinnedNode pinned(Path pinPath);

    /** The network of this host. */
    Network network();

    /** Writes a configuration file, and keeps what was there beside it. */
    void writeShared(Path file, String text);

    /** Writes the record of what {@code weir setup} has changed. */
    void writeRecord(Path file, String text);

    /** Runs a command of this host, such as {@code systemctl}. Returns an error message; empty on success. */
    Optional<String> run(List<String> command);

    /** Writes a file that only root and the service may read. */
    void writeSecret(Path file, String text);

    /** Looks at all that is between clients and backends on this host. */
    List<Finding> examine(Path config);
}
