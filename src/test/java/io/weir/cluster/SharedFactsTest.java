package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.facts.LocalChecks;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.LinkRefusal;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.lab.Await;
import io.weir.model.Cluster;
import io.weir.model.Cluster.Sync;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the sharing of target state (health, drains and circuit breakers) between three nodes on loopback. */
class SharedFactsTest {

    private static final Endpoint ENDPOINT = MemoryDataplane.FIRST_TARGET;
    private static final ProxyTarget TARGET = new ProxyTarget("web", ENDPOINT);

    private final List<Node> nodes = new ArrayList<>();
    private LoopbackCluster cluster;

    /** A node with only the components that are needed to share target state. */
    private static final class Node implements AutoCloseable {
        private final AtomicLong connections = new AtomicLong();
        private final Set<ProxyTarget> recheckedTargets = ConcurrentHashMap.newKeySet();
        private final SharedFacts facts;
        private final Engine engine;

        Node(Membership membership) {
            facts = new SharedFacts(membership.self(), Cluster.DEFAULT);
            engine = new Engine(
                            new MemoryDataplane(), (CountedFlows) _ -> connections.get(), TargetCounters.NONE, facts)
                    .start();
            facts.start(membership, engine, new LocalChecks() {
                @Override
                public void recheck(Set<ProxyTarget> targets) {
                    recheckedTargets.addAll(targets);
                }

                @Override
                public void setRemoteCheckers(Map<ProxyTarget, Set<NodeId>> targets) {}
            });
            engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
            engine.submit(new Event.Apply(MemoryDataplane.TWO_TARGETS)).join();
        }

        int weight() {
            return engine.snapshot().proxies().getFirst().targets().getFirst().weight();
        }

        String weightReason() {
            return engine.snapshot()
                    .proxies()
                    .getFirst()
                    .targets()
                    .getFirst()
                    .reason()
                    .text();
        }

        @Override
        public void close() {
            facts.close();
            engine.close();
        }
    }

    @BeforeEach
    void start() throws IOException {
        cluster = new LoopbackCluster(3);
        for (int i = 1; i <= 3; i++) {
            nodes.add(new Node(cluster.start(i)));
        }
        Await.until("all nodes have joined", () -> cluster.hasConverged(1, 2, 3));
        Await.until(
                "all nodes have fetched each other's facts",
                () -> nodes.stream()
                        .allMatch(node -> node.facts.isReady()
                                && node.facts.unsynchronizedPeers().isEmpty()));
    }

    @AfterEach
    void stop() throws IOException {
        nodes.forEach(Node::close);
        cluster.close();
    }

    /** Node 0 starts the drain, and must wait until the connections on node 1 have closed. */
    @Test
    void a_drain_completes_only_when_no_node_has_any_connections_left() {
        nodes.get(1).connections.set(3);
        nodes.get(0)
                .engine
                .submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()))
                .join();
        Await.until("all nodes drain the target", () -> nodes.stream().allMatch(node -> node.weight() == 0));
        Await.until(
                "node 0 has the connection count of node 1",
                () -> drainStatus(0).contains("3 of 3"));
        assertThat(drainStatus(0)).startsWith("DRAINING");

        nodes.get(1).connections.set(0);
        Await.until("the drain is over", () -> drainStatus(0).startsWith("COMPLETED"));

        nodes.get(2)
                .engine
                .submit(new Event.Undrain(Optional.empty(), ENDPOINT))
                .join();
        Await.until("all nodes use the target again", () -> nodes.stream().allMatch(node -> node.weight() > 0));
    }

    @Test
    void an_existing_drain_reaches_all_nodes_when_drain_sharing_is_turned_on() {
        nodes.get(0).facts.setSharing(new Sync(true, true, false, true, OptionalInt.empty()));
        nodes.get(0)
                .engine
                .submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()))
                .join();
        assertThat(nodes.get(0).facts.facts()).isEmpty();

        nodes.get(0).facts.setSharing(Sync.DEFAULT);
        Await.until("all nodes drain the target", () -> nodes.stream().allMatch(node -> node.weight() == 0));
    }

    private String drainStatus(int node) {
        return nodes.get(node)
                .engine
                .snapshot()
                .conditions()
                .drain(TARGET)
                .map(drain -> drain.state() + " " + drain.current() + " of " + drain.initial())
                .orElse("none");
    }

    @Test
    void any_node_can_open_or_close_a_circuit_breaker_for_the_whole_cluster() {
        nodes.get(0)
                .engine
                .submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN))
                .join();
        Await.until("the circuit is open on all nodes", () -> nodes.stream().allMatch(node -> node.weight() == 0));
        assertThat(nodes.get(2).weightReason()).isEqualTo("circuit open: opened by the operator (seen by lb-1)");

        nodes.get(2)
                .engine
                .submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.CLOSE))
                .join();
        Await.until("all nodes use the target again", () -> nodes.stream().allMatch(node -> node.weight() > 0));
    }

    @Test
    void a_passing_local_check_overrides_a_failure_that_a_peer_reported() {
        // First, two of the three nodes find the target healthy.
        reportHealth(1, Status.HEALTHY, "");
        reportHealth(2, Status.HEALTHY, "");
        // Wait until lb-2 and lb-3 have processed their "healthy" results. A late result would override the failure
        // that lb-1 reports next.
        for (Node node : nodes.subList(1, 3)) {
            Await.until(
                    "the node has applied its check",
                    () -> node.engine.state().checks().local().containsKey(TARGET));
        }
        reportHealth(0, Status.UNHEALTHY, "connection refused");
        Await.until("all nodes disable the target", () -> nodes.stream().allMatch(node -> node.weight() == 0));
        assertThat(nodes.get(1).weightReason()).isEqualTo("unhealthy: connection refused (seen by lb-1)");

        reportHealth(1, Status.HEALTHY, "");
        Await.until(
                "both nodes report a health conflict",
                () -> nodes.subList(0, 2).stream()
                        .noneMatch(node -> node.facts.disagreements().isEmpty()));
        Await.until("lb-2 uses the target again", () -> nodes.get(1).weight() > 0);
        assertThat(nodes).map(node -> node.weight() > 0).containsExactly(false, true, false);
        assertThat(nodes.get(1).facts.disagreements().getFirst().text())
                .startsWith("nodes disagree on target " + TARGET
                        + ": it is healthy here and unhealthy (connection refused) on lb-1;");

        cluster.kill(1);
        Await.until(
                "lb-2 checks the target again",
                () -> nodes.get(1).recheckedTargets.contains(TARGET));
        reportHealth(1, Status.HEALTHY, "");
        Await.until("lb-3 uses the target again", () -> nodes.get(2).weight() > 0);
    }

    @Test
    void setting_or_clearing_a_health_override_takes_effect_on_all_nodes() {
        nodes.get(0).engine.submit(new Event.ForceHealth("web", ENDPOINT, Optional.of(false)));
        Await.until(
                "the target is down on all nodes",
                () -> nodes.stream().allMatch(node -> node.weightReason().equals("administratively down")));

        nodes.get(2).engine.submit(new Event.ForceHealth("web", ENDPOINT, Optional.empty()));
        Await.until("all nodes use the target again", () -> nodes.stream().allMatch(node -> node.weight() > 0));
    }

    @Test
    void a_node_withdraws_its_failure_report_when_it_stops_checking_the_target() {
        reportHealth(0, Status.UNHEALTHY, "connection refused");
        Await.until("all nodes disable the target", () -> nodes.stream().allMatch(node -> node.weight() == 0));

        nodes.get(0).engine.report(new Event.HealthChanged(Map.of(TARGET, Optional.empty())));
        Await.until("all nodes use the target again", () -> nodes.stream().allMatch(node -> node.weight() > 0));
    }

    private void reportHealth(int node, Status status, String error) {
        nodes.get(node).engine.report(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Result(status, error)))));
    }

    @Test
    void an_operator_can_broadcast_a_target_failure_to_all_nodes() {
        assertThat(nodes.get(0).facts.broadcast(new Decision.Checked(TARGET, false, "being repaired")))
                .isTrue();
        Await.until("all nodes disable the target", () -> nodes.stream().allMatch(node -> node.weight() == 0));
        assertThat(nodes.get(0).weightReason()).isEqualTo("unhealthy: being repaired");
    }

    @Test
    void a_manual_state_sync_is_answered_by_all_peers() {
        nodes.get(0).facts.exchangeWithAll();
        Await.until(
                "all peers have replied",
                () -> nodes.get(0).facts.unsynchronizedPeers().isEmpty());
        assertThat(nodes.get(0).facts.counts().agreed()).isGreaterThanOrEqualTo(2);
    }

    @Test
    void nodes_agree_on_target_state_again_after_a_partition_heals() {
        cluster.partition(1, 2);
        cluster.partition(1, 3);
        Await.until("the cluster is partitioned", () -> cluster.hasConverged(2, 3));
        nodes.get(0)
                .engine
                .submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()))
                .join();
        nodes.get(2)
                .engine
                .submit(new Event.ForceCircuit(Optional.empty(), Endpoint.of("10.0.0.2", 80), CircuitAction.OPEN))
                .join();

        cluster.heal();
        Await.until("all nodes have the same facts", () -> {
            Set<Object> distinctStates = new HashSet<>();
            nodes.forEach(node -> distinctStates.add(node.facts.facts()));
            return distinctStates.size() == 1 && nodes.getFirst().facts.facts().size() == 2;
        });
        Await.until("all nodes drain the target", () -> nodes.stream().allMatch(node -> node.weight() == 0));
    }

    @Test
    void malformed_frames_and_frames_with_an_unsupported_version_are_counted_separately() {
        NodeId peer = cluster.node(2).self();
        assertThat(cluster.node(1).send(peer, LinkKind.FACTS, new byte[] {1, 9, 9}))
                .isTrue();
        Await.until(
                "the other version was counted",
                () -> nodes.get(1).facts.counts().otherVersion() == 1);
        assertThat(cluster.node(2).links().refusalCount(LinkRefusal.MALFORMED)).isZero();

        assertThat(cluster.node(1).send(peer, LinkKind.FACTS, new byte[] {2, 99}))
                .isTrue();
        Await.until(
                "the malformed frame was counted",
                () -> cluster.node(2).links().refusalCount(LinkRefusal.MALFORMED) == 1);
        assertThat(nodes.get(1).facts.counts().malformed()).isEqualTo(1);
    }
}
