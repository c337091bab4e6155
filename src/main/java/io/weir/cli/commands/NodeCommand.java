package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.RevisionRoutes.RevisionResultView;
import io.weir.cli.CommandFailure;
import io.weir.cli.client.NodeAddress;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.NodeOptions;
import io.weir.model.Endpoint;
import io.weir.model.TargetName;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

abstract class NodeCommand extends PrintingCommand {

    @Mixin
    private final NodeOptions options = new NodeOptions();

    private @Nullable NodeClient node;

    /** Locates the node lazily, so that invalid command options are reported even if the node cannot be found. */
    final NodeClient node() {
        if (node == null) {
            node = new NodeClient(NodeAddress.of(options, services(), this::note));
        }
        return node;
    }

    final void showResult(JsonNode response) {
        show(response, RevisionResultView.class, result -> {
            result.changes().forEach(change -> out().println(change.detailedLine()));
            result.effects().forEach(out()::println);
            out().println(result.message());
        });
    }

    static Endpoint parseTarget(String text) {
        try {
            return Endpoint.parseTarget(text);
        } catch (IllegalArgumentException e) {
            throw CommandFailure.usage(e.getMessage() + "; 'weir status' lists the targets", e);
        }
    }

    /** Accepts an ADDRESS:PORT, a host, or a target's name. */
    static void validateTargetName(String text) {
        if (TargetName.of(text).isEmpty()) {
            parseTarget(text);
        }
    }

    static boolean isTarget(String text) {
        try {
            Endpoint.parseTarget(text);
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** Creates the result for a command that was run with {@code --if-needed} and had nothing to do. */
    static JsonNode unchanged(String reason) {
        ObjectNode result = JsonNodeFactory.instance.objectNode().put("success", true);
        return result.put("message", "nothing has changed: " + reason).put("changed", false);
    }
}
