package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.Configuration;
import io.weir.cli.client.FileArgument;
import io.weir.model.Desired;
import io.weir.node.RunRequest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code weir run} and of plain {@code weir}: a configuration file, or flags that define one proxy. */
final class RunOptions {

    static final Path DEFAULT_CONFIG = Path.of("config.edn");
    static final String CONFIG_HELP =
            "The configuration file (or WEIR_CONFIG, which the package sets to /etc/weir/weir.edn; default: config.edn)";
    private static final int DEFAULT_PORT = 80;
    private static final String DEFAULT_TARGET = "127.0.0.1:8080";

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description =
                    "Configuration file to run (default: config.edn). With the package, the service and all other commands "
                            + "use /etc/weir/weir.edn")
    private @Nullable Path config;

    @Option(
            names = {"-i", "--interface"},
            paramLabel = "IFACE",
            description = "Network interface to listen on, instead of a file; repeatable")
    private List<String> interfaces = new ArrayList<>();

    @Option(
            names = {"-p", "--port"},
            paramLabel = "PORT",
            description = "Listen port, with -i (default: 80)")
    private @Nullable Integer port;

    @Option(
            names = {"-t", "--target"},
            paramLabel = "TARGET",
            description = "Target as ip:port or [v6]:port, with -i (default: 127.0.0.1:8080)")
    private @Nullable String target;

    @Option(
            names = {"-s", "--stats"},
            description = "Keep statistics of every connection")
    private boolean stats;

    @Option(
            names = {"-w", "--watch"},
            description = "Reload whenever the configuration file changes")
    private boolean watch;

    static RunOptions of(Path config) {
        RunOptions options = new RunOptions();
        options.config = config;
        return options;
    }

    void config(FileArgument argument) {
        config = argument.or(config);
    }

    boolean hasConfiguration() {
        boolean hasFlags = !interfaces.isEmpty() || port != null || target != null;
        return hasFlags || config != null || Files.exists(DEFAULT_CONFIG);
    }

    RunRequest request(CommandServices services) {
        if (!interfaces.isEmpty()) {
            return request(fromFlags(services), Optional.empty(), List.of());
        }
        Path file = config == null ? DEFAULT_CONFIG : config;
        refuseIf(port != null || target != null, "-p and -t need an interface: add -i IFACE");
        Configuration configuration = services.loadForStart(file);
        CommandFailure.refuseIfAny(configuration.errors());
        configuration.requireUsableFiles();
        return request(configuration.desired(), Optional.of(file), configuration.warnings());
    }

    private RunRequest request(Desired desired, Optional<Path> file, List<String> warnings) {
        Desired merged =
                stats ? new Desired(desired.proxies(), desired.settings().withStatsEnabled(true)) : desired;
        return new RunRequest(merged, file, stats, watch, warnings);
    }

    private Desired fromFlags(CommandServices services) {
        refuseIf(config != null, "-c and -i cannot be combined: a file names its own interfaces");
        refuseIf(watch, "--watch and -i cannot be combined: there is no file to watch");
        return services.fromFlags(
                interfaces, port == null ? DEFAULT_PORT : port, target == null ? DEFAULT_TARGET : target);
    }

    static Path config(@Nullable Path option, CommandServices services) {
        return services.pathOr(option, "WEIR_CONFIG").orElse(DEFAULT_CONFIG);
    }
}
