// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.CheckingClient;
import io.weir.failover.Outcome;
import io.weir.failover.Rack;
import io.weir.failover.Rack.Place;
import io.weir.failover.RoutedCluster;
import io.weir.failover.RoutedCluster.Layout;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/** Starts clusters that announce their VIPs by BGP, and checks the connections through them. */
abstract class BgpFixture {

    static final String PREFIX = "weirbgp";
    static final int CONNECTIONS = 200;
    static final Duration OBSERVATION_TIME = Duration.ofMillis(500);

    /** Asks a node to enter standby, retrying until a peer is ready to take over. Returns the response. */
    static String enterStandby(RoutedCluster cluster, Place node) {
        AtomicReference<String> response = new AtomicReference<>();
        // A peer's BGP route can appear before the peer is ready, so waiting for the route is not enough.
        Await.until("a peer is ready", () -> {
            response.set(cluster.api(node, "POST", "standby"));
            return !response.get().contains("no other node can take the VIPs");
        });
        return response.get();
    }

    /** Lists the established connections of both servers. */
    static String serverSockets(RoutedCluster cluster) {
        return cluster.rack().in(Rack.BACKEND, "ss -Htn state established")
                + "\n"
                + cluster.rack().in(Rack.SECOND_BACKEND, "ss -Htn state established");
    }

    static RoutedCluster startCluster(Layout layout, int hosts, Place... initialNodes) throws Exception {
        RoutedCluster cluster = new RoutedCluster(PREFIX, hosts, layout);
        try {
            // Relax the BFD timers for the heavy four-node tests, or the router could declare busy nodes dead.
            if (hosts == 4) {
                cluster.slowDownBfd();
            }
            runInParallel(Stream.of(initialNodes)
                    .<Runnable>map(place -> () -> cluster.start(place))
                    .toArray(Runnable[]::new));
            cluster.awaitRoutes(initialNodes);
            return cluster;
        } catch (RuntimeException failed) {
            cluster.close();
            throw failed;
        }
    }

    static CheckingClient openConnections(RoutedCluster cluster, int connections, Place... nodes) {
        CheckingClient client = CheckingClient.start(cluster.rack());
        client.hold(connections);
        cluster.awaitSync(nodes);
        client.startMeasurement();
        return client;
    }

    static void runInParallel(Runnable... tasks) {
        Stream.of(tasks)
                .map(task -> CompletableFuture.runAsync(task, Thread.ofPlatform()::start))
                .toList()
                .forEach(CompletableFuture::join);
    }

    static Outcome assertAllSurvive(CheckingClient client, int connections) {
        Outcome outcome = client.measure(OBSERVATION_TIME, Await.DEFAULT_TIMEOUT);
        assertThat(outcome.failures()).isEmpty();
        assertThat(outcome.survivors()).isEqualTo(connections);
        client.startMeasurement();
        return outcome;
    }
}
