package io.weir.cli.client;

import io.weir.cli.CommandServices;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select a node. Their defaults come from the environment, and then from the configuration file. */
public final class NodeOptions {

    @Option(
            names = "--url",
            paramLabel = "URL",
            description = "Admin API of the node (or WEIR_URL; default: from FILE, or http://127.0.0.1:8081)")
    private @Nullable String url;

    @Option(
            names = "--key-file",
            paramLabel = "FILE",
            description = "File with the API key (or WEIR_KEY_FILE, or the key itself in WEIR_KEY)")
    private @Nullable Path keyFile;

    @Option(
            names = "--ca-file",
            paramLabel = "FILE",
            description = "PEM certificates to trust for https (or WEIR_CA_FILE)")
    private @Nullable Path caFile;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description =
                    "The node's configuration file, which gives its address, key and certificate (or WEIR_CONFIG)")
    private @Nullable Path config;

    private static Optional<String> optionOr(@Nullable Object option, CommandServices services, String variable) {
        return option == null ? services.nonBlank(variable) : Optional.of(option.toString());
    }

    Optional<String> url(CommandServices services) {
        return optionOr(url, services, "WEIR_URL");
    }

    Optional<Path> keyFile(CommandServices services) {
        return optionOr(keyFile, services, "WEIR_KEY_FILE").map(Path::of);
    }

    Optional<Path> caFile(CommandServices services) {
        return optionOr(caFile, services, "WEIR_CA_FILE").map(Path::of);
    }

    /** Returns the names of the options that the user has set, except -c. */
    List<String> given() {
        List<String> given = new ArrayList<>();
        if (url != null) {
            given.add("--url");
        }
        if (keyFile != null) {
            given.add("--key-file");
        }
        if (caFile != null) {
            given.add("--ca-file");
        }
        return given;
    }

    /** The value of -c, ignoring WEIR_CONFIG. */
    Optional<Path> givenConfig() {
        return Optional.ofNullable(config);
    }

    /** Takes the configuration file from a positional argument. Throws if the option -c names a different file. */
    void config(FileArgument argument) {
        config = argument.or(config).orElse(null);
    }

    Optional<Path> config(CommandServices services) {
        return optionOr(config, services, "WEIR_CONFIG").map(Path::of);
    }
}
