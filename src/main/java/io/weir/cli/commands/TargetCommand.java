// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.views.Views;
import io.weir.cli.CommandFailure;
import io.weir.cli.client.NodeClient;
import io.weir.model.Target;
import io.weir.model.TargetName;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "target", description = """
        Add, remove or reweight a target on all nodes

        The change becomes a new revision.

        Example: weir target add web 10.0.0.3:8080""")
final class TargetCommand extends NodeCommand {

    @Parameters(index = "0", paramLabel = "ACTION", description = "add, remove or weight")
    private String action = "";

    @Parameters(index = "1", paramLabel = "PROXY", description = "The name of the proxy")
    private String proxy = "";

    @Parameters(index = "2", paramLabel = "TARGET", description = "The target as written in the file, or its :name")
    private String target = "";

    @Parameters(
            index = "3",
            arity = "0..1",
            paramLabel = "WEIGHT",
            description = "0 to " + Target.MAX_WEIGHT + " (default for add: the weight of the other targets)")
    private @Nullable Integer weight;

    @Option(
            names = "--if-needed",
            description = "Exit with 0 if the target is already added or removed; add still sets a given weight")
    private boolean ifNeeded;

    @Override
    void run() {
        refuseIf(
                !action.matches(weight == null ? "add|remove" : "add|weight"),
                "write 'add PROXY TARGET [WEIGHT]', 'remove PROXY TARGET' or 'weight PROXY TARGET WEIGHT'");
        if (ifNeeded && action.equals("remove")) {
            validateTargetName(target.replaceFirst(":any$", "")); // do not report success for a malformed name
        }

        String path =
                NodeClient.path("proxies", proxy, "targets", target) + (weight == null ? "" : "?weight=" + weight);
        switch (action) {
            case "add" -> showResult(ifNeeded ? addIfNeeded(path) : node().post(path));
            case "weight" -> showResult(node().put(path));
            default -> showResult(ifNeeded ? removeIfNeeded(path) : node().delete(path));
        }
    }

    private JsonNode addIfNeeded(String path) {
        return node().send("POST", path)
                .jsonUnless("duplicate-name")
                .orElseGet(() -> weight == null ? unchanged(proxy + " already has " + target) : node().put(path));
    }

    private JsonNode removeIfNeeded(String path) {
        return node().send("DELETE", path).jsonUnless("unknown-target").orElseGet(() -> {
            requirePort();
            return unchanged("the :default-target of " + proxy + " has no " + target);
        });
    }

    /** Throws if the user named a target by its host alone. Unlike "weir drain", this command needs the port. */
    private void requirePort() {
        String host = TargetName.of(target).map(TargetName::text).orElse(target);
        Views.ProxyView view = node().get(NodeClient.path("proxies", proxy), Views.ProxyView.class);
        for (Views.TargetView existing : view.targets()) {
            String id = existing.targetId();
            if (id.replaceAll("^\\[|]?:[^:]*$", "").equalsIgnoreCase(host)) {
                throw CommandFailure.failed(
                        "nothing has changed: " + proxy + " has " + id + "; write the target with its port");
            }
        }
    }
}
