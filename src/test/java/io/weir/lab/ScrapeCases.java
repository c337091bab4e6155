package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.metrics.Exposition;
import io.weir.model.Endpoint;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests the Prometheus metrics of a node under traffic. One circuit breaker test is also here, to avoid an extra node
 * restart.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ScrapeCases {

    private static final int CONNECTIONS = 300;
    private static final int SCRAPES = 3;
    private static final String METRICS_SETTINGS = ":metrics {:enabled true}";

    private final ControlSite shared;
    private final ControlSite control;

    ScrapeCases(ControlSite shared) {
        this.shared = shared;
        this.control = shared.withNewService(2, "", METRICS_SETTINGS);
    }

    /**
     * Scrapes the metrics, and keeps only this test's targets. The targets of earlier tests are left out, because their
     * metrics disappear as soon as their last connections end.
     */
    private Exposition scrape() {
        Exposition all = Exposition.parse(control.site().balancer().run("curl -sSf http://127.0.0.1:9090/metrics"));
        String port = control.target(1).portText();
        List<Exposition.Sample> ownSamples = all.samples().stream()
                .filter(sample ->
                        sample.labels().getOrDefault("target_port", port).equals(port))
                .toList();
        return new Exposition(ownSamples, all.types(), all.helpTexts());
    }

    /** Opens connections until {@code SCRAPES} scrapes have completed. Returns the number of answers per server. */
    private SortedMap<String, Integer> generateTraffic(AtomicInteger scrapes) {
        SortedMap<String, Integer> totals = new TreeMap<>();
        do {
            ParallelClients.countByServer(CONNECTIONS, control::open)
                    .forEach((server, replies) -> totals.merge(server, replies, Integer::sum));
        } while (scrapes.get() < SCRAPES);
        return totals;
    }

    /** Scrapes the metrics until the traffic ends, and checks that no counter decreases. */
    private void assertCountersMonotonic(CompletableFuture<?> traffic, AtomicInteger scrapes) {
        try {
            Exposition before = scrape();
            while (!traffic.isDone()) {
                Exposition current = scrape();
                for (String counter : List.of("lb_new_connections_total", "lb_bytes_total", "lb_packets_total")) {
                    assertThat(current.sum(counter)).isGreaterThanOrEqualTo(before.sum(counter));
                }
                before = current;
                scrapes.incrementAndGet();
            }
        } finally {
            scrapes.addAndGet(SCRAPES); // makes the clients' loop end, even if an assertion has failed
        }
    }

    private double newConnections(Exposition metrics, int server) {
        return metrics.value("lb_new_connections_total", targetLabels("web", server));
    }

    private String[] targetLabels(String proxy, int server) {
        Endpoint target = control.target(server);
        return new String[] {"proxy_name", proxy, "target_ip", target.scopedAddress(), "target_port", target.portText()
        };
    }

    private String[] directionLabels(int server, String direction) {
        Endpoint target = control.target(server);
        return new String[] {
            "target_ip", target.scopedAddress(), "target_port", target.portText(), "direction", direction
        };
    }

    @Test
    @Order(1)
    void counters_match_the_client_traffic_both_under_load_and_after_a_restart() {
        AtomicInteger scrapes = new AtomicInteger();
        CompletableFuture<SortedMap<String, Integer>> traffic =
                CompletableFuture.supplyAsync(() -> generateTraffic(scrapes));
        assertCountersMonotonic(traffic, scrapes);
        SortedMap<String, Integer> replies = traffic.join();

        Exposition after = scrape();
        Measurements.report("%d scrapes while servers answered %s", scrapes.get() - SCRAPES, replies);
        for (int server = 1; server <= 2; server++) {
            assertThat(newConnections(after, server))
                    .isEqualTo((double) replies.getOrDefault(Site.serverName(server), 0));
            // Each client sends at least 4 packets: SYN, ACK, the request, and FIN or RST.
            assertThat(after.value("lb_packets_total", directionLabels(server, "forward")))
                    .isGreaterThanOrEqualTo(4 * newConnections(after, server));
            // Each client receives more than 40 bytes, the minimum size of the IP and TCP headers.
            assertThat(after.value("lb_bytes_total", directionLabels(server, "reverse")))
                    .isGreaterThan(40 * newConnections(after, server));
            assertThat(after.value("lb_backend_health", targetLabels("web", server)))
                    .isEqualTo(1);
        }
        assertThat(after.value(
                        "lb_xdp_mode",
                        "interface",
                        "front",
                        "mode",
                        control.weir().attachMode("front")))
                .isEqualTo(1);
        assertThat(after.value("lb_table_capacity", "table", "flows")).isEqualTo(200_000);

        shared.node().stop();
        shared.startNode(control.config(
                control.targets(50, 50), CircuitCases.breakerConfig(1000), METRICS_SETTINGS + " :recovery-step-sec 0"));
        Exposition restarted = scrape();
        assertThat(newConnections(restarted, 1)).isEqualTo(newConnections(after, 1));
        assertThat(newConnections(restarted, 2)).isEqualTo(newConnections(after, 2));
        assertThat(restarted.sum("lb_bytes_total")).isGreaterThanOrEqualTo(after.sum("lb_bytes_total"));
    }

    /** Relies on the test with {@code @Order(1)}, which has restarted the node with the circuit breaker enabled. */
    @Test
    @Order(2)
    void the_circuit_breaker_closes_when_the_server_recovers() {
        control.server(2).setResetsConnections(true);
        try {
            control.requestUntilWeightsAre(100, 0);
        } finally {
            control.server(2).setResetsConnections(false);
        }

        control.requestUntilWeightsAre(50, 50);

        assertThat(control.api().get("circuits").path(1).path("state").asText()).isEqualTo("closed");
        assertThat(control.request(100)).containsKeys("web1", "web2").doesNotContainKey(ControlSite.NO_RESPONSE);
    }
}
