package io.weir.cli;

import io.weir.config.setup.Network;
import io.weir.model.Desired;
import io.weir.model.NodeLocation;
import io.weir.model.Settings;
import io.weir.node.Daemon;
import io.weir.node.RunRequest;
import io.weir.node.host.Finding;
import io.weir.node.state.StateFiles;
import java.io.Console;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Everything that commands need from the host, so that tests can replace it. Methods throw {@link CommandFailure}. */
public interface CommandServices {

    /** Starts to preload what a node needs. The work runs in the background while the configuration is parsed. */
    void preload();

    default Optional<String> environment(String name) {
        return Optional.ofNullable(System.getenv(name));
    }

    /** A blank variable counts as unset, because scripts often pass empty values. */
    default Optional<String> nonBlankEnv(String variable) {
        return environment(variable).filter(value -> !value.isBlank());
    }

    default Optional<Path> pathOr(@Nullable Path option, String variable) {
        return option == null ? nonBlankEnv(variable).map(Path::of) : Optional.of(option);
    }

    /** Returns empty if there is no terminal. EOF counts as a blank answer. */
    default Optional<String> prompt(String question) {
        return terminal().map(console -> Objects.requireNonNullElse(console.readLine("%s", question), ""));
    }

    /** Asks the user a question. Returns empty at EOF or if there is no terminal. */
    default Optional<String> promptUnlessEof(String question) {
        return terminal().map(console -> console.readLine("%s", question));
    }

    private static Optional<Console> terminal() {
        return Optional.ofNullable(System.console()).filter(Console::isTerminal);
    }

    Configuration load(Path file);

    /**
     * Loads the configuration for a starting node. If an allow list or deny list is missing, invalid or empty, the last
     * valid version of that list is used.
     */
    Configuration loadForStart(Path file);

    /**
     * Loads the configuration that the node would run: the file, or a stored revision. Unlike {@link #load}, this
     * slower method also checks that the configuration fits into the data path.
     */
    Configuration check(Path file);

    /** The errors that {@link #check} finds in a configuration text, by line number. Line 0 means the whole text. */
    Map<Integer, String> errors(String text);

    boolean hasStoredRevision(Settings settings);

    default StateFiles stateFiles(Path pinPath) {
        return StateFiles.of(pinPath);
    }

    /** Returns the stored revision if {@code :revisions} is on. Otherwise returns the given configuration. */
    Desired effectiveConfig(Desired own, Path file);

    /** Sends an invitation token to a node. Returns the cluster's keyring, a NUL, and a configuration file. */
    String join(String node, String token);

    /** Finds the node that uses a configuration file, even if the file has errors and {@link #load} refuses it. */
    Optional<NodeLocation> locateDespiteErrors(Path file);

    /** Lists what would keep the systemd service from starting. Empty if the service does not use {@code file}. */
    List<String> startupErrors(Path file, Desired desired);

    /**
     * Returns the errors that a running node would report if it reloaded this file.
     *
     * @param isReplacement true to also search for the node by the file's {@code :pin-path}
     */
    List<String> reloadErrors(Path file, boolean isReplacement);

    /** Returns one line for each requirement of the configuration that this host does not meet. */
    List<String> missingOnHost(Desired desired);

    /** Returns warnings about this host's setup: problems that affect only some clients, or only a failover. */
    List<String> risksOnHost(Desired desired);

    /** Creates a configuration with one proxy. The target has the form {@code 10.0.0.1:80} or {@code [::1]:80}. */
    Desired fromFlags(List<String> interfaces, int port, String target);

    /** Starts a node: attaches the data path, or takes over an existing one. Returns once packets are forwarded. */
    Daemon start(RunRequest request);

    /** Accesses a node through its pinned BPF objects instead of the admin API. */
    PinnedNode pinned(Path pinPath);

    Network network();

    /** Writes a configuration file, and keeps a backup copy of the old one beside it. */
    void writeConfig(Path file, String text);

    void writeRecord(Path file, String text);

    /** Runs an external command, such as {@code systemctl}. Returns an error message, or empty on success. */
    Optional<String> run(List<String> command);

    /** Writes a file that only root and the service may read. */
    void writeSecret(Path file, String text);

    List<Finding> diagnose(Path config);
}
