// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.metrics;

import io.weir.admin.metrics.Metrics.Format;
import io.weir.api.Cluster;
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
import io.weir.testing.FakeCounts;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;

/**
 * The base class of the metrics tests. It builds the metrics page from fake state and counters that tests can change.
 */
abstract class MetricsFixture {

    static final Endpoint TARGET_1 = Endpoint.of("10.0.0.1", 8080);
    static final Endpoint TARGET_2 = Endpoint.of("fe80::2%eth0", 8080);
    static final String[] TARGET_1_FORWARD_LABELS = {
        "target_ip", "10.0.0.1", "target_port", "8080", "direction", "forward"
    };

    final FakeCounts counts = new FakeCounts();
    private final CheckLatencies checkLatencies = new CheckLatencies();
    Snapshot snapshot = new Snapshots()
            .proxy(1, "web", 1, TARGET_1, TARGET_2)
            .sniRoute("api.example.com")
            .proxy(2, "guarded", 1, TARGET_1)
            .proxyWithHostname(3, "named", Snapshots.NAME_NEEDING_ESCAPES)
            .circuits(Map.of(
                    proxyTarget("guarded", TARGET_1),
                    new Circuit.Open(0, true, 0, "opened"),
                    proxyTarget("web", TARGET_1),
                    Circuit.CLOSED))
            .conditions(
                    Map.of(
                            proxyTarget("web", TARGET_1),
                            Status.UNHEALTHY,
                            proxyTarget("web", TARGET_2),
                            Status.UNKNOWN),
                    Map.of())
            .build();
    final ReloadCounts reloads = new ReloadCounts(1_000.5);
    ClusterStatus cluster = Cluster.NONE.status();
    final Metrics metrics = new Metrics(
            () -> snapshot,
            counts,
            checkLatencies,
            CannedLatencies.of(TARGET_1, Duration.ofMillis(3), Duration.ofSeconds(2)),
            () -> cluster,
            new NodeMetrics(
                    "1.2.3-\"x\\y\"",
                    _ -> Optional.of(false),
                    reloads,
                    () -> Map.of("clients", new VipRole.Backup(0)),
                    () -> Map.of("wrong_key", 3L, "foreign_address", 0L),
                    () -> List.of(
                            new Outage.Ongoing(new Outage(Outage.Kind.PEER_DEAD, "lb-2", "dead"), Duration.ZERO))));

    @BeforeEach
    void setUpCounters() {
        metrics.addBgp(() -> new BgpStatus(
                List.of(new BgpStatus.Vip(IpAddress.parse("192.0.2.10"), Optional.empty())),
                List.of(new BgpStatus.Session("router1", "192.0.2.1", "established", List.of("192.0.2.10"), "")),
                Optional.empty()));
        counts.put(1, 3, 10);
        counts.put(2, 0, 0);
        counts.putConnections(1, 1, 8, 2);
        counts.putConnections(2, 1, 4, 1);
        counts.put(1, 1, 2, 6);
        counts.put(2, 1, 1, 4);
        checkLatencies.add(proxyTarget("web", TARGET_1), Duration.ofMillis(7));
        checkLatencies.add(proxyTarget("web", TARGET_1), Duration.ofSeconds(20));
    }

    Exposition scrape() {
        return Exposition.parse(metrics.text(Format.PROMETHEUS));
    }

    static ProxyTarget proxyTarget(String proxy, Endpoint endpoint) {
        return new ProxyTarget(proxy, endpoint);
    }
}
