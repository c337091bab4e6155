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

    static final Endpoint ONE = Endpoint.of("10.0.0.1", 8080);
    static final Endpoint TWO = Endpoint.of("fe80::2%eth0", 8080);
    static final String[] ONE_FORWARD = {"target_ip", "10.0.0.1", "target_port", "8080", "direction", "forward"};

    final FakeCounts counted = new FakeCounts();
    private final CheckLatencies checks = new CheckLatencies();
    Snapshot snapshot = new Snapshots()
            .proxy(1, "web", 1, ONE, TWO)
            .sniRoute("api.example.com")
            .proxy(2, "guarded", 1, ONE)
            .proxyByName(3, "named", Snapshots.HOSTILE)
            .circuits(
                    Map.of(of("guarded", ONE), new Circuit.Open(0, true, 0, "opened"), of("web", ONE), Circuit.CLOSED))
            .conditions(Map.of(of("web", ONE), Status.UNHEALTHY, of("web", TWO), Status.UNKNOWN), Map.of())
            .done();
    final ReloadCounts reloads = new ReloadCounts(1_000.5);
    ClusterStatus cluster = Cluster.NONE.status();
    final Metrics metrics = new Metrics(
            () -> snapshot,
            counted,
            checks,
            CannedLatencies.of(ONE, Duration.ofMillis(3), Duration.ofSeconds(2)),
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

    Exposition read() {
        return Exposition.parse(metrics.text(Format.PROMETHEUS));
    }

    static ProxyTarget of(String proxy, Endpoint endpoint) {
        return new ProxyTarget(proxy, endpoint);
    }
}
