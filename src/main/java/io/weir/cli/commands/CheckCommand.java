package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.Configuration;
import io.weir.cli.ExitCode;
import io.weir.cli.client.FileArgument;
import io.weir.cli.client.NodeOrPins;
import io.weir.cli.render.ChangesPage;
import io.weir.cli.render.ConfigurationSummary;
import io.weir.model.Change;
import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code weir check}: reports all errors in a configuration file. */
@Command(
        name = "check",
        description = {
            "Check a configuration file, and change nothing.",
            "",
            "What this host lacks for it is a warning: the file may be meant for another."
                    + " Keys and certificates that it names are checked if they can be read."
                    + " As root, it also tries whether the kernel takes the programs."
                    + " If this host's service runs the file, what would stop its next start is an error.",
            "",
            "With --diff, also say what a reload with it would change of the weir that runs: a line a value, as in"
                    + " proxies[web].default-target[10.0.0.1:80].weight: 50 -> 30. It is asked by its admin API; where"
                    + " that does not answer, or with --pin-path, what it has read last is compared.",
            "",
            "Exit codes: 0 the file is valid, whatever it changes; 2 it is not, the data path has no room for it, or the service would not start;"
                    + " 3 --diff, and no weir runs."
        })
final class CheckCommand extends PrintingCommand {

    @Mixin
    private final NodeOrPins source = new NodeOrPins();

    @Mixin
    private final FileArgument file = new FileArgument();

    @Option(names = "--diff", description = "Say what a reload would change")
    private boolean diff;

    @Override
    public Integer call() {
        if (!diff && (isJson() || !source.given().isEmpty())) {
            String option = isJson() ? "--json" : source.given().getFirst();
            throw CommandFailure.usage(option + " goes with --diff");
        }
        source.config(file);
        Path config = source.config(services()).orElse(RunOptions.DEFAULT_CONFIG);
        Configuration configuration = services().check(config);
        configuration.requireUsableFiles();
        Desired desired = configuration.desired();
        boolean json = isJson();
        List<String> stoppers = services().stopsService(config, desired);
        if (!json) {
            // If this line contains "no proxy", the package's postinst does not start the service on a host that forwards.
            boolean isJoined =
                    desired.settings().revisions() && desired.proxies().isEmpty();
            out().println(config + " is valid: "
                    + (isJoined
                            ? "this node's own settings; its proxies come from the revisions"
                            : ConfigurationSummary.describe(desired)));
            configuration.refusals().forEach(line -> out().println("'weir run' would refuse it: " + line));
            configuration.warnings().forEach(line -> out().println("warning: " + line));
            services()
                    .refusedByReload(config)
                    .forEach(line -> out().println("warning: 'weir reload' would refuse it: " + line));
            services().missingOnHost(desired).stream()
                    .filter(line -> !stoppers.contains(line))
                    .forEach(line -> out().println("warning: on this host: " + line));
            ConfigurationSummary.warnings(desired).forEach(line -> out().println("warning: " + line));
            configuration.notes().forEach(line -> out().println("note: " + line));
        }
        if (diff) {
            ChangesPage.print(changes(desired), out(), json);
        }
        if (!stoppers.isEmpty()) {
            throw new CommandFailure(
                    ExitCode.USAGE,
                    stoppers.stream()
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
