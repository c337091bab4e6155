package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.exporter.common.TextFormat;
import io.weir.admin.metrics.Metrics.Format;
import io.weir.api.Cluster;
import io.weir.api.ClusterNode;
import io.weir.api.ClusterStatus;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.VipRole;
import io.weir.stats.CannedLatencies;
import io.weir.testing.FakeCluster;
import io.weir.testing.FakeCounts;
import java.io.IOException;
import java.io.StringWriter;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that a Prometheus client registry exports the same metrics as the /metrics endpoint. */
class MetricsCollectorTest {

    private static final Endpoint TARGET = Endpoint.of("10.0.0.1", 8080);

    private final FakeCounts counts = new FakeCounts();
    private final CheckLatencies checkLatencies = new CheckLatencies();
    private final Snapshot snapshot = new Snapshots()
            .proxy(1, "web", 1, TARGET)
            .proxyWithHostname(2, "named", Snapshots.NAME_NEEDING_ESCAPES)
            .build();
    private ClusterStatus cluster = FakeCluster.threeNodeStatus(ClusterNode.State.ALIVE);
    private final Metrics metrics = new Metrics(
            () -> snapshot,
            counts,
            checkLatencies,
            CannedLatencies.of(TARGET, Duration.ofMillis(3), Duration.ofSeconds(2)),
            () -> cluster,
            new NodeMetrics(
                    "1.2.3",
                    _ -> Optional.empty(),
                    new ReloadCounts(1_000.5),
                    () -> Map.of("clients", new VipRole.Backup(0)),
                    Map::of,
                    List::of));
    private final CollectorRegistry registry = new CollectorRegistry();

    @BeforeEach
    void setUpCounters() {
        counts.put(1, 3, 10);
        counts.putConnections(1, 1, 8, 2);
        checkLatencies.add(new ProxyTarget("web", TARGET), Duration.ofMillis(7));
    }

    @ParameterizedTest
    @EnumSource
    void a_prometheus_registry_exports_the_same_metrics_as_the_metrics_page(Format format) throws IOException {
        registry.register(metrics.collector());
        StringWriter registryOutput = new StringWriter();
        TextFormat.writeFormat(format.contentType, registryOutput, registry.metricFamilySamples());
        Exposition expected = parseIgnoringHeap(metrics.text(format));
        assertThat(expected.types().values()).contains("gauge", "counter", "histogram");
        assertThat(parseIgnoringHeap(registryOutput.toString())).isEqualTo(expected);
    }

    /** Parses a metrics page and sets the JVM heap metrics to zero, because they change between scrapes. */
    private static Exposition parseIgnoringHeap(String page) {
        return Exposition.parse(page.replaceAll("(?m)^(lb_heap_\\w+) .*", "$1 0"));
    }

    @Test
    void the_prometheus_registry_finds_a_metric_that_was_added_after_registration() {
        cluster = Cluster.NONE.status();
        registry.register(metrics.collector());
        assertThat(Collections.list(registry.metricFamilySamples()))
                .extracting(family -> family.name)
                .contains("lb_up")
                .doesNotContain("lb_cluster_in_sync");

        cluster = FakeCluster.threeNodeStatus(ClusterNode.State.ALIVE);
        assertThat(Collections.list(registry.filteredMetricFamilySamples(Set.of("lb_cluster_in_sync"))))
                .hasSize(1);
    }
}
