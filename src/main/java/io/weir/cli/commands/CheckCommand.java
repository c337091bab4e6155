package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.Configuration;
import io.weir.cli.client.FileArgument;
import io.weir.cli.client.NodeOrPins;
import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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

    @Option(names = "--has-proxies", hidden = true, description = "Print only true or false, for the package's scripts")
    private boolean asksForProxies;

    @Override
    void run() {
        Optional<String> option = isJson() ? Optional.of("--json") : source.firstGiven();
        option.ifPresent(name -> CommandFailure.refuseIf(!diff, name + " requires --diff"));
        source.config(file);
        Path config = source.config(services()).orElse(RunOptions.DEFAULT_CONFIG);
        Configuration configuration = services().check(config);
        configuration.requireUsableFiles();
        Desired desired = configuration.desired();

        if (asksForProxies) {
            out().println(desired.settings().revisions() || !desired.proxies().isEmpty());
            return;
        }
        List<String> startErrors = services().startupErrors(config, desired);
        if (!isJson()) {
            boolean usesRevisions =
                    desired.settings().revisions() && desired.proxies().isEmpty();
            String summary = usesRevisions
                    ? "node settings only; its proxies come from the revisions"
                    : ConfigurationSummary.describe(desired);
            out().println(config + " is valid: " + summary);
            print("'weir run' would refuse it: ", configuration.errors());
            print("warning: ", configuration.warnings());
            print("warning: 'weir reload' would refuse it: ", services().reloadErrors(config, diff));
            List<String> missing = new ArrayList<>(services().missingOnHost(desired));
            missing.removeAll(startErrors);
            print("warning: on this host: ", missing);
            print("warning: ", ConfigurationSummary.warnings(desired));
            print("note: ", configuration.notes());
        }
        if (diff) {
            showChanges(source.read(
                    services(),
                    node -> ReloadCommand.difference(node, desired),
                    pinPath -> services().pinned(pinPath).diff(desired),
                    this::note));
        }
        CommandFailure.refuseIfAny(startErrors.stream()
                .map("the service would not start: "::concat)
                .toList());
    }

    private void print(String prefix, List<String> lines) {
        lines.forEach(line -> out().println(prefix + line));
    }
}
