// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.failover.CheckingClient;
import io.weir.failover.Outcome;
import io.weir.failover.Rack.Place;
import io.weir.failover.RoutedCluster;
import io.weir.failover.RoutedCluster.Layout;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/** Measures a BGP/ECMP cluster: the CPU cost of several active nodes, and the effect on clients when one leaves. */
final class Bgp implements Part {

    private static final int CONNECTIONS = 10_000;
    private static final int RATE = 2_000;
    private static final int ROUNDS = 5;

    private static final Duration OBSERVATION_TIME = Duration.ofSeconds(2);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Timer BFD_DETECTION = new Timer("BFD detection time", 400);

    @Override
    public String name() {
        return "bgp";
    }

    @Override
    public String description() {
        return "Four nodes in direct server return, and then in full NAT, behind a router with BIRD and BFD, under 10,000 connections. A pause is the longest"
                + " wait of a busy connection for a reply; the table shows its p99.";
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("bird");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws IOException {
        directReturn(rows);
        fullNat(rows);
    }

    /**
     * Measures a cluster in full NAT mode. Each node has its own NAT source address, and all nodes announce the network
     * that contains these addresses.
     */
    private static void fullNat(Consumer<Row> rows) throws IOException {
        Place[] places = Place.values();
        try (RoutedCluster cluster = new RoutedCluster("weirbenchbgp", places.length, Layout.ROUTED_SOURCES);
                CheckingClient client = CheckingClient.start(cluster.rack())) {
            Arrays.stream(places).forEach(cluster::start);
            cluster.awaitRoutes(places);
            client.hold(CONNECTIONS);
            cluster.awaitSync(places);
            String load = ", %,d connections".formatted(CONNECTIONS);
            rows.accept(measurePause("full NAT: nothing happens" + load, client, () -> {}));
            rows.accept(
                    measurePause("full NAT: weir standby" + load, client, () -> cluster.weir(Place.ONE, "standby")));
            cluster.weir(Place.ONE, "standby", "--off");
            cluster.awaitRoutes(places);
            cluster.awaitSync(places);
            Row nodeFailure = measurePause(
                    "full NAT: a node dies" + load, client, () -> cluster.rack().disconnect(Place.TWO));
            rows.accept(withPauseGoal(nodeFailure));
        }
    }

    private static void directReturn(Consumer<Row> rows) throws IOException {
        Place[] places = Place.values();
        try (RoutedCluster cluster = new RoutedCluster("weirbenchbgp", places.length, Layout.DIRECT_RETURN);
                CheckingClient client = CheckingClient.start(cluster.rack())) {
            for (int nodes = 2; nodes <= places.length; nodes += 2) {
                cluster.start(places[nodes - 2]);
                cluster.start(places[nodes - 1]);
                cluster.awaitRoutes(Arrays.copyOf(places, nodes));
                rows.accept(measureReplication(cluster, client, nodes));
            }
            client.hold(CONNECTIONS);
            cluster.awaitSync(places);
            String load = ", %,d connections".formatted(CONNECTIONS);
            Row baseline = measurePause("nothing happens" + load, client, () -> {});
            rows.accept(baseline);
            Row standby = measurePause("weir standby" + load, client, () -> cluster.weir(Place.ONE, "standby"));
            rows.accept(standby.withGoal(
                    Goal.atMost("standby / nothing happens", standby.median("weir") / baseline.median("weir"), 1.3)));
            cluster.weir(Place.ONE, "standby", "--off");
            cluster.awaitRoutes(places);
            cluster.awaitSync(places);
            Row nodeFailure = measurePause(
                    "a node dies" + load, client, () -> cluster.rack().disconnect(Place.TWO));
            rows.accept(withPauseGoal(nodeFailure));
        }
    }

    /**
     * Measures the CPU time that all Weir processes together spend per new connection. Their idle CPU usage is
     * subtracted.
     */
    private static Row measureReplication(RoutedCluster cluster, CheckingClient client, int nodes) {
        Burst.of(cluster, client, RATE); // warms up the JIT compiler
        double[] micros = new double[ROUNDS];
        for (int round = 0; round < ROUNDS; round++) {
            Burst idle = Burst.of(cluster, client, 0);
            Burst busy = Burst.of(cluster, client, RATE);
            micros[round] = (busy.cpuUsage() - idle.cpuUsage()) * busy.nanos() / 1e3 / busy.connections();
        }
        return Row.of("%d nodes, %,d new connections/s".formatted(nodes, RATE), "µs a connection", "weir", micros);
    }

    /** @param cpuUsage the CPU usage of all Weir processes during the burst, where 1.0 is one fully busy CPU */
    private record Burst(long nanos, long connections, double cpuUsage) {

        static Burst of(RoutedCluster cluster, CheckingClient client, int rate) {
            Duration before = cluster.cpuTime();
            long start = System.nanoTime();
            client.startMeasurement();
            client.openPerSecond(rate);
            long connections = client.measure(OBSERVATION_TIME, TIMEOUT).fresh().attempts();
            client.openPerSecond(0);
            long nanos = System.nanoTime() - start;
            return new Burst(nanos, connections, cluster.cpuTime().minus(before).toNanos() / (double) nanos);
        }
    }

    private static Row withPauseGoal(Row nodeFailure) {
        return nodeFailure.withGoal(BFD_DETECTION.atMost("pause", nodeFailure.median("weir"), 1.75));
    }

    private static Row measurePause(String name, CheckingClient client, Runnable event) {
        client.startMeasurement();
        event.run();
        Outcome outcome = client.measure(OBSERVATION_TIME, TIMEOUT);
        Outcome.GroupResult busy = outcome.of(Outcome.Group.BUSY);
        return Row.of(name, "ms of pause", "weir", busy.stallQuantile(0.99))
                .withNote("%,d of %,d survive; the longest: %.0f ms; the client's own: %.0f ms"
                        .formatted(outcome.survivors(), outcome.total(), busy.stallQuantile(1), outcome.pauseMillis()))
                .withGoal(Goal.atMost("lost connections", outcome.total() - outcome.survivors(), 0));
    }
}
