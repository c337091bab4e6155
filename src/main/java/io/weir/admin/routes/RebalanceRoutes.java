// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import io.weir.admin.Rebalances;
import io.weir.admin.Rebalances.RebalanceStatus;
import io.weir.admin.Rebalances.RebalanceView;
import io.weir.admin.Rebalances.RunningRebalance;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * HTTP routes that plan and run a rebalance, which moves connections from overloaded to underloaded targets.
 *
 * <p>While a rebalance runs, new connections go to the underloaded targets. It runs on the HTTP request's thread, and
 * stops early if the HTTP client disconnects or hangs for 30 s.
 */
record RebalanceRoutes(ManagedNode node, EventStreams events) {

    private static final String PATH = "proxies/{name}/rebalance";
    private static final long PAUSE_MS = 200;
    private static final int MAX_RESETS = 999_999_999;

    List<Route> routes() {
        Rebalances rebalances = node.rebalances();
        String rate = "resets per second, 1 to " + Rebalances.MAX_RATE + "; default " + Rebalances.DEFAULT_RATE;
        return List.of(
                Route.get(PATH, "Show which connections a rebalance would reset")
                        .returns(RebalanceView.class, request -> rebalances.plan(request.path("name"))),
                Route.post(PATH, "Reset surplus connections, with progress as server-sent events; disconnect to stop")
                        .query("rate", rate, int.class)
                        .query("max-resets", "the maximum number of resets; default: the whole surplus", int.class)
                        .streams(RebalanceView.class, this::rebalance));
    }

    private Route.Stream rebalance(Request request) {
        String proxy = node.proxy(request.path("name")).proxy().name();
        int rate = request.intQuery("rate", 1, Rebalances.MAX_RATE).orElse(Rebalances.DEFAULT_RATE);
        int maxResets = request.intQuery("max-resets", 0, MAX_RESETS).orElse(MAX_RESETS);
        return response -> {
            RunningRebalance rebalance = node.rebalances().start(proxy, rate, maxResets);
            try {
                runSteps(rebalance, EventStreams.begin(response));
            } catch (IOException disconnected) {
                rebalance.stop("the caller has disconnected");
            } finally {
                rebalance.stop("the request was aborted");
            }
        };
    }

    private void runSteps(RunningRebalance rebalance, OutputStream out) throws IOException, InterruptedException {
        BooleanSupplier isAuthorized = events.whileAuthorized();
        while (true) {
            // Send an extra keepalive to detect a disconnected client sooner. The first write to a closed TCP
            // connection succeeds, and only the second one fails.
            EventStreams.send(out, ": alive\n\n");
            long startMs = System.nanoTime() / 1_000_000;
            RebalanceView view = isAuthorized.getAsBoolean()
                    ? rebalance.step(startMs)
                    : rebalance.stop("the admin API has new keys or was closed");
            EventStreams.send(out, EventStreams.event("rebalance", view));
            if (view.status() != RebalanceStatus.RUNNING) {
                return;
            }
            // Each step scans the flow table. Pause at least as long as the step took, to use at most half of one CPU.
            Thread.sleep(Math.max(PAUSE_MS, System.nanoTime() / 1_000_000 - startMs));
        }
    }
}
