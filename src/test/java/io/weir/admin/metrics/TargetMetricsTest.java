// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import java.util.Arrays;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the metrics that are reported per target. */
class TargetMetricsTest extends MetricsFixture {

    private static final Endpoint TARGET_3 = Endpoint.of("10.0.0.3", 8080);

    @Test
    void packets_bytes_and_connections_are_reported_for_each_target() {
        Exposition page = scrape();
        assertThat(page.value("lb_connections_active", "target_ip", "10.0.0.1", "target_port", "8080"))
                .isEqualTo(3);
        assertThat(page.value("lb_packets_total", TARGET_1_FORWARD_LABELS)).isEqualTo(10);
        assertThat(page.value("lb_bytes_total", TARGET_1_FORWARD_LABELS)).isEqualTo(1000);
        assertThat(page.value("lb_bytes_total", "target_ip", "10.0.0.1", "target_port", "8080", "direction", "reverse"))
                .isEqualTo(500);
        assertThat(value(page, "lb_new_connections_total", proxyTarget("web", TARGET_1)))
                .isEqualTo(8);
        assertThat(value(page, "lb_new_connections_total", proxyTarget("guarded", TARGET_1)))
                .isEqualTo(4);
        assertThat(value(page, "lb_new_connections_total", proxyTarget("web", TARGET_2)))
                .isZero();
    }

    @Test
    void open_connections_are_reported_per_proxy_and_target() {
        Exposition page = scrape();
        assertThat(value(page, "lb_backend_connections", proxyTarget("web", TARGET_1)))
                .isEqualTo(2);
        assertThat(value(page, "lb_backend_connections", proxyTarget("guarded", TARGET_1)))
                .isEqualTo(1);
        assertThat(value(page, "lb_backend_connections", proxyTarget("web", TARGET_2)))
                .isZero();
    }

    @Test
    void the_traffic_of_a_shared_target_is_reported_per_proxy() {
        assertThat(traffic("lb_backend_packets_total", "web", "forward")).isEqualTo(6);
        assertThat(traffic("lb_backend_packets_total", "guarded", "reverse")).isEqualTo(2);
        assertThat(traffic("lb_backend_bytes_total", "web", "reverse")).isEqualTo(300);
        assertThat(traffic("lb_backend_bytes_total", "guarded", "forward")).isEqualTo(400);
    }

    private double traffic(String name, String proxy, String direction) {
        return scrape().value(
                        name,
                        "proxy_name",
                        proxy,
                        "target_ip",
                        "10.0.0.1",
                        "target_port",
                        "8080",
                        "direction",
                        direction);
    }

    private static double value(Exposition page, String name, ProxyTarget target) {
        return page.value(
                name,
                "proxy_name",
                target.proxy(),
                "target_ip",
                target.endpoint().scopedAddress(),
                "target_port",
                Integer.toString(target.endpoint().port()));
    }

    @Test
    void the_health_metric_prefers_a_manual_override_to_the_check_result() {
        assertThat(value(scrape(), "lb_backend_health", proxyTarget("web", TARGET_1)))
                .isZero();
        assertThat(value(scrape(), "lb_backend_health", proxyTarget("web", TARGET_2)))
                .isEqualTo(1);

        snapshot = new Snapshots()
                .proxy(1, "web", 1, TARGET_1, TARGET_2)
                .conditions(
                        Map.of(proxyTarget("web", TARGET_1), Status.UNHEALTHY),
                        Map.of(proxyTarget("web", TARGET_1), true, proxyTarget("web", TARGET_2), false))
                .build();
        assertThat(value(scrape(), "lb_backend_health", proxyTarget("web", TARGET_1)))
                .isEqualTo(1);
        assertThat(value(scrape(), "lb_backend_health", proxyTarget("web", TARGET_2)))
                .isZero();
    }

    @Test
    void circuit_metrics_exist_only_for_targets_with_a_circuit_breaker() {
        assertThat(value(scrape(), "lb_circuit_breaker_state", proxyTarget("guarded", TARGET_1)))
                .isEqualTo(2);
        assertThat(value(scrape(), "lb_circuit_breaker_error_rate", proxyTarget("guarded", TARGET_1)))
                .isZero();
        assertThat(scrape().samples())
                .filteredOn(sample -> sample.name().equals("lb_circuit_breaker_state"))
                .extracting(sample -> sample.labels().get("target_ip"))
                .doesNotContain("fe80::2%eth0");
    }

    @Test
    void health_check_durations_are_counted_in_the_matching_histogram_bucket() {
        String name = "lb_health_check_latency_seconds";
        assertHistogram(
                name, new String[] {"proxy_name", "web", "target_id", "10.0.0.1:8080"}, "0.005", "0.01", 20.007);

        snapshot = new Snapshots().proxy(1, "web", 2, TARGET_2).build();
        assertThat(scrape().types()).doesNotContainKey(name);
    }

    @Test
    void handshake_latencies_are_counted_in_the_matching_bucket() {
        assertHistogram(
                "lb_backend_latency_seconds",
                new String[] {"target_ip", "10.0.0.1", "target_port", "8080"},
                "0.0025",
                "0.005",
                2.003);
    }

    /**
     * Asserts that a histogram has two samples: one in the bucket {@code (lowerBound, upperBound]}, and one in a higher bucket.
     */
    private void assertHistogram(String name, String[] labels, String lowerBound, String upperBound, double sum) {
        Exposition page = scrape();
        Map.of(lowerBound, 0, upperBound, 1, "+Inf", 2)
                .forEach((bound, count) -> assertThat(page.value(
                                name + "_bucket",
                                Stream.concat(Stream.of("le", bound), Arrays.stream(labels))
                                        .toArray(String[]::new)))
                        .isEqualTo(count.doubleValue()));
        assertThat(page.value(name + "_count", labels)).isEqualTo(2);
        assertThat(page.value(name + "_sum", labels)).isEqualTo(sum);
    }

    @Test
    void a_counter_does_not_decrease_when_its_target_gets_a_new_index_in_the_bpf_maps() {
        scrape();
        counts.put(1, 0, 2);
        counts.putConnections(1, 1, 1, 0);
        assertThat(scrape().value("lb_packets_total", TARGET_1_FORWARD_LABELS)).isEqualTo(12);
        assertThat(value(scrape(), "lb_new_connections_total", proxyTarget("web", TARGET_1)))
                .isEqualTo(9);

        snapshot = new Snapshots().proxy(1, "web", 1, TARGET_3).build();
        counts.put(1, 0, 5);
        assertThat(scrape().value(
                                "lb_packets_total",
                                "target_ip",
                                "10.0.0.3",
                                "target_port",
                                "8080",
                                "direction",
                                "forward"))
                .isEqualTo(5);

        snapshot = new Snapshots().proxy(1, "web", 1, TARGET_3, TARGET_1).build();
        counts.put(2, 0, 1);
        assertThat(scrape().value("lb_packets_total", TARGET_1_FORWARD_LABELS)).isEqualTo(13);
    }

    @Test
    void a_removed_target_is_reported_while_it_has_connections() {
        snapshot = new Snapshots()
                .proxy(1, "web", 2, TARGET_2)
                .removedTarget(1, TARGET_1)
                .build();
        assertThat(scrape().value("lb_packets_total", TARGET_1_FORWARD_LABELS)).isEqualTo(10);
        assertThat(value(scrape(), "lb_new_connections_total", proxyTarget("web", TARGET_1)))
                .isEqualTo(8);
    }

    @Test
    void only_ipv4_nat_addresses_count_towards_the_source_port_limit_of_an_ipv4_target() {
        snapshot = new Snapshots()
                .proxy(1, "web", 1, TARGET_1)
                .fullNat("10.0.0.81", "10.0.0.82", "fd00::81")
                .build();
        assertThat(scrape().value(
                                "lb_source_ports_limit",
                                "proxy_name",
                                "web",
                                "target_ip",
                                TARGET_1.address().toString(),
                                "target_port",
                                String.valueOf(TARGET_1.port())))
                .isEqualTo(2000);
    }
}
