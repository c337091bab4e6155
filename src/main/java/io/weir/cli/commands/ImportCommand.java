// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.ControlCharacters;
import io.weir.cli.setup.Switchover;
import io.weir.config.importer.Dialect;
import io.weir.config.importer.Import;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "import", description = """
        Convert a keepalived, HAProxy or nginx configuration

        Prints Weir's configuration to stdout, and changes no file. Each line that cannot be converted exactly is \
        reported on stderr and in a comment, with advice. For keepalived, stderr also shows a new keepalived.conf, \
        without the virtual servers and with the lines that Weir needs. 'weir setup --from FILE' writes both files.

        Example:
          weir import /etc/haproxy/haproxy.cfg > weir.edn

        Exit codes: 0 the behavior is the same, or the differences are harmless; 1 something would break, but the \
        rest is printed; 2 the file is unreadable, or invalid for its own program.""")
final class ImportCommand extends CliCommand {

    @Parameters(paramLabel = "FILE", description = "The other load balancer's main configuration file")
    private Path file = Path.of("");

    @Option(
            names = "--from",
            paramLabel = "PROGRAM",
            description = "keepalived, haproxy or nginx (default: detected from the content)")
    private @Nullable String from;

    @Option(names = "--vrrp", description = "Print keepalived's new file to stdout instead of Weir's")
    private boolean vrrp;

    @Override
    void run() {
        Optional<Dialect> dialect = Optional.ofNullable(from)
                .map(name -> parseEnum("--from", name.toLowerCase(Locale.ROOT), Dialect.values()));
        Import imported = Switchover.read(services(), file, dialect);
        Optional<String> keepalived = imported.keepalived();
        if (vrrp && keepalived.isEmpty()) {
            throw CommandFailure.usage("--vrrp: " + file + " has no vrrp_instance; leave the option out");
        }
        out().print(vrrp ? keepalived.get() : imported.configuration(Map.of()));
        out().flush();
        imported.remarks().forEach(line -> err().print(line + "\n"));
        if (!vrrp && keepalived.isPresent()) {
            err().print("\nVRRP stays with keepalived. This is its new configuration (--vrrp prints only this):\n\n");
            err().print(ControlCharacters.replaceInLines(keepalived.get()));
        }
        err().flush();
        markFailedIf(imported.hasBreakingRemarks());
    }
}
