package io.weir.cli.commands;

import io.weir.cli.ExitCode;
import io.weir.cli.client.FileArgument;
import io.weir.node.host.Finding;
import io.weir.node.host.Finding.Level;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code weir doctor}: diagnoses this host's network setup. */
@Command(
        name = "doctor",
        description = {
            "Look at all that is between clients and backends on this host, and say what to do.",
            "",
            "It changes nothing. It opens a connection to each backend of a TCP service and to each peer, and sends backends a few SYNs in the name of clients, to see where their answers go.",
            "",
            "Exit codes: 0 nothing stops traffic, 1 something does."
        })
final class DoctorCommand extends PrintingCommand {

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description =
                    "The configuration file (or WEIR_CONFIG, which the package sets to /etc/weir/weir.edn; default: config.edn)")
    private @Nullable Path config;

    @Mixin
    private final FileArgument file = new FileArgument();

    /** A finding as JSON. */
    record FindingView(Level level, String text) {}

    @Override
    public Integer call() {
        Path path = RunOptions.config(file.or(config), services());
        List<Finding> findings = services().examine(path);
        show(
                findings.stream()
                        .map(finding -> new FindingView(finding.level(), finding.text()))
                        .toList(),
                () -> print(findings));
        return findings.stream().anyMatch(finding -> finding.level() == Level.PROBLEM)
                ? ExitCode.FAILED
                : ExitCode.DONE;
    }

    private void print(List<Finding> findings) {
        findings.stream()
                .filter(finding -> finding.level() == Level.GOOD)
                .forEach(finding -> out().println(finding.level().mark() + " " + finding.text()));
        List<Finding> todo = findings.stream()
                .filter(finding -> finding.level() != Level.GOOD)
                .sorted(Comparator.comparing(Finding::level))
                .toList();
        out().println(todo.isEmpty() ? "nothing is left to do" : "\nWhat to do, the most important first:");
        todo.forEach(finding -> out().println(finding.level().mark() + " " + finding.text()));
    }
}
