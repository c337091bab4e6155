// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.verbs;

import io.weir.cli.CommandServices;
import io.weir.cli.client.NodeClient;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code weir target}: changes one target. */
@Command(
        name = "target",
        description = {
            "Add a target to a proxy, remove it, or give it another weight: on all nodes, as a revision.",
            "",
            "Example: weir target add web 10.0.0.3:8080"
        })
final class TargetCommand extends RevisingCommand {

    @Parameters(index = "0", paramLabel = "WHAT", description = "add, remove or weight")
    private String what = "";

    @Parameters(index = "1", paramLabel = "PROXY", description = "The name of the proxy")
    private String proxy = "";

    @Parameters(index = "2", paramLabel = "TARGET", description = "As in the file, or its :name")
    private String target = "";

    @Parameters(
            index = "3",
            arity = "0..1",
            paramLabel = "WEIGHT",
            description = "0 to 65535 (default of add: that of the others)")
    private @Nullable Integer weight;

    TargetCommand(CommandServices services) {
        super(services);
    }

    @Override
    void validateOptions() {
        if (!what.matches(weight == null ? "add|remove" : "add|weight")) {
            throw misuse("write 'add PROXY TARGET [WEIGHT]', 'remove PROXY TARGET' or 'weight PROXY TARGET WEIGHT'");
        }
    }

    @Override
    int call(NodeClient node) {
        String path =
                NodeClient.path("proxies", proxy, "targets", target) + (weight == null ? "" : "?weight=" + weight);
        return report(
                switch (what) {
                    case "add" -> node.post(path);
                    case "weight" -> node.put(path);
                    default -> node.delete(path);
                });
    }
}
