package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.api.SyncResult;
import io.weir.cluster.facts.LocalChecks;
import io.weir.engine.RefusedException;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.lab.Await;
import io.weir.model.Cluster;
import io.weir.model.Cluster.Seed;
import io.weir.model.ControlPlane;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Settings;
import io.weir.testing.FakeCounts;
import io.weir.testing.MemoryDataplane;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs two nodes on separate loopback addresses. */
@Tag("cluster")
class ClusterServiceTest {

    private static final int PORT = 7946;

    /** A random subnet, so that concurrent tests on this machine do not collide. */
    private final String subnetPrefix = "127." + ThreadLocalRandom.current().nextInt(1, 250) + "."
            + ThreadLocalRandom.current().nextInt(250) + ".";

    @TempDir
    private Path directory;

    @Test
    void a_node_with_a_duplicate_name_is_not_ready_and_reports_why() {
        try (ClusterService first = node(1, "lb");
                ClusterService second = node(2, "lb")) {
            first.membership().start();
            second.membership().start();
            // The two nodes have the same name, so the cluster must exclude one. It may be either node, because random
            // IDs break the tie when nodes start together.
            Await.until(
                    "one node is excluded",
                    () -> excluded(first, second).findAny().isPresent());
            assertThat(excluded(first, second).map(ClusterService::syncBlocker))
                    .singleElement()
                    .satisfies(reason -> assertThat(reason)
                            .hasValueSatisfying(text -> assertThat(text)
                                    .contains("takes no part", subnetPrefix, "has the same name as this node")));
        }
    }

    /** Until the seed node answers, the joining node must not become ready, and its sync command must not succeed. */
    @Test
    void a_joining_node_waits_for_a_slow_seed_node() {
        // lb-1 joins the cluster through lb-2. To make lb-2 slow to answer, open its port now but start it later.
        try (Engine engine = engine();
                ClusterService joining = node(1, "lb-1");
                ClusterService slow = node(2, "lb-2")) {
            start(joining, engine);
            Await.until("the timeout for finding peers has expired", joining.facts()::isReady);
            assertThat(joining.syncBlocker())
                    .hasValue("the node at " + subnetPrefix + "2:" + PORT + " has not joined yet");

            ClusterControl control = new ClusterControl(joining, engine, new FakeCounts());
            assertThatThrownBy(() -> control.synchronise(Duration.ZERO))
                    .isInstanceOf(RefusedException.class)
                    .hasMessageContaining("a node has not joined yet")
                    .hasMessageContaining(subnetPrefix + "2:" + PORT);

            CompletableFuture<SyncResult> sync =
                    CompletableFuture.supplyAsync(control::synchronise, Thread::startVirtualThread);
            start(slow, engine);
            assertThat(sync.join().agreed()).containsExactly(new NodeId("lb-2"));
            Await.until("the node is ready", () -> joining.syncBlocker().isEmpty());
        }
    }

    private static Engine engine() {
        return new Engine(new MemoryDataplane(), (CountedFlows) _ -> 0L, TargetCounters.NONE, Outbox.NONE).start();
    }

    private static void start(ClusterService node, Engine engine) {
        node.facts().start(node.membership(), engine, LocalChecks.NONE);
        node.membership().start();
    }

    private static Stream<ClusterService> excluded(ClusterService... nodes) {
        return Stream.of(nodes).filter(node -> node.exclusion().isPresent());
    }

    private ClusterService node(int lastOctet, String name) {
        Cluster cluster = new Cluster(
                true,
                Optional.of(name),
                IpAddress.parse(subnetPrefix + lastOctet),
                PORT,
                Optional.empty(),
                List.of(new Seed(subnetPrefix + 1, PORT), new Seed(subnetPrefix + 2, PORT)),
                Cluster.Gossip.DEFAULT,
                Cluster.Detection.DEFAULT,
                Cluster.Sync.DEFAULT,
                Optional.empty(),
                false);
        ControlPlane defaults = ControlPlane.DEFAULT;
        Settings settings = Settings.DEFAULT
                .withPinPath(directory.resolve("pins-" + lastOctet))
                .withControl(new ControlPlane(
                        defaults.health(),
                        defaults.drains(),
                        defaults.loadBalancing(),
                        defaults.rateLimits(),
                        defaults.metrics(),
                        defaults.adminApi(),
                        defaults.accessLog(),
                        defaults.dnsCache(),
                        defaults.circuitBreaker(),
                        cluster,
                        defaults.vrrpNotifyFifo()));
        return ClusterService.of(settings).orElseThrow();
    }
}
