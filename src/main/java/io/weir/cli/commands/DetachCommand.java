package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.client.NodeAddress;
import io.weir.model.NodeLocation;
import io.weir.model.Settings;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "detach", description = """
        Remove the data path from this host

        Detaches the data path and removes its pins, which ends the connections through it. Stop the node first.

        If other nodes share the VIPs, run 'weir standby' first, so that the connections continue there. While this \
        host holds or announces a VIP, the command refuses with exit code 1.""")
final class DetachCommand extends CliCommand {

    @Option(
            names = "--pin-path",
            paramLabel = "DIR",
            description = "The directory of the pinned data path (default: from FILE, or /sys/fs/bpf/weir)")
    private @Nullable Path pins;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = "The configuration file that sets the pin path (or WEIR_CONFIG)")
    private @Nullable Path config;

    @Option(names = "--force", description = "Detach even if this host holds VIPs by VRRP or BGP")
    private boolean force;

    @Override
    void run() {
        Path path = resolvePinPath();
        List<String> removed = services().pinned(path).detach(force);
        if (removed.isEmpty()) {
            out().println("nothing is attached under " + path);
        }
        removed.forEach(out()::println);
    }

    private Path resolvePinPath() {
        if (pins != null) {
            NodeAddress.requirePinPath(pins, config, services(), this::note);
            return pins;
        }
        return services().pathOr(config, "WEIR_CONFIG").map(this::readPinPath).orElse(Settings.DEFAULT.pinPath());
    }

    /**
     * Reads the pin path from a configuration file. Throws if errors in the file leave the path unknown, because
     * falling back to the default path could detach the wrong node.
     */
    private Path readPinPath(Path file) {
        List<String> errors = new ArrayList<>();
        Path path = NodeAddress.locate(file, false, services(), errors::add)
                .map(NodeLocation::pinPath)
                .orElse(Settings.DEFAULT.pinPath());
        errors.forEach(this::note);
        refuseIf(
                !errors.isEmpty() && path.equals(Settings.DEFAULT.pinPath()),
                file + " has errors, so its pin path is unknown: specify it, for example --pin-path " + path);
        return path;
    }
}
