// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.PersistenceRoutes.ClearedView;
import io.weir.admin.routes.PersistenceRoutes.StoredClientsView;
import io.weir.cli.client.QueryString;
import io.weir.cli.render.Table;
import io.weir.model.Plural;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "persistence", description = """
        List or clear stored client-to-server assignments

        These are the assignments made by :session-persistence {:timeout-sec …}.

        Example: weir persistence --server 10.0.0.1 --clear""")
final class PersistenceCommand extends NodeCommand {
    @Option(names = "--proxy", paramLabel = "NAME", description = "Only the clients of this proxy's group")
    private @Nullable String proxy;

    @Option(names = "--client", paramLabel = "ADDRESS", description = "Only this client")
    private @Nullable String client;

    @Option(names = "--server", paramLabel = "ADDRESS", description = "Only the clients of this server")
    private @Nullable String server;

    @Option(names = "--clear", description = "Clear the assignments on all nodes; open connections continue")
    private boolean clear;

    @Option(names = "--all", description = "With --clear: all clients")
    private boolean all;

    @Override
    void run() {
        refuseIf(
                clear && all != (proxy == null && client == null && server == null),
                "--clear needs --proxy, --client or --server, or else --all");

        QueryString query =
                QueryString.of("proxy", proxy).with("client", client).with("server", server);
        String path = "persistence" + (clear && all ? "?all=true" : query.text());
        if (clear) {
            JsonNode response = node().delete(path);
            show(response, ClearedView.class, view -> out().println("cleared " + Plural.of(view.cleared(), "client")));
        } else {
            show(node().get(path), StoredClientsView.class, this::print);
        }
    }

    private void print(StoredClientsView stored) {
        if (stored.count() > 0) {
            Table table = new Table("GROUP", "CLIENT", "SERVER", "EXPIRES");
            stored.clients()
                    .forEach(row -> table.row(row.group(), row.client(), row.server(), row.expiresSec() + " s"));
            table.print(out());
        }
        int listedCount = stored.clients().size();
        out().println((listedCount < stored.count() ? "the first " + listedCount + " of " : "")
                + Plural.of(stored.count(), "stored client"));
    }
}
