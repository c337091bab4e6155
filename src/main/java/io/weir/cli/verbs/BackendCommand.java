// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.verbs;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.model.Proxy;
import io.weir.setup.BackendDraft;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code weir backend}: prints how to prepare a server for direct server return. */
@Command(
        name = "backend",
        description = {
            "Print what a Linux server needs to be a target in direct server return.",
            "",
            "The output is a shell script for root on that server. It sets the VIP, the ARP settings and the tunnel,"
                    + " and installs a unit of systemd that does the same at each boot.",
            "",
            "Exit codes: 0 printed; 2 the file has no such proxy in this mode."
        })
final class BackendCommand extends PrintingCommand {

    private final CommandServices services;

    @Parameters(paramLabel = "PROXY", description = "The proxy's name")
    private String name = "";

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description =
                    "The configuration file (or WEIR_CONFIG, which the package sets to /etc/weir/weir.edn; default: config.edn)")
    private @Nullable Path given;

    BackendCommand(CommandServices services) {
        this.services = services;
    }

    @Override
    public Integer call() {
        Path config = RunOptions.config(Optional.ofNullable(given), services);
        Proxy proxy = services.served(services.load(config).desired(), config).proxies().stream()
                .filter(one -> one.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new CommandFailure(
                        ExitCode.USAGE, config + " has no proxy '" + name + "'; weir check lists its proxies"));
        BackendDraft draft = BackendDraft.of(proxy)
                .orElseThrow(() -> new CommandFailure(ExitCode.USAGE, BackendDraft.notDsrMessage(name)));

        ObjectNode view = JsonNodeFactory.instance
                .objectNode()
                .put("unit-name", draft.unitName())
                .put("unit", draft.unit());
        draft.commands().forEach(view.putArray("commands")::add);
        show(
                view,
                () -> out().print("""
                # As root on each server of %s. Its program must listen on %s, or on all addresses.
                set -e
                %s

                # The same at each boot:
                cat >/etc/systemd/system/%s <<'UNIT'
                %sUNIT
                systemctl enable %4$s
                """.formatted(
                        name,
                        String.join(
                                ", ",
                                draft.vips().stream().map(Object::toString).toList()),
                        String.join("\n", draft.commands()),
                        draft.unitName(),
                        draft.unit())));
        out().flush();
        return ExitCode.DONE;
    }
}
