// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.client.QueryString;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.Table;
import io.weir.stats.diagnosis.Explanation;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "explain", description = """
        Show how a connection would be handled, and why

        Runs the data path's own code without changing anything. It shows the listener, rule, route, group, target, \
        source address and next hop, or the step that refuses the connection. For an existing connection, it shows \
        the flow record and the node that carries it. Without a client port, it shows each target's share.

        Examples:
          weir explain 198.51.100.7 192.0.2.80:443 --sni shop.example.com
          weir explain [2001:db8:1::7]:40312 [2001:db8::80]:53 --udp""")
final class ExplainCommand extends NodeCommand {

    @Parameters(index = "0", paramLabel = "CLIENT[:PORT]", description = "The client's address")
    private String client = "";

    @Parameters(index = "1", paramLabel = "VIP:PORT", description = "The address that the client connects to")
    private String vip = "";

    @Option(names = "--udp", description = "The connection uses UDP instead of TCP")
    private boolean udp;

    @Option(names = "--sni", paramLabel = "NAME", description = "The server name in the TLS ClientHello")
    private @Nullable String sni;

    @Override
    void run() {
        QueryString query = QueryString.of("client", client)
                .with("vip", vip)
                .with("udp", udp)
                .with("sni", sni);
        show(node().get("explain" + query.text()), Explanation.class, explanation -> {
            Table table = new Table("STEP", "");
            String previousStep = "";
            for (Explanation.Step step : explanation.steps()) {
                table.row(step.name().equals(previousStep) ? "" : step.name(), step.text());
                previousStep = step.name();
            }
            table.printWrapped(out());
        });
        NodeStatus.backupNote(node()).ifPresent(this::note);
    }
}
