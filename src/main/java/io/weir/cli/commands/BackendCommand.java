// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.linux.net.NetworkLink.MAX_MTU;

import io.weir.admin.routes.ProxyRoutes.BackendView;
import io.weir.cli.CommandFailure;
import io.weir.config.setup.BackendDraft;
import io.weir.config.setup.TunnelPath;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "backend", description = """
        Print a script that prepares a server for direct return

        Run the script as root on the Linux server. It sets the VIP, the ARP settings and the tunnel, and installs a \
        systemd unit that does the same at each boot. It restricts a tunnel to packets from the nodes, and clamps \
        the MSS.

        Exit codes: 0 printed; 2 the file has no such proxy in this mode, or the nodes' addresses are unknown (use \
        --from).""")
final class BackendCommand extends PrintingCommand {

    private static final int MIN_MTU = 1280;

    @Parameters(paramLabel = "PROXY", description = "The proxy's name")
    private String name = "";

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            description = RunOptions.CONFIG_HELP)
    private @Nullable Path given;

    @Option(names = "--from", paramLabel = "NETWORK", description = """
            An address or network that may send to the tunnel; repeatable (default: this host's networks towards the \
            targets, the source addresses and the seeds)""")
    private List<String> senders = new ArrayList<>();

    @Option(
            names = "--mtu",
            paramLabel = "BYTES",
            description =
                    "The MTU of the path from the nodes to the servers (default: that of this host's interface, at most 1500)")
    private @Nullable Integer mtu;

    @Override
    void run() {
        Path config = RunOptions.config(given, services());
        Desired desired = services().effectiveConfig(services().load(config).desired(), config);
        Proxy proxy = desired.proxies().stream()
                .filter(candidate -> candidate.name().equals(name))
                .findFirst()
                .orElseThrow(() ->
                        CommandFailure.usage(config + " has no proxy '" + name + "'; weir check lists its proxies"));
        BackendDraft draft = BackendDraft.of(proxy, path(TunnelPath.fromThisHost(proxy, desired.settings())))
                .orElseThrow(() -> CommandFailure.usage(BackendDraft.notDsrMessage(name)));
        CommandFailure.refuseIfAny(draft.missingSendersError().stream().toList());
        String vips = draft.vips().stream().map(Object::toString).collect(Collectors.joining(", "));
        String script = """
                # As root on each server of %s. The application must listen on %s, or on all addresses.
                set -e
                %s

                # The same at each boot:
                cat >/etc/systemd/system/%s <<'UNIT'
                %sUNIT
                systemctl enable %4$s
                """.formatted(name, vips, String.join("\n", draft.commands()), draft.unitName(), draft.unit());
        show(new BackendView(draft.unitName(), draft.unit(), draft.commands()), () -> out().print(script));
        out().flush();
    }

    private TunnelPath path(TunnelPath detected) {
        CommandFailure.requireRange("--mtu", mtu, MIN_MTU, MAX_MTU);
        List<Cidr> networks = CommandFailure.parseOption(
                "--from", () -> senders.stream().map(Cidr::parse).toList());
        return new TunnelPath(networks.isEmpty() ? detected.senders() : networks, mtu == null ? detected.mtu() : mtu);
    }
}
