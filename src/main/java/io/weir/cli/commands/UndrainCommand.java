package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.QueryString;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "undrain", description = "Send new connections to a drained target again")
final class UndrainCommand extends NodeCommand {

    @Parameters(paramLabel = "TARGET", description = DrainCommand.TARGET_HELP)
    private String target = "";

    @Option(
            names = "--proxy",
            paramLabel = "NAME",
            description = "Undrain only in this proxy (default: in all proxies)")
    private @Nullable String proxy;

    @Option(names = "--if-needed", description = "Exit with 0 if the target is not drained")
    private boolean ifNeeded;

    @Override
    void run() {
        validateTargetName(target);

        QueryString query = QueryString.of("proxy", proxy);
        NodeClient.Response response = node().send("DELETE", NodeClient.path("drains", target) + query.text());
        JsonNode result = ifNeeded
                ? response.jsonUnless("not-now").orElseGet(() -> unchanged(target + " is not drained"))
                : response.json();
        showMessage(result);
    }
}
