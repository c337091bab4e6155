package io.weir.cli.client;

import io.weir.cli.CommandServices;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select a node. Their defaults come from the environment, and then from the configuration file. */
public sealed class NodeOptions permits NodeOrPins {

    @Option(
            names = "--url",
            paramLabel = "URL",
            description = "Admin API of the node (or WEIR_URL; default: from FILE, or http://127.0.0.1:8081)")
    @Nullable
    String url;

    @Option(
            names = "--key-file",
            paramLabel = "FILE",
            description = "File with the API key (or WEIR_KEY_FILE, or the key itself in WEIR_KEY)")
    @Nullable
    Path keyFile;

    @Option(
            names = "--ca-file",
            paramLabel = "FILE",
            description = "PEM certificates to trust for https (or WEIR_CA_FILE)")
    @Nullable
    Path caFile;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description =
                    "The node's configuration file, which gives its address, key and certificate (or WEIR_CONFIG)")
    @Nullable
    Path config;

    public Optional<Path> config(CommandServices services) {
        return services.pathOr(config, "WEIR_CONFIG");
    }
}
