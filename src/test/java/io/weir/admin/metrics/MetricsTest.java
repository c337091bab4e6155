package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.metrics.Metrics.Format;
import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.engine.Snapshot;
import io.weir.model.BgpStatus;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.VipRole;
import io.weir.stats.CannedLatencies;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import io.weir.stats.HelloOutcome;
import io.weir.testing.CannedCluster;
import io.weir.testing.FakeCounts;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the metrics page, using engine snapshots and counters that each test constructs. */
class MetricsTest {

    private static final Endpoint ONE = Endpoint.of("10.0.0.1", 8080);
    private static final Endpoint TWO = Endpoint.of("fe80::2%eth0", 8080);
    private static final Endpoint THREE = Endpoint.of("10.0.0.3", 8080);
    private static final String[] ONE_FORWARD = {"target_ip", "10.0.0.1", "target_port", "8080", "direction", "forward"
    };

    private static final DataPathCounts.Failures DENIED =
            new DataPathCounts.Failures(new DataPathCounts.Place(1, 0), Failure.DENIED, 4);

    private final FakeCounts counted = new FakeCounts();
    private final CheckLatencies checks = new CheckLatencies();
    private Snapshot snapshot = new Snapshots()
            .proxy(1, "web", 1, ONE, TWO)
            .sniRoute("api.example.com")
            .proxy(2, "guarded", 1, ONE)
            .proxyByName(3, "named", Snapshots.HOSTILE)
            .circuits(
                    Map.of(of("guarded", ONE), new Circuit.Open(0, true, 0, "opened"), of("web", ONE), Circuit.CLOSED))
            .conditions(Map.of(of("web", ONE), Status.UNHEALTHY, of("web", TWO), Status.UNKNOWN), Map.of())
            .done();
    private final ReloadCounts reloads = new ReloadCounts(1_000.5);
    private ClusterStatus cluster = Cluster.NONE.status();
    private final Metrics metrics = new Metrics(
            () -> snapshot,
            counted,
            checks,
            CannedLatencies.of(ONE, Duration.ofMillis(3), Duration.ofSeconds(2)),
            _ -> Optional.of(false),
            reloads,
            () -> Map.of("clients", new VipRole.Backup(0)),
            () -> Map.of("wrong_key", 3L, "foreign_address", 0L),
            () -> List.of(new Outage.Ongoing(new Outage(Outage.Kind.PEER_DEAD, "lb-2", "dead"), Duration.ZERO)),
            () -> cluster,
            "1.2.3-\"x\\y\"");

    @BeforeEach
    void count() {
        metrics.addBgp(() -> new BgpStatus(
                List.of(new BgpStatus.Vip(IpAddress.parse("192.0.2.10"), Optional.empty())),
                List.of(new BgpStatus.Session("router1", "192.0.2.1", "established", List.of("192.0.2.10"), "")),
                Optional.empty()));
        counted.put(1, 3, 10);
        counted.put(2, 0, 0);
        counted.connect(1, 1, 8, 2);
        counted.connect(2, 1, 4, 1);
        counted.put(1, 1, 2, 6);
        counted.put(2, 1, 1, 4);
        checks.add(of("web", ONE), Duration.ofMillis(7));
        checks.add(of("web", ONE), Duration.ofSeconds(20));
    }

    private Exposition read() {
        return Exposition.parse(metrics.text(Format.PROMETHEUS));
    }

    private static ProxyTarget of(String proxy, Endpoint endpoint) {
        return new ProxyTarget(proxy, endpoint);
    }

    @Test
    void every_metric_has_the_expected_name_type_and_labels() {
        counted.failures.add(DENIED);
        Exposition text = read();
        assertThat(text.types())
                .containsExactlyInAnyOrderEntriesOf(Map.ofEntries(
                        Map.entry("lb_up", "gauge"),
                        Map.entry("lb_info", "gauge"),
                        Map.entry("lb_xdp_mode", "gauge"),
                        Map.entry("lb_vip_role", "gauge"),
                        Map.entry("lb_vip_announced", "gauge"),
                        Map.entry("lb_bgp_session_up", "gauge"),
                        Map.entry("lb_bgp_exported_routes", "gauge"),
                        Map.entry("lb_outages", "gauge"),
                        Map.entry("lb_heap_used_bytes", "gauge"),
                        Map.entry("lb_heap_committed_bytes", "gauge"),
                        Map.entry("lb_heap_limit_bytes", "gauge"),
                        Map.entry("lb_config_reloads_total", "counter"),
                        Map.entry("lb_config_last_reload_successful", "gauge"),
                        Map.entry("lb_config_last_reload_success_timestamp_seconds", "gauge"),
                        Map.entry("lb_algorithm", "gauge"),
                        Map.entry("lb_dns_resolution_status", "gauge"),
                        Map.entry("lb_connections_active", "gauge"),
                        Map.entry("lb_bytes_total", "counter"),
                        Map.entry("lb_packets_total", "counter"),
                        Map.entry("lb_backend_bytes_total", "counter"),
                        Map.entry("lb_backend_packets_total", "counter"),
                        Map.entry("lb_backend_connections", "gauge"),
                        Map.entry("lb_new_connections_total", "counter"),
                        Map.entry("lb_failed_connections_total", "counter"),
                        Map.entry("lb_failed_connections_omitted_total", "counter"),
                        Map.entry("lb_backend_health", "gauge"),
                        Map.entry("lb_health_check_latency_seconds", "histogram"),
                        Map.entry("lb_backend_latency_seconds", "histogram"),
                        Map.entry("lb_circuit_breaker_state", "gauge"),
                        Map.entry("lb_circuit_breaker_error_rate", "gauge"),
                        Map.entry("lb_verdicts_total", "counter"),
                        Map.entry("lb_tls_hellos_total", "counter"),
                        Map.entry("lb_table_entries", "gauge"),
                        Map.entry("lb_table_capacity", "gauge"),
                        Map.entry("lb_events_lost_total", "counter"),
                        Map.entry("lb_admin_refused_total", "counter"),
                        Map.entry("lb_cluster_up", "gauge")));
        assertThat(text.value("lb_up")).isEqualTo(1);
        assertThat(text.value(
                        "lb_failed_connections_total",
                        "proxy_name",
                        "web",
                        "target_ip",
                        "",
                        "target_port",
                        "",
                        "failure",
                        "denied"))
                .isEqualTo(4);
        assertThat(text.value("lb_algorithm", "algorithm", "weighted-random")).isEqualTo(1);
        assertThat(text.value("lb_algorithm", "algorithm", "least-connections")).isZero();
        assertThat(text.value("lb_xdp_mode", "interface", "eth0", "mode", "tc")).isEqualTo(1);
        assertThat(text.value("lb_xdp_mode", "interface", "eth0", "mode", "native"))
                .isZero();
        assertThat(text.value("lb_outages", "kind", "peer_dead")).isEqualTo(1);
        assertThat(text.value("lb_outages", "kind", "vip_missing")).isEqualTo(0);
        assertThat(text.value("lb_vip_role", "instance", "clients", "role", "backup"))
                .isEqualTo(1);
        assertThat(text.value("lb_vip_role", "instance", "clients", "role", "master"))
                .isZero();
        assertThat(text.value("lb_verdicts_total", "verdict", "dropped", "reason", "no_target"))
                .isEqualTo(7);
        assertThat(text.value("lb_verdicts_total", "verdict", "passed", "reason", "not_ip"))
                .isZero();
        assertThat(text.value("lb_table_entries", "table", "flows")).isEqualTo(4);
        assertThat(text.value("lb_table_capacity", "table", "flows")).isEqualTo(200);
        assertThat(text.value("lb_events_lost_total")).isEqualTo(3);
    }

    @Test
    void reload_metrics_report_a_count_per_result_and_the_time_of_the_last_success() {
        assertThat(read().value("lb_config_last_reload_successful")).isEqualTo(1);
        assertThat(read().value("lb_config_last_reload_success_timestamp_seconds"))
                .isEqualTo(1_000.5);

        reloads.succeeded(ReloadCounts.Result.APPLIED, 2_000);
        reloads.failed(ReloadCounts.Result.REFUSED, List.of("a typo"));

        assertThat(read().value("lb_config_reloads_total", "result", "applied")).isEqualTo(1);
        assertThat(read().value("lb_config_reloads_total", "result", "refused")).isEqualTo(1);
        assertThat(read().value("lb_config_reloads_total", "result", "failed")).isZero();
        assertThat(read().value("lb_config_last_reload_successful")).isZero();
        assertThat(read().value("lb_config_last_reload_success_timestamp_seconds"))
                .isEqualTo(2_000);
    }

    /** New connections are also broken down by proxy. */
    @Test
    void packets_bytes_and_connections_are_reported_for_each_target() {
        Exposition text = read();
        assertThat(text.value("lb_connections_active", "target_ip", "10.0.0.1", "target_port", "8080"))
                .isEqualTo(3);
        assertThat(text.value("lb_packets_total", ONE_FORWARD)).isEqualTo(10);
        assertThat(text.value("lb_bytes_total", ONE_FORWARD)).isEqualTo(1000);
        assertThat(text.value("lb_bytes_total", "target_ip", "10.0.0.1", "target_port", "8080", "direction", "reverse"))
                .isEqualTo(500);
        assertThat(value(text, "lb_new_connections_total", of("web", ONE))).isEqualTo(8);
        assertThat(value(text, "lb_new_connections_total", of("guarded", ONE))).isEqualTo(4);
        assertThat(value(text, "lb_new_connections_total", of("web", TWO))).isZero();
    }

    @Test
    void refused_admin_requests_are_reported_by_reason() {
        assertThat(read().value("lb_admin_refused_total", "reason", "wrong_key"))
                .isEqualTo(3);
        assertThat(read().value("lb_admin_refused_total", "reason", "foreign_address"))
                .isZero();
    }

    @Test
    void open_connections_are_reported_per_proxy_and_target() {
        Exposition text = read();
        assertThat(value(text, "lb_backend_connections", of("web", ONE))).isEqualTo(2);
        assertThat(value(text, "lb_backend_connections", of("guarded", ONE))).isEqualTo(1);
        assertThat(value(text, "lb_backend_connections", of("web", TWO))).isZero();
    }

    @Test
    void the_traffic_of_a_target_that_two_proxies_share_is_reported_separately_for_each_proxy() {
        assertThat(traffic("lb_backend_packets_total", "web", "forward")).isEqualTo(6);
        assertThat(traffic("lb_backend_packets_total", "guarded", "reverse")).isEqualTo(2);
        assertThat(traffic("lb_backend_bytes_total", "web", "reverse")).isEqualTo(300);
        assertThat(traffic("lb_backend_bytes_total", "guarded", "forward")).isEqualTo(400);
    }

    private double traffic(String name, String proxy, String direction) {
        return read().value(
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

    private static double value(Exposition text, String name, ProxyTarget target) {
        return text.value(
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
        assertThat(value(read(), "lb_backend_health", of("web", ONE))).isZero();
        assertThat(value(read(), "lb_backend_health", of("web", TWO))).isEqualTo(1);

        snapshot = new Snapshots()
                .proxy(1, "web", 1, ONE, TWO)
                .conditions(
                        Map.of(of("web", ONE), Status.UNHEALTHY), Map.of(of("web", ONE), true, of("web", TWO), false))
                .done();
        assertThat(value(read(), "lb_backend_health", of("web", ONE))).isEqualTo(1);
        assertThat(value(read(), "lb_backend_health", of("web", TWO))).isZero();
    }

    @Test
    void circuit_metrics_exist_only_for_targets_with_a_circuit_breaker() {
        assertThat(value(read(), "lb_circuit_breaker_state", of("guarded", ONE)))
                .isEqualTo(2);
        assertThat(value(read(), "lb_circuit_breaker_error_rate", of("guarded", ONE)))
                .isZero();
        assertThat(read().samples())
                .filteredOn(sample -> sample.name().equals("lb_circuit_breaker_state"))
                .extracting(sample -> sample.labels().get("target_ip"))
                .doesNotContain("fe80::2%eth0");
    }

    @Test
    void health_check_durations_are_counted_in_the_matching_histogram_bucket() {
        String name = "lb_health_check_latency_seconds";
        assertHistogram(
                name, new String[] {"proxy_name", "web", "target_id", "10.0.0.1:8080"}, "0.005", "0.01", 20.007);

        snapshot = new Snapshots().proxy(1, "web", 2, TWO).done();
        assertThat(read().types()).doesNotContainKey(name);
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
     * Asserts that a histogram has two samples: one in the range ({@code above}, {@code atMost}], and one that falls
     * only into the +Inf bucket.
     */
    private void assertHistogram(String name, String[] labels, String above, String atMost, double sum) {
        Exposition text = read();
        Map.of(above, 0, atMost, 1, "+Inf", 2)
                .forEach((bound, values) -> assertThat(text.value(
                                name + "_bucket",
                                Stream.concat(Stream.of("le", bound), Arrays.stream(labels))
                                        .toArray(String[]::new)))
                        .isEqualTo(values.doubleValue()));
        assertThat(text.value(name + "_count", labels)).isEqualTo(2);
        assertThat(text.value(name + "_sum", labels)).isEqualTo(sum);
    }

    @Test
    void label_values_with_quotes_backslashes_and_newlines_survive_a_round_trip() {
        Exposition text = read();
        assertThat(text.value("lb_info", "version", "1.2.3-\"x\\y\"")).isEqualTo(1);
        assertThat(text.value("lb_xdp_mode", "interface", Snapshots.HOSTILE, "mode", "native"))
                .isZero();
        assertThat(text.value("lb_dns_resolution_status", "proxy_name", "named", "hostname", Snapshots.HOSTILE))
                .isZero();
    }

    @Test
    void a_counter_does_not_decrease_when_its_target_gets_a_new_index_in_the_bpf_maps() {
        read();
        counted.put(1, 0, 2);
        counted.connect(1, 1, 1, 0);
        assertThat(read().value("lb_packets_total", ONE_FORWARD)).isEqualTo(12);
        assertThat(value(read(), "lb_new_connections_total", of("web", ONE))).isEqualTo(9);

        snapshot = new Snapshots().proxy(1, "web", 1, THREE).done();
        counted.put(1, 0, 5);
        assertThat(read().value(
                                "lb_packets_total",
                                "target_ip",
                                "10.0.0.3",
                                "target_port",
                                "8080",
                                "direction",
                                "forward"))
                .isEqualTo(5);

        snapshot = new Snapshots().proxy(1, "web", 1, THREE, ONE).done();
        counted.put(2, 0, 1);
        assertThat(read().value("lb_packets_total", ONE_FORWARD)).isEqualTo(13);
    }

    @Test
    void a_removed_target_is_reported_while_it_has_connections() {
        snapshot = new Snapshots().proxy(1, "web", 2, TWO).left(1, ONE).done();
        assertThat(read().value("lb_packets_total", ONE_FORWARD)).isEqualTo(10);
        assertThat(value(read(), "lb_new_connections_total", of("web", ONE))).isEqualTo(8);
    }

    @Test
    void the_metrics_page_in_OpenMetrics_format_ends_with_an_EOF_line() {
        String text = metrics.text(Format.OPEN_METRICS);
        assertThat(text).endsWith("# EOF\n");
        Exposition read = Exposition.parse(text);
        assertThat(read.types()).containsEntry("lb_packets", "counter");
        assertThat(read.value("lb_packets_total", ONE_FORWARD)).isEqualTo(10);
    }

    @Test
    void lb_cluster_up_is_zero_if_no_cluster_is_configured() {
        assertThat(read().value("lb_cluster_up")).isZero();
    }

    @Test
    void cluster_metrics_report_nodes_replication_and_refusals() {
        cluster = CannedCluster.of(ClusterNode.State.DEAD);
        Exposition text = read();
        assertThat(text.value("lb_cluster_up")).isEqualTo(1);
        assertThat(text.value("lb_cluster_nodes_total", "state", "alive")).isEqualTo(2);
        assertThat(text.value("lb_cluster_nodes_total", "state", "suspected")).isZero();
        assertThat(text.value("lb_cluster_nodes_total", "state", "dead")).isEqualTo(1);
        assertThat(text.value("lb_cluster_conntrack_sync")).isEqualTo(40);
        assertThat(text.value("lb_cluster_in_sync")).isEqualTo(1);
        assertThat(text.value("lb_sync_lag_seconds", "percentile", "50")).isEqualTo(0.002);
        assertThat(text.value("lb_sync_lag_seconds", "percentile", "99")).isEqualTo(0.007);
        assertThat(text.value("lb_unprotected_connections")).isEqualTo(3);
        assertThat(text.value("lb_promoted_connections_total")).isEqualTo(5);
        assertThat(text.value("lb_cluster_refused_total", "reason", "wrong_key"))
                .isEqualTo(2);
        assertThat(text.value("lb_cluster_refused_total", "reason", "replayed")).isZero();
        assertThat(text.value("lb_cluster_gossip_lost_total")).isEqualTo(10);
        Map.of("facts malformed", 7, "facts other_version", 8, "flows malformed", 11, "flows other_version", 12)
                .forEach((about, frames) -> {
                    String[] labels = about.split(" ");
                    assertThat(text.value("lb_cluster_dropped_frames_total", "about", labels[0], "reason", labels[1]))
                            .isEqualTo(frames.doubleValue());
                });
        assertThat(text.types()).containsEntry("lb_cluster_nodes_total", "untyped");
        assertThat(Exposition.parse(metrics.text(Format.OPEN_METRICS)).types())
                .containsEntry("lb_cluster_nodes_total", "unknown");
    }

    @Test
    void the_manual_lists_exactly_the_published_metrics() throws IOException {
        counted.failures.add(DENIED);
        cluster = CannedCluster.of(ClusterNode.State.ALIVE);
        String page = Files.readString(Path.of("docs/metrics.md"));
        List<String> documented = Pattern.compile("`(lb_[a-z_]+)`")
                .matcher(page.lines().filter(line -> line.startsWith("| `lb_")).collect(Collectors.joining("\n")))
                .results()
                .map(found -> found.group(1))
                .toList();
        Set<String> present = new HashSet<>(read().types().keySet());
        snapshot = new Snapshots()
                .proxy(1, "web", 1, ONE)
                .fullNat()
                .proxyByName(2, "db", "srv:a")
                .done();
        present.addAll(read().types().keySet());
        assertThat(present).containsExactlyInAnyOrderElementsOf(Set.copyOf(documented));
    }

    @Test
    void the_source_port_limit_of_an_ipv4_target_ignores_ipv6_nat_addresses() {
        snapshot = new Snapshots()
                .proxy(1, "web", 1, ONE)
                .fullNat("10.0.0.81", "10.0.0.82", "fd00::81")
                .done();
        assertThat(read().value(
                                "lb_source_ports_limit",
                                "proxy_name",
                                "web",
                                "target_ip",
                                ONE.address().toString(),
                                "target_port",
                                String.valueOf(ONE.port())))
                .isEqualTo(2000);
    }

    @Test
    void promtool_accepts_the_metrics_page(@TempDir Path directory) throws IOException {
        cluster = CannedCluster.of(ClusterNode.State.ALIVE);
        Path file = Files.writeString(directory.resolve("metrics"), metrics.text(Format.PROMETHEUS));
        assertThat(Run.shell("promtool check metrics < " + file)).isEmpty();
    }

    @Test
    void tls_hello_counters_do_not_decrease_when_their_proxy_gets_a_new_id() {
        assertThat(metrics.text(Format.PROMETHEUS).lines())
                .filteredOn(line -> line.startsWith("lb_tls_hellos_total"))
                .hasSize(9)
                .allMatch(line -> line.matches(".*\"web\".* 0(\\.0)?"));
        counted.hellos.put(1, Map.of(HelloOutcome.NOT_TLS, 5L));
        assertThat(read().value("lb_tls_hellos_total", "proxy_name", "web", "outcome", "not_tls"))
                .isEqualTo(5);

        snapshot = new Snapshots().proxy(4, "web", 1, ONE).sniRoute("a.example").done();
        counted.hellos.put(4, Map.of(HelloOutcome.NOT_TLS, 2L));
        assertThat(read().value("lb_tls_hellos_total", "proxy_name", "web", "outcome", "not_tls"))
                .isEqualTo(7);
    }
}
