package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.metrics.Metrics.Format;
import io.weir.api.ClusterNode;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import io.weir.stats.HelloOutcome;
import io.weir.testing.FakeCluster;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the metrics page, using engine snapshots and counters that each test constructs. */
class MetricsTest extends MetricsFixture {

    private static final DataPathCounts.Failures DENIED =
            new DataPathCounts.Failures(new DataPathCounts.Place(1, 0), Failure.DENIED, 4);

    @Test
    void every_metric_has_the_expected_name_type_and_labels() {
        counts.failures.add(DENIED);
        Exposition page = scrape();
        assertThat(page.types())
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
        assertThat(page.value("lb_up")).isEqualTo(1);
        assertThat(page.value(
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
        assertThat(page.value("lb_algorithm", "algorithm", "weighted-random")).isEqualTo(1);
        assertThat(page.value("lb_algorithm", "algorithm", "least-connections")).isZero();
        assertThat(page.value("lb_xdp_mode", "interface", "eth0", "mode", "tc")).isEqualTo(1);
        assertThat(page.value("lb_xdp_mode", "interface", "eth0", "mode", "native"))
                .isZero();
        assertThat(page.value("lb_outages", "kind", "peer_dead")).isEqualTo(1);
        assertThat(page.value("lb_outages", "kind", "vip_missing")).isEqualTo(0);
        assertThat(page.value("lb_vip_role", "instance", "clients", "role", "backup"))
                .isEqualTo(1);
        assertThat(page.value("lb_vip_role", "instance", "clients", "role", "master"))
                .isZero();
        assertThat(page.value("lb_verdicts_total", "verdict", "dropped", "reason", "no_target"))
                .isEqualTo(7);
        assertThat(page.value("lb_verdicts_total", "verdict", "passed", "reason", "not_ip"))
                .isZero();
        assertThat(page.value("lb_table_entries", "table", "flows")).isEqualTo(4);
        assertThat(page.value("lb_table_capacity", "table", "flows")).isEqualTo(200);
        assertThat(page.value("lb_events_lost_total")).isEqualTo(3);
    }

    @Test
    void the_metrics_page_shows_the_results_of_configuration_reloads() {
        assertThat(scrape().value("lb_config_last_reload_successful")).isEqualTo(1);
        assertThat(scrape().value("lb_config_last_reload_success_timestamp_seconds"))
                .isEqualTo(1_000.5);

        reloads.succeeded(ReloadCounts.Result.APPLIED, 2_000);
        reloads.failed(ReloadCounts.Result.REFUSED, List.of("a typo"));

        assertThat(scrape().value("lb_config_reloads_total", "result", "applied"))
                .isEqualTo(1);
        assertThat(scrape().value("lb_config_reloads_total", "result", "refused"))
                .isEqualTo(1);
        assertThat(scrape().value("lb_config_reloads_total", "result", "failed"))
                .isZero();
        assertThat(scrape().value("lb_config_last_reload_successful")).isZero();
        assertThat(scrape().value("lb_config_last_reload_success_timestamp_seconds"))
                .isEqualTo(2_000);
    }

    @Test
    void refused_admin_requests_are_reported_by_reason() {
        assertThat(scrape().value("lb_admin_refused_total", "reason", "wrong_key"))
                .isEqualTo(3);
        assertThat(scrape().value("lb_admin_refused_total", "reason", "foreign_address"))
                .isZero();
    }

    @Test
    void label_values_with_quotes_backslashes_and_newlines_survive_a_round_trip() {
        Exposition page = scrape();
        assertThat(page.value("lb_info", "version", "1.2.3-\"x\\y\"")).isEqualTo(1);
        assertThat(page.value("lb_xdp_mode", "interface", Snapshots.NAME_NEEDING_ESCAPES, "mode", "native"))
                .isZero();
        assertThat(page.value(
                        "lb_dns_resolution_status", "proxy_name", "named", "hostname", Snapshots.NAME_NEEDING_ESCAPES))
                .isZero();
    }

    @Test
    void the_metrics_page_in_OpenMetrics_format_ends_with_an_EOF_line() {
        String page = metrics.text(Format.OPEN_METRICS);
        assertThat(page).endsWith("# EOF\n");
        Exposition parsed = Exposition.parse(page);
        assertThat(parsed.types()).containsEntry("lb_packets", "counter");
        assertThat(parsed.value("lb_packets_total", TARGET_1_FORWARD_LABELS)).isEqualTo(10);
    }

    @Test
    void lb_cluster_up_is_zero_if_no_cluster_is_configured() {
        assertThat(scrape().value("lb_cluster_up")).isZero();
    }

    @Test
    void the_metrics_page_shows_the_state_of_the_cluster() {
        cluster = FakeCluster.threeNodeStatus(ClusterNode.State.DEAD);
        Exposition page = scrape();
        assertThat(page.value("lb_cluster_up")).isEqualTo(1);
        assertThat(page.value("lb_cluster_nodes_total", "state", "alive")).isEqualTo(2);
        assertThat(page.value("lb_cluster_nodes_total", "state", "suspected")).isZero();
        assertThat(page.value("lb_cluster_nodes_total", "state", "dead")).isEqualTo(1);
        assertThat(page.value("lb_cluster_conntrack_sync")).isEqualTo(40);
        assertThat(page.value("lb_cluster_in_sync")).isEqualTo(1);
        assertThat(page.value("lb_sync_lag_seconds", "percentile", "50")).isEqualTo(0.002);
        assertThat(page.value("lb_sync_lag_seconds", "percentile", "99")).isEqualTo(0.007);
        assertThat(page.value("lb_unprotected_connections")).isEqualTo(3);
        assertThat(page.value("lb_promoted_connections_total")).isEqualTo(5);
        assertThat(page.value("lb_cluster_refused_total", "reason", "wrong_key"))
                .isEqualTo(2);
        assertThat(page.value("lb_cluster_refused_total", "reason", "replayed")).isZero();
        assertThat(page.value("lb_cluster_gossip_lost_total")).isEqualTo(10);
        Map.of("facts malformed", 7, "facts other_version", 8, "flows malformed", 11, "flows other_version", 12)
                .forEach((labelValues, frames) -> {
                    String[] labels = labelValues.split(" ");
                    assertThat(page.value("lb_cluster_dropped_frames_total", "about", labels[0], "reason", labels[1]))
                            .isEqualTo(frames.doubleValue());
                });
        assertThat(page.types()).containsEntry("lb_cluster_nodes_total", "untyped");
        assertThat(Exposition.parse(metrics.text(Format.OPEN_METRICS)).types())
                .containsEntry("lb_cluster_nodes_total", "unknown");
    }

    @Test
    void the_manual_lists_exactly_the_published_metrics() throws IOException {
        counts.failures.add(DENIED);
        cluster = FakeCluster.threeNodeStatus(ClusterNode.State.ALIVE);
        String page = Files.readString(Path.of("docs/metrics.md"));
        List<String> documented = Pattern.compile("`(lb_[a-z_]+)`")
                .matcher(page.lines().filter(line -> line.startsWith("| `lb_")).collect(Collectors.joining("\n")))
                .results()
                .map(match -> match.group(1))
                .toList();
        Set<String> published = new HashSet<>(scrape().types().keySet());
        snapshot = new Snapshots()
                .proxy(1, "web", 1, TARGET_1)
                .fullNat()
                .proxyWithHostname(2, "db", "srv:a")
                .build();
        published.addAll(scrape().types().keySet());
        assertThat(published).containsExactlyInAnyOrderElementsOf(Set.copyOf(documented));
    }

    @Test
    void promtool_accepts_the_metrics_page(@TempDir Path directory) throws IOException {
        cluster = FakeCluster.threeNodeStatus(ClusterNode.State.ALIVE);
        Path file = Files.writeString(directory.resolve("metrics"), metrics.text(Format.PROMETHEUS));
        assertThat(Run.shell("promtool check metrics < " + file)).isEmpty();
    }

    @Test
    void tls_hello_counters_do_not_decrease_when_their_proxy_gets_a_new_id() {
        assertThat(metrics.text(Format.PROMETHEUS).lines())
                .filteredOn(line -> line.startsWith("lb_tls_hellos_total"))
                .hasSize(9)
                .allMatch(line -> line.matches(".*\"web\".* 0(\\.0)?"));
        counts.hellos.put(1, Map.of(HelloOutcome.NOT_TLS, 5L));
        assertThat(scrape().value("lb_tls_hellos_total", "proxy_name", "web", "outcome", "not_tls"))
                .isEqualTo(5);

        snapshot = new Snapshots()
                .proxy(4, "web", 1, TARGET_1)
                .sniRoute("a.example")
                .build();
        counts.hellos.put(4, Map.of(HelloOutcome.NOT_TLS, 2L));
        assertThat(scrape().value("lb_tls_hellos_total", "proxy_name", "web", "outcome", "not_tls"))
                .isEqualTo(7);
    }
}
