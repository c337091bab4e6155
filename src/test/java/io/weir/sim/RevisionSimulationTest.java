// SPDX-License-Identifier: Apache-2.0
package io.weir.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.revision.Agreement;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.cluster.revision.History;
import io.weir.cluster.revision.LocalRevisions;
import io.weir.cluster.revision.LocalRevisions.Runner;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.Revision.Header;
import io.weir.cluster.revision.RevisionStore;
import io.weir.model.NodeId;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests that nodes agree on the configuration's revisions despite crashes, partitions, full disks and clock jumps. */
class RevisionSimulationTest {

    private static final Revision FIRST =
            Revision.of(Optional.empty(), new Revision.Origin("root", "n0", 0, ""), 0, List.of(), "first");

    private static final class SimulatedCrash extends RuntimeException {
        private static final long serialVersionUID = 1L;
    }

    /** The simulated disk of a node, which survives a restart of the process. */
    private static final class Disk {
        final Map<Header, Long> times = new HashMap<>(Map.of(FIRST.header(), 0L));
        final Map<String, Revision> files = new HashMap<>(Map.of(FIRST.id(), FIRST));
        Optional<String> fallback = Optional.empty();
        Optional<String> lastRun = Optional.of(FIRST.id());
        boolean isFull;
    }

    private static final class Run {
        final World world;
        final Map<NodeId, Disk> disks = new TreeMap<>();
        final Set<String> acknowledged = new HashSet<>();
        final Set<String> refused = new HashSet<>();
        double killChance;
        int kills;

        Run(int seed, int nodes) {
            world = new World(new Random(seed), 100);
            for (int i = 0; i < nodes; i++) {
                NodeId id = new NodeId("n" + i);
                disks.put(id, new Disk());
                world.add(id, host -> new Node(this, host, disks.get(id)));
            }
            world.run(2_000);
        }

        Node node(int number) {
            return (Node) world.process(new NodeId("n" + number)).orElseThrow();
        }

        Stream<Node> nodes() {
            return world.running().stream().map(id -> (Node) world.process(id).orElseThrow());
        }
    }

    /**
     * A simulated node. It rejects any configuration whose text contains the node's name. Tests use this rule to
     * provoke a rejection.
     */
    private static final class Node implements Process, Agreement.Peers, RevisionStore, Runner {
        private final Run run;
        private final Host host;
        private final Disk disk;
        private final Set<NodeId> livePeers = new TreeSet<>();
        private final Set<String> checked = new HashSet<>();
        private final Agreement agreement;
        private boolean isKilled;
        private String text;

        Node(Run run, Host host, Disk disk) {
            this.run = run;
            this.host = host;
            this.disk = disk;
            Revision start = candidates(host.wallMillis()).stream()
                    .map(this::read)
                    .filter(this::accepts)
                    .findFirst()
                    .orElseThrow();
            this.text = start.text();
            disk.lastRun = Optional.of(start.id());
            this.agreement =
                    new Agreement(new LocalRevisions(this, this, start.id(), host.now(), host.wallMillis()), this);
        }

        private boolean accepts(Revision revision) {
            return !revision.text().contains(host.id().name());
        }

        private void maybeCrash() {
            if (host.random().nextDouble() < run.killChance) {
                throw new SimulatedCrash();
            }
        }

        private void runOrRestart(Runnable work) {
            try {
                if (!isKilled) {
                    work.run();
                }
            } catch (SimulatedCrash crash) {
                isKilled = true;
                run.kills++;
                run.world.schedule(0, () -> run.world.restart(host.id()));
            }
        }

        void propose(String newText, int confirmSeconds) {
            propose(newText, confirmSeconds, List.of());
        }

        void propose(String newText, int confirmSeconds, List<String> resolvedIds) {
            Revision revision = Revision.of(
                    agreement.view().history().head(),
                    new Revision.Origin("root", host.id().name(), host.wallMillis(), ""),
                    confirmSeconds,
                    resolvedIds,
                    newText);
            runOrRestart(() -> agreement
                    .propose(revision, false, host.now())
                    .whenComplete(
                            (_, failure) -> (failure == null ? run.acknowledged : run.refused).add(revision.id())));
        }

        @Override
        public void tick() {
            runOrRestart(() -> agreement.tick(host.now()));
        }

        @Override
        public void onPeerUp(NodeId peer) {
            livePeers.add(peer);
        }

        @Override
        public void onPeerDead(NodeId peer, Set<NodeId> survivors) {
            livePeers.remove(peer);
        }

        @Override
        public void onFrame(NodeId from, Lane lane, byte[] frame) {
            runOrRestart(() -> agreement.onFrame(from, ConfigFrame.read(frame).orElseThrow(), host.now()));
        }

        @Override
        public Set<NodeId> live() {
            return livePeers;
        }

        @Override
        public boolean send(NodeId peer, ConfigFrame frame) {
            maybeCrash();
            return host.offer(peer, Lane.FACTS, frame.bytes());
        }

        @Override
        public String nameOf(NodeId peer) {
            return peer.name();
        }

        @Override
        public boolean isSelfUnready() {
            return false;
        }

        @Override
        public Map<Header, Long> list() {
            return disk.times;
        }

        @Override
        public Revision read(Header header) {
            return disk.files.get(header.id());
        }

        @Override
        public void stage(Revision revision) throws IOException {
            maybeCrash();
            if (disk.isFull) {
                throw new IOException("No space left on device");
            }
        }

        @Override
        public void add(Revision revision) throws IOException {
            stage(revision);
            disk.files.put(revision.id(), revision);
            disk.times.put(revision.header(), host.wallMillis());
            maybeCrash();
        }

        @Override
        public void remove(Header header) {
            disk.times.remove(header);
            disk.files.remove(header.id());
        }

        @Override
        public Optional<String> fallback() {
            return disk.fallback;
        }

        @Override
        public Optional<String> lastRun() {
            return disk.lastRun;
        }

        @Override
        public void fallback(Optional<String> id) {
            disk.fallback = id;
        }

        @Override
        public ConfigFrame.Verdict check(Revision revision, boolean isDryRun) {
            if (accepts(revision)) {
                checked.add(revision.id());
            }
            return new ConfigFrame.Verdict(revision.id(), accepts(revision) ? "" : "it does not fit", Map.of());
        }

        @Override
        public Optional<String> run(Revision revision) {
            assertThat(checked).as("no node runs what it has not checked").contains(revision.id());
            text = revision.text();
            disk.lastRun = Optional.of(revision.id());
            maybeCrash();
            return Optional.empty();
        }

        @Override
        public List<String> unreadable() {
            return List.of();
        }

        @Override
        public boolean repair() {
            return false;
        }
    }

    @Test
    void the_cluster_stores_a_configuration_if_and_only_if_it_was_accepted() {
        int[] totals = new int[4];
        for (int seed = 0; seed < 60; seed++) {
            Run run = new Run(seed, 2 + seed % 3);
            World world = run.world;
            Random random = world.random();
            run.killChance = 0.005;
            Chaos.scheduleFaults(world, 8, 30_000);
            for (int i = 0; i < 20; i++) {
                String text = "text " + i + (i % 7 == 0 ? " n1" : "");
                world.schedule(
                        random.nextInt(30_000),
                        () -> run.nodes()
                                .skip(random.nextInt(2))
                                .findFirst()
                                .ifPresent(node -> node.propose(text, random.nextInt(4) == 0 ? 3 : 0)));
            }
            run.disks
                    .values()
                    .forEach(disk -> world.schedule(random.nextInt(60_000), () -> disk.isFull = world.time() < 30_000));
            world.run(30_000);
            run.killChance = 0;
            run.disks.values().forEach(disk -> disk.isFull = false);
            world.healAndRun(25_000);

            History history = run.node(0).history();
            String context = "seed " + seed;
            assertThat(history.byId().keySet())
                    .as(context)
                    .containsAll(run.acknowledged)
                    .noneMatch(run.refused::contains);
            assertThat(history.head().orElseThrow().confirmSeconds())
                    .as(context)
                    .isZero();
            run.nodes().forEach(node -> {
                assertThat(node.history()).as(context).isEqualTo(history);
                Revision newest = history.chain().stream()
                        .map(node::read)
                        .filter(node::accepts)
                        .findFirst()
                        .orElseThrow();
                assertThat(node.text).as(context).isEqualTo(newest.text());
                assertThat(node.agreement.view().refusal().isPresent())
                        .as(context)
                        .isEqualTo(!node.accepts(node.read(history.head().orElseThrow())));
            });
            totals[0] += run.acknowledged.size();
            totals[1] += run.refused.size();
            totals[2] += run.kills;
            totals[3] += history.lost().size();
        }
        assertThat(IntStream.of(totals).boxed())
                .as("acknowledged, refused, kills, lost in a split")
                .allMatch(count -> count > 20);
    }

    @Test
    void all_nodes_roll_back_an_unconfirmed_change_even_if_the_proposing_node_died() {
        Run run = new Run(1, 3);
        run.node(0).propose("bad", 10);
        run.world.run(1_000);
        run.world.kill(new NodeId("n0"));
        run.world.restart(new NodeId("n1"));
        run.world.run(8_000);
        assertThat(run.nodes()).extracting(node -> node.text).containsExactly("bad", "bad");
        run.world.run(2_000);
        assertThat(run.nodes()).extracting(node -> node.text).containsExactly("first", "first");
        run.world.restart(new NodeId("n0"));
        assertThat(run.node(0).text).isEqualTo("first");
    }

    @Test
    void the_side_with_more_revisions_wins_when_a_partition_heals() {
        Run run = new Run(2, 2);
        run.world.partition(Set.of(new NodeId("n0")));
        run.world.run(4_000);
        run.node(0).propose("left", 0);
        run.node(1).propose("right", 0);
        run.node(1).propose("right again", 0);
        run.world.healAndRun(5_000);
        assertThat(run.nodes()).hasSize(2).allSatisfy(node -> {
            assertThat(node.text).isEqualTo("right again");
            assertThat(node.history().lost())
                    .extracting(header -> node.read(header).text())
                    .containsExactly("left");
        });
    }

    @Test
    void a_new_node_does_not_report_resolved_configuration_conflicts() {
        Run run = new Run(4, 2);
        run.world.partition(Set.of(new NodeId("n0")));
        run.world.run(4_000);
        run.node(0).propose("left", 0);
        run.node(1).propose("right", 0);
        run.world.healAndRun(5_000);
        run.node(0).propose("on trial", 60);
        run.world.run(1_000);
        Agreement.View unsettled = run.node(0).agreement.view();
        assertThat(unsettled.isCatchingUp()).isFalse();
        assertThat(unsettled.deadline()).isPresent();
        assertThat(unsettled.history().lost()).hasSize(1);
        run.node(0)
                .propose(
                        "on trial",
                        0,
                        List.of(unsettled.history().lost().getFirst().id()));
        run.world.run(1_000);

        run.world.add(new NodeId("n2"), host -> new Node(run, host, new Disk()));
        run.world.addInvariant(
                "no node reports a settled problem",
                () -> run.nodes()
                        .map(node -> node.agreement.view())
                        .filter(view -> !view.isCatchingUp())
                        .filter(view -> view.deadline().isPresent()
                                || !view.history().lost().isEmpty())
                        .findFirst()
                        .map(view -> "deadline " + view.deadline() + ", lost "
                                + view.history().lost()));
        run.world.run(5_000);
        assertThat(run.node(2).text).isEqualTo("on trial");
        assertThat(run.node(2).agreement.view().isCatchingUp()).isFalse();
    }

    @Test
    void only_the_newest_revisions_are_kept() {
        Run run = new Run(3, 2);
        for (int i = 2; i <= 210; i++) {
            run.node(i % 2).propose("text " + i, 0);
            run.world.run(500);
        }
        assertThat(run.nodes()).hasSize(2).allSatisfy(node -> {
            assertThat(node.text).isEqualTo("text 210");
            assertThat(node.history().chain()).hasSize(200);
            assertThat(node.history().lost()).isEmpty();
        });
    }
}
