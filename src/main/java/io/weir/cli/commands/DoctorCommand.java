package io.weir.cli.commands;

import io.weir.cli.client.FileArgument;
import io.weir.node.host.Finding;
import io.weir.node.host.Finding.Level;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "doctor", description = """
        Diagnose this host's network setup

        Checks the path between clients and backends, and suggests fixes. It changes nothing. It connects to each \
        peer and to each backend of a TCP service, and sends backends a few SYNs from client-side addresses to see \
        how the replies are routed.

        Exit codes: 0 no problem stops traffic; 1 at least one does.""")
final class DoctorCommand extends PrintingCommand {

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = RunOptions.CONFIG_HELP)
    private @Nullable Path config;

    @Mixin
    private final FileArgument file = new FileArgument();

    @Override
    void run() {
        Path path = RunOptions.config(file.or(config), services());
        List<Finding> findings = services().diagnose(path);
        show(findings, () -> print(findings));
        markFailedIf(findings.stream().anyMatch(finding -> finding.level() == Level.PROBLEM));
    }

    private void print(List<Finding> findings) {
        print(findings, Level.GOOD);
        boolean isGood = findings.stream().allMatch(finding -> finding.level() == Level.GOOD);
        out().println(isGood ? "no problems found" : "\nWhat to do, the most important first:");
        print(findings, Level.PROBLEM);
        print(findings, Level.WARNING);
    }

    private void print(List<Finding> findings, Level level) {
        findings.stream()
                .filter(finding -> finding.level() == level)
                .forEach(finding -> out().println(level.mark() + " " + finding.text()));
    }
}
