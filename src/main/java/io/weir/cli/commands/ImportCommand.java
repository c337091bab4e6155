// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ExitCode;
import io.weir.cli.setup.Switchover;
import io.weir.config.importer.Dialect;
import io.weir.config.importer.Import;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code weir import}: converts another load balancer's configuration. */
@Command(
        name = "import",
        description = {
            "Print a configuration of keepalived, HAProxy or nginx as Weir's, and change nothing.",
            "",
            "Weir's file goes to stdout. Each line that is not carried over as it is stands on stderr with what to do, and as a"
                    + " comment in the file. For keepalived, stderr also shows its file without the virtual servers and with the lines"
                    + " that Weir needs. 'weir setup --from FILE' writes both.",
            "",
            "Example:",
            "  weir import /etc/haproxy/haproxy.cfg > weir.edn",
            "",
            "Exit codes: 0 it behaves the same, or the differences are harmless; 1 something would break, and the rest is printed;"
                    + " 2 the file cannot be read, or its own program would refuse it."
        })
final class ImportCommand extends Subcommand {

    @Parameters(paramLabel = "FILE", description = "The other balancer's main file")
    private Path file = Path.of("");

    @Option(
            names = "--from",
            paramLabel = "PROGRAM",
            description = "keepalived, haproxy or nginx (default: found by the text)")
    private @Nullable String from;

    @Option(names = "--vrrp", description = "Print keepalived's new file to stdout, in place of Weir's")
    private boolean vrrp;

    @Override
    public Integer call() {
        Import imported =
                Switchover.read(services(), file, Optional.ofNullable(from).map(ImportCommand::dialect));
        out().print(
                        vrrp
                                ? imported.keepalived()
                                        .orElseThrow(() -> CommandFailure.usage(
                                                "--vrrp: " + file + " has no vrrp_instance; leave the option out"))
                                : imported.configuration(Map.of()));
        out().flush();
        StringBuilder remarks = new StringBuilder();
        imported.remarks().forEach(line -> remarks.append(line).append('\n'));
        imported.keepalived()
                .filter(_ -> !vrrp)
                .ifPresent(text -> remarks.append(
                                "\nVRRP stays with keepalived. Its file becomes this one, which --vrrp prints alone:\n\n")
                        .append(ControlCharacters.replaceInLines(text)));
        err().print(remarks);
        err().flush();
        return imported.breaks() ? ExitCode.FAILED : ExitCode.DONE;
    }

    private static Dialect dialect(String name) {
        return Stream.of(Dialect.values())
                .filter(dialect -> dialect.program().equalsIgnoreCase(name))
                .findFirst()
                .orElseThrow(() ->
                        CommandFailure.usage("--from: '" + name + "' is unknown; write keepalived, haproxy or nginx"));
    }
}
