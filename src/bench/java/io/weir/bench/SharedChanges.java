// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.node.host.StateDirectory;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Measures the time until a cluster-wide configuration change is active on all three nodes. */
final class SharedChanges {

    private static final int NODES = 3;
    private static final int WARM_UP_CHANGES = 10;
    private static final int CHANGES_PER_ROUND = 20;

    private SharedChanges() {}

    /**
     * Runs the measurement, and must be called in the load balancer's network namespace. The other two nodes are
     * started in the client's and the backend's namespaces.
     */
    static Row measure(Router router, Effort effort) throws IOException {
        String proxies = IntStream.range(0, 10)
                .mapToObj(i -> "{:name \"p%d\" :listen {:port %d} :default-target [\"10.0.0.1:80\" \"10.0.0.2:80\"]}"
                        .formatted(i, 1000 + i))
                .collect(Collectors.joining("\n", "[", "]"));
        Path keyring = Files.writeString(
                Files.createTempFile(Leftovers.ownName(Bench.NAME) + "-", ".keyring"), "0123456789abcdef".repeat(4));
        List<WeirProcess> nodes = new ArrayList<>();
        try (AdminApiConnection calls = new AdminApiConnection()) {
            for (String role : List.of(Router.BALANCER, Router.CLIENT, Router.BACKEND)) {
                router.shell(role, "ip link set lo up");
                nodes.add(new WeirProcess(router.path(role), role, proxies, """
                        :xdp-mode :tc :max-connections 10000 :revisions true :admin-api {:enabled true}
                        :cluster {:enabled true :node-id "%s" :bind-address :auto :keyring-file "%s"
                                  :seeds ["172.16.1.1:7946" "172.16.1.2:7946" "172.16.2.2:7946"]}""".formatted(role, keyring)));
            }
            nodes.forEach(WeirProcess::awaitReady);
            double[] millis = new double[WARM_UP_CHANGES + CHANGES_PER_ROUND * effort.rounds()];
            for (int i = 0; i < millis.length; i++) {
                long start = System.nanoTime();
                String response = calls.execute(new AdminApiConnection.Call(
                        "PUT", "proxies/p0/targets/10.0.0.1:80?weight=" + (i % 50 + 1), ""));
                millis[i] = (System.nanoTime() - start) / 1e6;
                if (!response.contains("active on " + NODES + " nodes")) {
                    throw new IOException("a change is not on all nodes: " + response);
                }
            }
            Samples samples = new Samples(Arrays.copyOfRange(millis, WARM_UP_CHANGES, millis.length));
            return Row.of("a revision of 10 proxies on three nodes, until answered", "ms", Map.of("weir", samples))
                    .withGoal(MemoryLatency.measure().millisAtMost("p99", samples.quantile(0.99), 620_000));
        } finally {
            nodes.forEach(WeirProcess::close);
            Files.delete(keyring);
            for (WeirProcess node : nodes) {
                for (String name : List.of("revisions", "state")) {
                    Run.command(
                            "rm", "-rf", StateDirectory.file(name, node.pins()).toString());
                }
            }
        }
    }
}
