package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.views.TargetViews.DrainView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.DrainRows;
import io.weir.engine.DrainStatus;
import io.weir.model.ControlPlane;
import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(name = "drain", description = """
        Stop sending new connections to a target

        Established connections continue. The target stays drained until 'weir undrain', also after its last \
        connection has ended or the drain has timed out.

        With --wait, the exit code is 0 if the last connection ended, and 1 if the drain timed out or was cancelled. \
        Interrupting the wait does not cancel the drain; repeat the command to keep waiting.

        Example: weir drain 10.0.0.1:8080 --wait --timeout 300 && ssh 10.0.0.1 reboot""")
final class DrainCommand extends NodeCommand {

    static final String TARGET_HELP =
            "An address and port, as in 10.0.0.1:8080 or [2001:db8::1]:8080; an address or host name for all of its "
                    + "ports; or a target's name";

    private static final long MAX_TIMEOUT_SECONDS = ControlPlane.Drains.MAX_TIMEOUT_MS / 1000;

    /** Faster polling gains little: the node updates its connection counts at most ten times a second. */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /** How long --wait keeps polling an unreachable node. The node may be restarting, and drains survive a restart. */
    private static final Duration RESTART_TIMEOUT = Duration.ofSeconds(60);

    @Parameters(paramLabel = "TARGET", description = TARGET_HELP)
    private String target = "";

    @Option(names = "--proxy", paramLabel = "NAME", description = "Drain only in this proxy (default: in all proxies)")
    private @Nullable String proxy;

    @Option(names = "--wait", description = "Wait until the drain completes or times out")
    private boolean wait;

    @Option(
            names = "--timeout",
            paramLabel = "SECONDS",
            description = "The time after which the drain times out (default: as configured)")
    private @Nullable Integer timeout;

    @Option(names = "--if-needed", description = "Exit with 0 if the target is already drained")
    private boolean ifNeeded;

    @Override
    void run() {
        validateTargetName(target);
        refuseIf(
                timeout != null && (timeout < 1 || timeout > MAX_TIMEOUT_SECONDS),
                "--timeout must be from 1 to " + MAX_TIMEOUT_SECONDS + " seconds, not " + timeout);

        Map<String, Object> request = new LinkedHashMap<>(Map.of("target", target));
        if (proxy != null) {
            request.put("proxy", proxy);
        }
        if (timeout != null) {
            request.put("timeout-ms", timeout * 1000L);
        }
        NodeClient.Response response = node().send("POST", "drains", request);
        JsonNode started = wait || ifNeeded
                ? response.jsonUnless("not-now").map(this::filterByProxy).orElseGet(this::fetchDrains)
                : filterByProxy(response.json());
        if (!wait) {
            print(started);
            return;
        }
        if (!isJson()) {
            out().println(target + " gets no new connections; "
                    + DrainRows.remaining(ViewReader.list(started, DrainView.class)));
        }
        JsonNode ended = awaitEnd(started);
        print(ended);
        if (!isJson() && states(ended).anyMatch(state -> state == DrainStatus.State.TIMEOUT)) {
            note("the drain timed out; " + target + " gets no new connections until 'weir undrain'");
        }
        markFailedIf(states(ended).anyMatch(state -> state != DrainStatus.State.COMPLETED));
    }

    private void print(JsonNode drains) {
        show(drains, () -> DrainRows.print(ViewReader.list(drains, DrainView.class), out()));
    }

    private static Stream<DrainStatus.State> states(JsonNode drains) {
        return ViewReader.list(drains, DrainView.class).stream().map(DrainView::status);
    }

    /** Keeps only the drains of the selected proxy, because the API returns those of all proxies. */
    private JsonNode filterByProxy(JsonNode drains) {
        return ViewReader.filter(drains, DrainView.class, drain -> proxy == null || proxy.equals(drain.proxyName()));
    }

    private JsonNode awaitEnd(JsonNode started) {
        JsonNode current = started;
        long lastResponseNanos = System.nanoTime();
        while (states(current).anyMatch(state -> state == DrainStatus.State.DRAINING)) {
            if (!Interrupts.await(() -> Thread.sleep(POLL_INTERVAL))) {
                throw CommandFailure.failed("interrupted; the drain continues");
            }
            try {
                current = fetchDrains();
                lastResponseNanos = System.nanoTime();
            } catch (CommandFailure e) {
                if (e.exitCode() != ExitCode.UNREACHABLE
                        || System.nanoTime() - lastResponseNanos > RESTART_TIMEOUT.toNanos()) {
                    throw e;
                }
            }
        }
        return current;
    }

    private JsonNode fetchDrains() {
        return node().find(NodeClient.path("drains", target))
                .map(this::filterByProxy)
                .filter(drains -> !drains.isEmpty())
                .orElseThrow(
                        () -> CommandFailure.failed("the drain of " + target + " was cancelled before it completed"));
    }
}
