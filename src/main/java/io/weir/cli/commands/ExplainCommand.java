// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.BackupNote;
import io.weir.cli.render.Table;
import io.weir.stats.diagnosis.Explanation;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code weir explain}: shows how a connection would be handled. */
@Command(
        name = "explain",
        description = {
            "Say what would happen to a connection now and why, and change nothing.",
            "",
            "The data path's own code answers: listener, rule, route, group, target, source address and next hop, or the step that"
                    + " refuses it. Of a connection that exists it shows the record and which node carries it. Without the client's"
                    + " port it gives the targets' shares.",
            "",
            "Examples:",
            "  weir explain 198.51.100.7 192.0.2.80:443 --sni shop.example.com",
            "  weir explain [2001:db8:1::7]:40312 [2001:db8::80]:53 --udp"
        })
final class ExplainCommand extends NodeCommand {

    @Parameters(index = "0", paramLabel = "CLIENT[:PORT]", description = "The client's address")
    private String client = "";

    @Parameters(index = "1", paramLabel = "VIP:PORT", description = "What it connects to")
    private String vip = "";

    @Option(names = "--udp", description = "It speaks UDP, not TCP")
    private boolean udp;

    @Option(names = "--sni", paramLabel = "NAME", description = "The server name of its TLS hello")
    private @Nullable String sni;

    @Override
    int call(NodeClient node) {
        JsonNode answer = node.get(NodeClient.path(
                "explain",
                Map.of(
                        "client",
                        Optional.of(client),
                        "vip",
                        Optional.of(vip),
                        "udp",
                        Optional.of(String.valueOf(udp)),
                        "sni",
                        Optional.ofNullable(sni))));
        show(answer, Explanation.class, explanation -> {
            Table table = new Table("STEP", "");
            String last = "";
            for (Explanation.Step step : explanation.steps()) {
                table.row(step.name().equals(last) ? "" : step.name(), step.text());
                last = step.name();
            }
            table.printWrapped(out());
        });
        BackupNote.of(node).ifPresent(this::note);
        return ExitCode.DONE;
    }
}
