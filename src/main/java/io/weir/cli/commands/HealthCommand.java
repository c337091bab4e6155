package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.weir.admin.routes.ProbeRoutes.CheckView;
import io.weir.admin.views.TargetViews.TargetHealthView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.TargetRow;
import io.weir.cli.render.TextFormat;
import io.weir.model.Spelling;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "health", description = """
        Show, override or check the health of targets

        With --check, the other options try settings that differ from the target's :health-check. Such a trial does \
        not affect the target's health.

        Exit codes: 0 done, or the check passed; 1 the check failed.""")
final class HealthCommand extends NodeCommand {

    @Parameters(index = "0", arity = "0..1", paramLabel = "PROXY", description = "Show only this proxy")
    private @Nullable String proxy;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "TARGET",
            description = "Show only this target, as in 10.0.0.1:8080")
    private @Nullable String target;

    @Option(
            names = "--force",
            paramLabel = "HEALTH",
            description = "Override the checks with healthy or unhealthy; auto removes the override")
    private @Nullable String force;

    @Option(
            names = "--check",
            description =
                    "Check the target now; the result counts like a regular check, unless other nodes check this target")
    private boolean check;

    @Mixin
    private final CheckOverrideOptions trial = new CheckOverrideOptions();

    private void validateOptions() {
        refuseIf(
                force != null && !force.matches("healthy|unhealthy|auto"),
                "--force must be healthy, unhealthy or auto, not '" + force + "'");
        refuseIf(
                proxy != null && target == null && isTarget(proxy),
                "the proxy comes first: 'weir health PROXY " + proxy + "'");
        if (target != null) {
            parseTarget(target);
        } else if (force != null || check) {
            throw CommandFailure.usage(
                    (check ? "--check" : "--force") + " needs a single target: give its proxy and its address");
        }
        if (!check && !trial.overrides().isEmpty()) {
            throw CommandFailure.usage(
                    "--" + trial.overrides().keySet().iterator().next() + " requires --check");
        }
        refuseIf(force != null && check, "--force and --check cannot be combined: a forced target ignores its checks");
    }

    @Override
    void run() {
        validateOptions();
        if (proxy == null && !isJson()) {
            print(node().getAsync("health", TargetRow::parse).get());
        } else if (proxy == null || target == null) {
            JsonNode health = proxy == null
                    ? node().get("health")
                    : JsonNodeFactory.instance.arrayNode().add(node().get(NodeClient.path("health", proxy)));
            show(health, () -> print(ViewReader.list(TargetRow.json(health), TargetRow.class)));
        } else if (check) {
            check(proxy, parseTarget(target).toString());
        } else {
            showOrForce(proxy, parseTarget(target).toString());
        }
    }

    private void showOrForce(String proxy, String target) {
        String path = NodeClient.path("health", proxy, target);
        JsonNode response = force == null
                ? node().get(NodeClient.path("health", proxy))
                : node().send("PUT", path, Map.of("status", force)).json();
        JsonNode allRows = TargetRow.json(List.of(response));
        JsonNode rows = ViewReader.filter(
                allRows, TargetHealthView.class, row -> row.targetId().equals(target));
        if (rows.isEmpty()) {
            List<String> knownIds = ViewReader.list(allRows, TargetHealthView.class).stream()
                    .map(TargetHealthView::targetId)
                    .toList();
            String hint = knownIds.isEmpty() ? "" : "; the nearest known one is " + Spelling.nearest(target, knownIds);
            throw CommandFailure.failed("proxy '" + proxy + "' has no target " + target + hint);
        }
        show(rows, () -> print(ViewReader.list(rows, TargetRow.class)));
    }

    private void check(String proxy, String target) {
        Map<String, Object> request = new HashMap<>(trial.overrides());
        request.putAll(Map.of("proxy", proxy, "target", target));
        JsonNode response = trial.overrides().isEmpty()
                ? node().post(NodeClient.path("health", proxy, target, "check"))
                : node().post("checks", request);
        CheckView result = ViewReader.read(response, CheckView.class);
        String failure = result.made() ? "failed" : "not run";
        String outcome = result.success() ? "passed" : failure;
        String latency =
                result.latencyMs().map(millis -> " in " + millis + " ms").orElse("");
        showLine(response, outcome + latency + ": " + result.message());
        markFailedIf(!result.success());
    }

    private void print(List<TargetRow> rows) {
        boolean isShared =
                rows.stream().anyMatch(row -> !row.health().checkedBy().isEmpty());
        List<String> headings = isShared
                ? List.of("HEALTH", "SINCE", "FORCED", "CHECKED BY", "LAST ERROR")
                : List.of("HEALTH", "SINCE", "FORCED", "LAST ERROR");
        TargetRow.print(rows, out(), headings, health -> cells(health, isShared));
    }

    private static List<String> cells(TargetHealthView health, boolean isShared) {
        List<String> cells = new ArrayList<>(List.of(
                TextFormat.label(health.status()),
                TextFormat.duration(health.sinceMs()),
                health.forced().map(up -> up ? "up" : "down").orElse("-")));
        if (isShared) {
            List<String> nodes = health.checkedByNames().isEmpty() ? health.checkedBy() : health.checkedByNames();
            String withoutPeers = health.checkedHere() ? "this node" : "-";
            cells.add(nodes.isEmpty() ? withoutPeers : String.join(", ", nodes));
        }
        cells.add(health.lastError().isEmpty() ? "-" : health.lastError());
        return cells;
    }
}
