package io.weir.cli.commands;

import io.weir.admin.ManagedNode.ReloadView;
import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.Failures;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeAddress;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.NodeOrPins;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.NodeLocation;
import io.weir.node.reload.RunningConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(name = "reload", description = """
        Reload the configuration file

        The running node applies the whole file or nothing, and the changes are printed. The request uses the admin \
        API. If that does not respond or refuses the key from -c, or with --pin-path, it uses SIGHUP.

        Exit codes: 0 done, or nothing changed; 1 the kernel refused a change, or a port could not be opened; 2 the \
        file is invalid; 3 no node is running. After 1 and 2, the previous configuration stays in effect.""")
final class ReloadCommand extends PrintingCommand {

    @Mixin
    private final NodeOrPins node = new NodeOrPins();

    private boolean reloadSent;

    @Override
    void run() {
        showChanges(reload());
    }

    /**
     * Requests a reload through the admin API, and falls back to SIGHUP. The fallback is needed if the user has changed
     * the API key in the file, because the node still expects the old key.
     */
    private List<Change> reload() {
        try {
            // Suppress warnings about the configuration file, because the reload itself will report any problem.
            return node.read(services(), this::reloadByApi, this::reloadBySignal, _ -> {});
        } catch (CommandFailure failure) {
            boolean hasExplicitNode = node.firstGiven().isPresent()
                    || services().nonBlankEnv("WEIR_URL").isPresent();
            if (reloadSent || hasExplicitNode) {
                throw failure;
            }
            NodeLocation location = node.config(services())
                    .filter(Files::isRegularFile)
                    .flatMap(file -> NodeAddress.locate(file, false, services(), _ -> {}))
                    .orElseThrow(() -> failure);
            try {
                return reloadBySignal(location.pinPath());
            } catch (CommandFailure signalFailure) {
                throw isUnreachableOrDenied(signalFailure) ? failure : signalFailure;
            }
        }
    }

    private List<Change> reloadByApi(NodeClient client) {
        List<Change> changes;
        try {
            changes = ViewReader.read(client.post("reload"), ReloadView.class).changes();
        } catch (CommandFailure failure) {
            reloadSent = !isUnreachableOrDenied(failure);
            throw failure;
        }
        try {
            node.config(services()).ifPresent(file -> noteIfOtherFile(file, client));
        } catch (CommandFailure e) {
            note("cannot check whether the node runs this file: " + e.problems().getFirst());
        }
        return changes;
    }

    private List<Change> reloadBySignal(Path pinPath) {
        reloadSent = true;
        return services().pinned(pinPath).reload();
    }

    static List<Change> difference(NodeClient client, Desired desired) {
        Map<?, ?> running = CliJson.map(client.get("config"));
        return Failures.ofConfig(() -> RunningConfig.fromAdminApi(running).changesTo(desired));
    }

    private static boolean isUnreachableOrDenied(CommandFailure failure) {
        return failure.exitCode() == ExitCode.UNREACHABLE || failure.exitCode() == ExitCode.UNSUPPORTED;
    }

    /** Warns if the file given with -c differs from the running configuration. */
    private void noteIfOtherFile(Path file, NodeClient client) {
        if (Files.exists(file) && !Files.isRegularFile(file)) {
            return; // the file may be a pipe, which cannot be read a second time
        }
        Desired loaded = services().load(file).desired();
        // Ignore a difference in stats-enabled, because the node's option --stats overrides that setting.
        boolean differs = !loaded.settings().revisions()
                && difference(client, loaded).stream()
                        .anyMatch(change -> !change.path().equals("settings.stats-enabled"));
        if (differs) {
            note("this node does not run " + file + ": it reloaded the file that it was started with");
        }
    }
}
