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

/**
 * The commands' access to this host, so that tests can replace it. Every method throws {@link CommandFailure} if it
 * fails.
 */
public interface CommandServices {

    /** Starts loading what a node needs, while the command line and the configuration are still being parsed. */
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

    /** Like {@link #ask}, but also empty at the end of input, so that a loop that repeats a question ends. */
    default Optional<String> askUnlessEnded(String question) {
        return Optional.ofNullable(System.console())
                .filter(Console::isTerminal)
                .map(console -> console.readLine("%s", question));
    }

    /** Reads and validates a configuration file. */
    Configuration load(Path file);

    /** Like {@link #load}, but if a client list's file is missing, invalid or empty, uses its previous content. */
    default Configuration loadForStart(Path file) {
        return load(file);
    }

    /**
     * Like {@link #load}, but returns the configuration that the node would serve, which may be a stored revision. It
     * is slower, because it also checks that the configuration fits into the data path.
     */
    default Configuration check(Path file) {
        return load(file);
    }

    /** The errors that {@link #check} finds in a configuration text, by line number. Line 0 means the whole text. */
    Map<Integer, String> errors(String text);

    /** Whether a node with these settings would start with a revision that is stored on this host. */
    default boolean hasStoredRevision(Settings settings) {
        return false;
    }

    /**
     * The configuration that a node with this file serves: the stored revision if the node uses revisions, otherwise
     * the file's content.
     */
    default Desired served(Desired own, Path file) {
        return own;
    }

    /**
     * Redeems an invitation token at a node. Returns the cluster's keyring and a configuration file, separated by a NUL
     * character.
     */
    String join(String node, String token);

    /** Finds the node that uses a configuration file, even if the file has errors and {@link #load} refuses it. */
    Optional<NodeLocation> locateDespiteErrors(Path file);

    /**
     * The problems that would stop the next start of this host's service, one line each. Empty unless the service uses
     * this file.
     */
    List<String> stopsService(Path file, Desired desired);

    /** The changes in a valid file that the running node would refuse to reload, one line each. */
    List<String> refusedByReload(Path file);

    /** The requirements of a configuration that this host does not meet now, one line each. */
    List<String> missingOnHost(Desired desired);

    /** The problems from {@link #missingOnHost} that affect only some clients, or only a failover. */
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

    /** Returns access to the node and the data path under a pin path, without the admin API. */
    PinnedNode pinned(Path pinPath);

    /** The network of this host. */
    Network network();

    /** Writes a configuration file, and keeps a backup copy of the old one beside it. */
    void writeShared(Path file, String text);

    /** Writes the record of the changes that {@code weir setup} made. */
    void writeRecord(Path file, String text);

    /** Runs a command of this host, such as {@code systemctl}. Returns an error message; empty on success. */
    Optional<String> run(List<String> command);

    /** Writes a file that only root and the service may read. */
    void writeSecret(Path file, String text);

    /** Runs the checks of {@code weir doctor}. */
    List<Finding> examine(Path config);
}
