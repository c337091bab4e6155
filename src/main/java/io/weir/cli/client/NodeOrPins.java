package io.weir.cli.client;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.model.Settings;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of commands that can use either the admin API or the pinned BPF maps. */
public final class NodeOrPins extends NodeOptions {

    @Option(
            names = "--pin-path",
            paramLabel = "DIR",
            description = "Use the data path pinned in this directory instead of the admin API")
    private @Nullable Path pins;

    /** True if the command only validates a file. That file need not belong to the node that --pin-path selects. */
    private boolean checksFile;

    public void config(FileArgument argument) {
        config = argument.or(config);
        checksFile = true;
    }

    public boolean hasPinPath() {
        return pins != null;
    }

    /** Returns the name of an option that the user gave: --url, --key-file, --ca-file or --pin-path. */
    public Optional<String> firstGiven() {
        return pins != null && apiOption().isEmpty() ? Optional.of("--pin-path") : apiOption();
    }

    private Optional<String> apiOption() {
        if (url != null) {
            return Optional.of("--url");
        }
        if (keyFile != null) {
            return Optional.of("--key-file");
        }
        return caFile == null ? Optional.empty() : Optional.of("--ca-file");
    }

    /**
     * Runs a query through the admin API ({@code fromNode}). If the API is down or the user gave a pin path, reads the
     * BPF maps directly ({@code fromPins}).
     */
    public <T> T read(
            CommandServices services,
            Function<NodeClient, T> fromNode,
            Function<Path, T> fromPins,
            Consumer<String> warn) {
        if (pins != null) {
            if (apiOption().isPresent()) {
                throw CommandFailure.usage(apiOption().get()
                        + " and --pin-path cannot be combined: --pin-path does not use the admin API");
            }
            if (!checksFile) {
                NodeAddress.requirePinPath(pins, config, services, warn);
            }
            return fromPins.apply(pins);
        }
        NodeAddress address = NodeAddress.of(this, services, warn);
        try {
            return fromNode.apply(new NodeClient(address));
        } catch (CommandFailure failed) {
            if (failed.exitCode() != ExitCode.UNREACHABLE || address.isExplicit()) {
                throw failed;
            }
            return readPins(address.pinPath().orElse(Settings.DEFAULT.pinPath()), failed, fromPins, warn);
        }
    }

    private static <T> T readPins(Path path, CommandFailure failed, Function<Path, T> fromPins, Consumer<String> warn) {
        try {
            T result = fromPins.apply(path);
            warn.accept(
                    "no node responds; showing the data path under " + path + " instead (" + failed.getMessage() + ")");
            return result;
        } catch (CommandFailure pinsFailure) {
            throw pinsFailure.exitCode() == ExitCode.UNREACHABLE
                    ? CommandFailure.unreachable(failed.getMessage() + "; and " + pinsFailure.getMessage())
                    : pinsFailure;
        }
    }
}
