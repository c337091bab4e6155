package io.weir.cli.client;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.model.NodeLocation;
import io.weir.model.Settings;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select the bpffs directory in which a data path is pinned. */
public final class PinOptions {

    @Option(
            names = "--pin-path",
            paramLabel = "DIR",
            description = "The directory of the pinned data path (default: from FILE, or /sys/fs/bpf/weir)")
    private @Nullable Path path;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = "The configuration file that sets the pin path (or WEIR_CONFIG)")
    private @Nullable Path config;

    /** @throws CommandFailure if -c and --pin-path disagree, or the file's pin path cannot be determined */
    public Path path(CommandServices services, Consumer<String> note) {
        if (path != null) {
            requireSame(path, Optional.ofNullable(config), services, note);
            return path;
        }
        return Optional.ofNullable(config)
                .or(() -> services.nonBlank("WEIR_CONFIG").map(Path::of))
                .map(file -> pinPath(file, services, note))
                .orElse(Settings.DEFAULT.pinPath());
    }

    /** @throws CommandFailure if the file's pin path differs from the option */
    static void requireSame(Path option, Optional<Path> file, CommandServices services, Consumer<String> note) {
        file.flatMap(config -> NodeAddress.locate(config, false, services, note))
                .map(NodeLocation::pinPath)
                .filter(configured -> !configured.equals(option.normalize()))
                .ifPresent(configured -> {
                    throw CommandFailure.usage("one data path at a time: --pin-path " + option
                            + ", or the pin path in the -c file, " + configured);
                });
    }

    /**
     * Returns the pin path that a configuration file sets, or the default path. If the file has errors, this method
     * fails instead of returning the default. The error could be a misspelled {@code :pin-path}, and the default path
     * could then belong to another node on this host.
     */
    private static Path pinPath(Path config, CommandServices services, Consumer<String> note) {
        List<String> errors = new ArrayList<>();
        Path pins = NodeAddress.locate(config, false, services, errors::add)
                .map(NodeLocation::pinPath)
                .orElse(Settings.DEFAULT.pinPath());
        errors.forEach(note);
        refuseIf(
                !errors.isEmpty() && pins.equals(Settings.DEFAULT.pinPath()),
                config + " has errors, so its pin path is unknown: name it, as in --pin-path " + pins);
        return pins;
    }
}
