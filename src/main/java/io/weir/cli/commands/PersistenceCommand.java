// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.Table;
import io.weir.model.Plural;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code weir persistence}: lists and clears stored clients. */
@Command(
        name = "persistence",
        description = {
            "List the clients that :session-persistence {:timeout-sec …} keeps with their servers.",
            "",
            "Example: weir persistence --server 10.0.0.1 --clear"
        })
final class PersistenceCommand extends NodeCommand {
    @Option(names = "--proxy", paramLabel = "NAME", description = "Only those of this proxy's group")
    private @Nullable String proxy;

    @Option(names = "--client", paramLabel = "ADDRESS", description = "Only this client")
    private @Nullable String client;

    @Option(names = "--server", paramLabel = "ADDRESS", description = "Only the clients of this server")
    private @Nullable String server;

    @Option(names = "--clear", description = "Forget their servers on all nodes; connections go on")
    private boolean clear;

    @Option(names = "--all", description = "With --clear: all clients")
    private boolean all;

    PersistenceCommand(CommandServices services) {
        super(services);
    }

    @Override
    void validateOptions() {
        if (clear && all != (proxy == null && client == null && server == null)) {
            throw misuse("--clear needs --proxy, --client or --server, or else --all");
        }
    }

    @Override
    int call(NodeClient node) {

        String path = NodeClient.path(
                "persistence",
                Map.of(
                        "proxy", Optional.ofNullable(proxy),
                        "client", Optional.ofNullable(client),
                        "server", Optional.ofNullable(server),
                        "all", Optional.of("true").filter(_ -> clear && all)));
        JsonNode answer = clear ? node.delete(path) : node.get(path);
        show(answer, () -> print(answer));
        return ExitCode.DONE;
    }

    private void print(JsonNode answer) {
        if (clear) {
            out().println("forgot " + Plural.of(answer.path("cleared").asInt(), "client"));
            return;
        }
        JsonNode clients = answer.path("clients");
        Table table = new Table("GROUP", "CLIENT", "SERVER", "EXPIRES");
        clients.forEach(row -> table.row(
                row.path("group").asText(),
                row.path("client").asText(),
                row.path("server").asText(),
                row.path("expires-sec").asLong() + " s"));
        int count = answer.path("count").asInt();
        if (count > 0) {
            table.print(out());
        }
        out().println((clients.size() < count ? "the first " + clients.size() + " of " : "")
                + Plural.of(count, "stored client"));
    }
}
