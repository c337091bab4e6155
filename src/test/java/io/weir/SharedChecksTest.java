package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.api.Operations;
import io.weir.api.TargetHealth;
import io.weir.cluster.LoopbackCluster;
import io.weir.cluster.Membership;
import io.weir.cluster.SharedFacts;
import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.lab.Await;
import io.weir.model.Desired;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.node.checks.TargetProbes;
import io.weir.node.discovery.NoSources;
import io.weir.node.operations.EngineOperations;
import io.weir.policy.HealthTrack;
import io.weir.probe.CheckResult;
import io.weir.probe.DsrCheckRouter;
import io.weir.probe.NameResolver;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests how three real nodes divide the health checks, so that two nodes check each target. The nodes run on loopback
 * addresses.
 */
class SharedChecksTest {

    private static final int TARGETS = 40;

    private final List<Node> nodes = new ArrayList<>();
    private LoopbackCluster fabric;
    private TargetServers servers;

    /** A server that listens on one port of every loopback address, and so stands in for all targets. */
    private static final class TargetServers implements AutoCloseable {
        private final ServerSocket listener;
        private final ExecutorService acceptExecutor =
                Executors.newThreadPerTaskExecutor(Thread.ofVirtual().factory());

        TargetServers(int port) throws IOException {
            listener = new ServerSocket(port, 50, InetAddress.ofLiteral("0.0.0.0"));
            acceptExecutor.execute(() -> {
                try {
                    while (true) {
                        listener.accept().close();
                    }
                } catch (IOException closed) {
                    Thread.currentThread().interrupt();
                }
            });
        }

        /** Waits for the accepting thread to end, because the port cannot be bound again before that. */
        @Override
        public void close() throws IOException {
            listener.close();
            acceptExecutor.close();
        }
    }

    private static final class Node implements AutoCloseable {
        private final SharedFacts facts;
        private final Engine engine;
        private final TargetProbes probes;
        private final Operations operations;

        Node(Membership membership, Desired desired) {
            facts = new SharedFacts(
                    membership.self(), desired.settings().control().cluster());
            engine = new Engine(new MemoryDataplane(), (CountedFlows) _ -> 0, TargetCounters.NONE, facts).start();
            engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
            probes = new TargetProbes(
                    engine, SharedChecksTest::failLookup, Optional.empty(), NoSources.of(engine), DsrCheckRouter.NONE);
            operations = new EngineOperations(engine, probes, () -> {});
            probes.start(desired, Set.of());
            operations.apply(desired);
            facts.start(membership, engine, probes);
            probes.onChecksChange(facts::setChecks);
        }

        Set<ProxyTarget> checkedTargets() {
            return probes.standings().keySet();
        }

        boolean reportsAllTargetsAs(HealthTrack.Status status) {
            List<TargetHealth> targets = operations.health().list();
            return targets.size() == TARGETS && targets.stream().allMatch(target -> target.status() == status);
        }

        @Override
        public void close() {
            facts.close();
            probes.close();
            engine.close();
        }
    }

    private static CompletableFuture<NameResolver.Answer> failLookup(String host) {
        NameResolver.Result notFound = NameResolver.Result.notFound("no such name");
        return CompletableFuture.completedFuture(new NameResolver.Answer(notFound, notFound));
    }

    @BeforeEach
    void start() throws IOException {
        servers = new TargetServers(0);
        fabric = new LoopbackCluster(3);
        for (int i = 1; i <= 3; i++) {
            nodes.add(new Node(fabric.start(i), config(servers.listener.getLocalPort())));
        }
    }

    private static Desired config(int port) {
        String targets = IntStream.rangeClosed(1, TARGETS)
                .mapToObj(i -> "{:ip \"127.0.0." + i + "\" :port " + port + " :weight 1}")
                .collect(Collectors.joining(" "));
        return ConfigFile.parse("""
                        {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :default-target [%s]}]
                         :settings {:health-check-enabled true
                                    :health-check-defaults {:interval-ms 1000 :timeout-ms 500
                                                            :healthy-threshold 1 :unhealthy-threshold 2}
                                    :cluster {:enabled true :health-check-share 2}}}
                        """.formatted(targets), "shared.edn");
    }

    @AfterEach
    void stop() throws IOException {
        nodes.forEach(Node::close);
        fabric.close();
        servers.close();
    }

    @Test
    void two_nodes_check_a_healthy_target_but_all_nodes_check_a_failing_one() throws Exception {
        Await.until("all nodes report all targets as healthy", () -> allNodesReport(HealthTrack.Status.HEALTHY));
        Await.until(
                "each target is checked by two of the three nodes",
                () -> isCheckedByTwo()
                        && nodes.stream().allMatch(node -> node.checkedTargets().size() < TARGETS));
        assertNonCheckingNodeNamesTheCheckersAndChecksOnRequest();
        int port = servers.listener.getLocalPort();
        servers.close();
        Await.until("all nodes report all targets as unhealthy", () -> allNodesReport(HealthTrack.Status.UNHEALTHY));
        Await.until(
                "all nodes check all targets",
                () -> nodes.stream().allMatch(node -> node.checkedTargets().size() == TARGETS));
        servers = new TargetServers(port);
        Await.until("all nodes report all targets as healthy again", () -> allNodesReport(HealthTrack.Status.HEALTHY));
        Await.until("each target is checked by two nodes again", this::isCheckedByTwo);

        fabric.kill(3);
        Node killedNode = nodes.removeLast();
        killedNode.close();
        Await.until("the two remaining nodes check all targets", this::isCheckedByTwo);
        assertThat(nodes).allMatch(node -> node.reportsAllTargetsAs(HealthTrack.Status.HEALTHY));
    }

    private boolean isCheckedByTwo() {
        Map<ProxyTarget, Long> checkerCounts = nodes.stream()
                .flatMap(node -> node.checkedTargets().stream())
                .collect(Collectors.groupingBy(target -> target, Collectors.counting()));
        return checkerCounts.size() == TARGETS
                && checkerCounts.values().stream().allMatch(count -> count == 2);
    }

    private boolean allNodesReport(HealthTrack.Status status) {
        return nodes.stream().allMatch(node -> node.reportsAllTargetsAs(status));
    }

    private void assertNonCheckingNodeNamesTheCheckersAndChecksOnRequest() throws Exception {
        Operations operations = nodes.getFirst().operations;
        TargetHealth checkedByPeers = operations.health().list().stream()
                .filter(target -> target.checks().isEmpty())
                .findFirst()
                .orElseThrow();

        assertThat(checkedByPeers.checkedBy()).containsExactlyInAnyOrder(new NodeId("lb-2"), new NodeId("lb-3"));
        assertThat(operations
                        .health()
                        .checkNow("web", checkedByPeers.target().endpoint())
                        .toCompletableFuture()
                        .get())
                .isInstanceOf(CheckResult.Passed.class);
        assertThat(nodes.getFirst().checkedTargets()).doesNotContain(checkedByPeers.target());
    }
}
