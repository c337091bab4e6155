package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.Configuration;
import io.weir.cli.ExitCode;
import io.weir.cli.client.FileArgument;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.render.ConfigurationSummary;
import io.weir.model.Change;
import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "check", description = """
        Validate a configuration file

        Changes nothing. A requirement that this host does not meet is only a warning, because the file may be meant \
        for another host. Keys and certificates are checked if they are readable. As root, it also tests whether the \
        kernel accepts the BPF programs. If this host's service uses the file, anything that would stop its next \
        start is an error.

        --diff also shows what a reload would change on the running node, one value per line, as in \
        proxies[web].default-target[10.0.0.1:80].weight: 50 -> 30. It uses the admin API. If that does not respond, \
        or with --pin-path, it compares with the configuration that the node last loaded.

        Exit codes: 0 the file is valid; 2 it is invalid, too large for the data path, or the service would not \
        start; 3 --diff found no running node.""")
final class CheckCommand extends PrintingCommand {

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    @Mixin
    private final FileArgument file = new FileArgument();

    @Option(names = "--diff", description = "Show what a reload would change")
    private boolean diff;

    @Override
    public Integer call() {
        if (!diff && (isJson() || !source.given().isEmpty())) {
            String option = isJson() ? "--json" : source.given().getFirst();
            throw CommandFailure.usage(option + " requires --diff");
        }
        source.config(file);
        Path config = source.config(services()).orElse(RunOptions.DEFAULT_CONFIG);
        Configuration configuration = services().check(config);
        configuration.requireUsableFiles();
        Desired desired = configuration.desired();

        List<String> startErrors = services().stopsService(config, desired);
        if (!isJson()) {
            // For a configuration without proxies, this output must contain "no proxy" (see ConfigurationSummary).
            // The install script packaging/lifecycle.sh searches for that text. If it finds the text while a data path
            // is attached, it does not start Weir. Starting would remove the proxies that are serving traffic.
            boolean isJoined =
                    desired.settings().revisions() && desired.proxies().isEmpty();
            out().println(config + " is valid: "
                    + (isJoined
                            ? "this node's own settings; its proxies come from the revisions"
                            : ConfigurationSummary.describe(desired)));
            configuration.refusals().forEach(line -> out().println("'weir run' would refuse it: " + line));
            configuration.warnings().forEach(line -> out().println("warning: " + line));
            services()
                    .refusedByReload(config, diff)
                    .forEach(line -> out().println("warning: 'weir reload' would refuse it: " + line));
            services().missingOnHost(desired).stream()
                    .filter(line -> !startErrors.contains(line))
                    .forEach(line -> out().println("warning: on this host: " + line));
            ConfigurationSummary.warnings(desired).forEach(line -> out().println("warning: " + line));
            configuration.notes().forEach(line -> out().println("note: " + line));
        }
        if (diff) {
            showChanges(changes(desired));
        }
        if (!startErrors.isEmpty()) {
            throw new CommandFailure(
                    ExitCode.USAGE,
                    startErrors.stream()
                            .map(line -> "the service would not start: " + line)
                            .toList());
        }
        return ExitCode.DONE;
    }

    private List<Change> changes(Desired desired) {
        return source.read(
                services(),
                node -> ReloadCommand.difference(node, desired),
                pinPath -> services().pinned(pinPath).difference(desired),
                this::note);
    }
}
