package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.LinkRefusal;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.Scheduler;
import io.weir.lab.Await;
import io.weir.model.Cluster.Seed;
import io.weir.model.NodeId;
import io.weir.model.Subscription;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests cluster membership with several nodes in one process, connected by TCP proxies that can block traffic. */
@Tag("cluster")
class MembershipTest {

    private static final Keyring OTHER_KEYS = Keyring.parse("keys", "02".repeat(32));

    /**
     * How long tests wait for a node to detect an unusable seed node. This must be shorter than the join timeout, after
     * which the node gives up on the seed anyway.
     */
    private static final Duration BEFORE_JOIN_TIMEOUT = PeerSearch.JOIN_TIMEOUT.minusSeconds(5);

    private static void measured(String what, BooleanSupplier condition) {
        long begin = System.nanoTime();
        Await.until(what, condition);
        System.out.printf("%s: %d ms%n", what, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begin));
    }

    @Test
    void nodes_can_rejoin_after_a_crash_and_after_a_clean_shutdown() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            for (int i = 1; i <= 3; i++) {
                fabric.start(i);
            }
            measured("three nodes have joined", () -> fabric.agree(1, 2, 3));
            Subscription<MembershipEvent> events = fabric.node(1).subscribe(100);
            fabric.kill(3);
            measured("a node that was killed is dead", () -> fabric.agree(1, 2));
            assertThat(events.take(10))
                    .anyMatch(event ->
                            event.change() == MemberChange.DEAD && event.node().equals(Fabric.name(3)));
            fabric.start(3);
            measured("the killed node has rejoined", () -> fabric.agree(1, 2, 3));
            fabric.node(2).close();
            measured("a node that stopped has left", () -> fabric.agree(1, 3));
            assertThat(events.take(10))
                    .anyMatch(event ->
                            event.change() == MemberChange.LEAVE && event.node().equals(Fabric.name(2)));
            fabric.start(2);
            measured("the stopped node has rejoined", () -> fabric.agree(1, 2, 3));
        }
    }

    @Test
    void a_node_does_not_wait_for_seeds_that_it_cannot_join() throws IOException {
        // The first seed uses a different cluster key, the second is stopped, and the third is unreachable.
        try (Fabric fabric = new Fabric(2);
                ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                // Two connections fill the backlog, so the kernel drops further SYNs.
                Socket _ = new Socket(silent.getInetAddress(), silent.getLocalPort());
                Socket _ = new Socket(silent.getInetAddress(), silent.getLocalPort())) {
            PeerAddress stranger =
                    fabric.start(2, Fabric.name(2), OTHER_KEYS, Fabric.QUICK).address();
            Membership node = fabric.start(1);
            node.seeds(List.of(
                    new Seed(stranger.host(), stranger.port()),
                    new Seed(stranger.host(), stranger.port() + 1),
                    new Seed(silent.getInetAddress().getHostAddress(), silent.getLocalPort())));
            assertThat(node.joining()).isNotEmpty();
            Await.until(
                    "the node stops waiting for its seeds",
                    BEFORE_JOIN_TIMEOUT,
                    () -> node.joining().isEmpty());
        }
    }

    @Test
    void a_joining_node_does_not_wait_for_a_seed_that_closes_every_connection() throws IOException {
        // Node 2 is never started, so the TCP proxy in front of node 2 accepts each connection and then closes it.
        try (Fabric fabric = new Fabric(2)) {
            Membership node = fabric.start(1);
            Await.until(
                    "the node stops waiting for its seeds",
                    BEFORE_JOIN_TIMEOUT,
                    () -> node.joining().isEmpty());
        }
    }

    @Test
    void a_node_that_restarts_quickly_is_not_declared_dead() throws IOException {
        try (Fabric fabric = new Fabric(2)) {
            fabric.start(1);
            fabric.start(2);
            Await.until("both nodes have joined", () -> fabric.agree(1, 2));
            Subscription<MembershipEvent> events = fabric.node(1).subscribe(100);
            fabric.kill(2);
            Membership again = fabric.start(2);
            measured(
                    "node 1 knows the new boot id",
                    () -> fabric.node(1).members().stream()
                            .anyMatch(member -> member.boot().equals(again.boot())));
            assertThat(events.take(10)).noneMatch(event -> event.change() == MemberChange.DEAD);
        }
    }

    @Test
    void a_new_node_at_the_address_of_a_killed_node_becomes_a_member() throws IOException {
        try (Fabric fabric = new Fabric(2)) {
            fabric.start(1);
            fabric.start(2);
            Await.until("both nodes have joined", () -> fabric.agree(1, 2));
            Set<String> heard = ConcurrentHashMap.newKeySet();
            fabric.kill(2);
            fabric.start(2, Fabric.name(3), Fabric.KEYS, Fabric.QUICK)
                    .onFacts((from, frame) -> heard.add(from + " " + frame[0]));
            Set<NodeId> expected = Set.of(Fabric.name(1), Fabric.name(3));
            measured(
                    "the new node has replaced the killed node as a member",
                    () -> fabric.node(1).present().equals(expected)
                            && fabric.node(2).present().equals(expected));
            Await.until("the new node receives frames", () -> {
                fabric.node(1).send(Fabric.name(3), LinkKind.FACTS, new byte[] {7});
                return heard.contains("lb-1 7");
            });
        }
    }

    @Test
    void a_frame_is_not_delivered_if_the_wrong_node_answers_at_the_destination_address() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            Set<String> heard = ConcurrentHashMap.newKeySet();
            for (int i = 1; i <= 3; i++) {
                int node = i;
                fabric.start(i).onFacts((_, frame) -> heard.add(node + " " + frame[0]));
            }
            Await.until("all nodes have joined", () -> fabric.agree(1, 2, 3));
            fabric.redirect(2, 3);
            fabric.node(1).send(Fabric.name(2), LinkKind.FACTS, new byte[] {7});
            Await.until("the refusal is counted", () -> fabric.node(1).links().refused(LinkRefusal.WRONG_NODE) > 0);
            fabric.node(1).send(Fabric.name(3), LinkKind.FACTS, new byte[] {8});
            Await.until("node 3 receives the frame addressed to it", () -> heard.contains("3 8"));
            assertThat(heard).containsExactly("3 8");
            assertThat(fabric.node(3).links().refused(LinkRefusal.TRUNCATED))
                    .as("node 3 counts no truncated connection")
                    .isZero();
        }
    }

    /**
     * A node keeps only one connection per cluster member. If it kept dialing two addresses of the same member, the two
     * connections would replace each other endlessly.
     */
    @Test
    void a_member_with_two_addresses_does_not_cause_endless_reconnects() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            fabric.layVip(2);
            fabric.start(1);
            fabric.start(3);
            fabric.start(2);
            Await.until("all nodes have joined", () -> fabric.agree(1, 2, 3));
            AtomicLong connections = new AtomicLong();
            AtomicLong since = new AtomicLong(System.nanoTime());
            Await.until("no new connection is opened for three membership sync intervals", () -> {
                long now = fabric.connections();
                if (connections.getAndSet(now) != now) {
                    since.set(System.nanoTime());
                }
                return System.nanoTime() - since.get() > TimeUnit.MILLISECONDS.toNanos(3L * Swim.SYNC_MILLIS);
            });
        }
    }

    @Test
    void a_partitioned_cluster_reunites_after_both_sides_declared_each_other_dead() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            for (int i = 1; i <= 3; i++) {
                fabric.start(i);
            }
            Await.until("all nodes have joined", () -> fabric.agree(1, 2, 3));
            fabric.cut(1, 3);
            fabric.cut(2, 3);
            measured("both sides declare each other dead", () -> fabric.agree(1, 2) && fabric.agree(3));
            fabric.heal();
            measured("all are members again", () -> fabric.agree(1, 2, 3));
        }
    }

    @Test
    void a_node_with_the_wrong_key_cannot_join_and_its_attempts_are_counted() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            fabric.start(1);
            fabric.start(2);
            fabric.start(3, Fabric.name(3), OTHER_KEYS, Fabric.QUICK);
            Await.until("two have joined", () -> fabric.agree(1, 2));
            Await.until(
                    "both have refused the third",
                    () -> fabric.node(1).links().refused(LinkRefusal.NO_KEY) > 0
                            && fabric.node(2).links().refused(LinkRefusal.NO_KEY) > 0);
            assertThat(fabric.agree(1, 2) && fabric.agree(3)).isTrue();
        }
    }

    @Test
    void a_lone_node_reports_its_seeds_as_unreachable_until_a_seed_answers() throws IOException {
        try (Fabric fabric = new Fabric(2)) {
            Membership first = fabric.start(1);
            Await.until("the node reports isolation", () -> first.alone().isPresent());
            String said = first.alone().orElseThrow();
            PeerAddress seed = fabric.start(2).members().getFirst().address();
            assertThat(said).startsWith("no seed answers: " + seed + " (");
            Await.until("both nodes have joined", () -> fabric.agree(1, 2));
            Await.until("the node is no longer isolated", () -> first.alone().isEmpty());
        }
    }

    @Test
    void only_one_of_two_nodes_with_the_same_name_stays_in_the_cluster() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            fabric.start(1);
            fabric.start(2);
            Await.until("both nodes have joined", () -> fabric.agree(1, 2));
            Membership later = fabric.start(3, Fabric.name(1), Fabric.KEYS, Fabric.QUICK);
            // If two nodes have the same name, the one that started later leaves the cluster. Here the start times are
            // too close to compare, so the nodes break the tie with random ids. Either node may therefore leave.
            Await.until(
                    "one node detects the duplicate name",
                    () -> later.olderNamesake().isPresent()
                            || fabric.node(1).olderNamesake().isPresent());
            assertThat(later.olderNamesake().isPresent())
                    .isNotEqualTo(fabric.node(1).olderNamesake().isPresent());
        }
    }

    @Test
    void frames_are_dropped_if_their_sender_impersonates_a_member() throws IOException {
        try (Fabric fabric = new Fabric(3)) {
            Set<Byte> heard = ConcurrentHashMap.newKeySet();
            fabric.start(1);
            Membership second = fabric.start(2);
            second.onFacts((_, frame) -> heard.add(frame[0]));
            Await.until("both nodes have joined", () -> fabric.agree(1, 2));
            PeerAddress there = second.members().getLast().address();
            try (Links clone = fabric.strange(3, Fabric.name(1))) {
                clone.start();
                clone.send(DialTarget.at(there), LinkKind.FACTS, new byte[] {1});
                Await.until("the refusal is counted", () -> second.links().refused(LinkRefusal.UNWANTED) > 0);
                fabric.node(1).send(Fabric.name(2), LinkKind.FACTS, new byte[] {2});
                Await.until("the real member's frame arrives", () -> heard.contains((byte) 2));
                assertThat(heard).doesNotContain((byte) 1);

                fabric.kill(1);
                Await.until("the real member is declared dead", () -> fabric.agree(2));
                clone.send(DialTarget.at(there), LinkKind.FACTS, new byte[] {3});
                Await.until("the impostor's frame arrives", () -> heard.contains((byte) 3));
            }
        }
    }

    @Test
    void gossip_reaches_all_nodes_but_a_direct_frame_reaches_only_its_recipient() throws IOException {
        try (Fabric fabric = new Fabric(3);
                Scheduler scheduler = new Scheduler()) {
            Set<String> heard = ConcurrentHashMap.newKeySet();
            for (int i = 1; i <= 3; i++) {
                int node = i;
                Membership membership = fabric.start(i);
                scheduler.consume(
                        "gossip",
                        membership.subscribeToGossip(1024),
                        content -> heard.add(
                                node + " gossip " + ByteBuffer.wrap(content).getInt()));
                membership.onFacts((from, frame) -> heard.add(node + " from " + from + " " + frame[0]));
            }
            Await.until("all nodes have joined", () -> fabric.agree(1, 2, 3));
            Set<String> wanted = new HashSet<>(List.of("2 from lb-1 7", "3 from lb-1 8"));
            for (int i = 0; i < 100; i++) {
                fabric.node(1).gossip(ByteBuffer.allocate(4).putInt(i).array());
                wanted.addAll(List.of("2 gossip " + i, "3 gossip " + i));
            }
            assertThat(fabric.node(1).send(Fabric.name(2), LinkKind.FACTS, new byte[] {7}))
                    .isTrue();
            assertThat(fabric.node(1).send(Fabric.name(3), LinkKind.FACTS, new byte[] {8}))
                    .isTrue();
            assertThat(fabric.node(1).send(Fabric.name(4), LinkKind.FACTS, new byte[] {9}))
                    .isFalse();
            measured("all messages have arrived", () -> heard.containsAll(wanted));
            assertThat(heard).isEqualTo(wanted);
        }
    }

    @Test
    void a_dead_node_can_be_removed_from_the_member_list_and_can_rejoin_later() throws IOException {
        try (Fabric fabric = new Fabric(2)) {
            Membership first = fabric.start(1);
            fabric.start(2);
            Await.until("both nodes have joined", () -> fabric.agree(1, 2));
            assertThat(first.forget(Fabric.name(2))).isFalse();
            fabric.kill(2);
            Await.until("node 1 reports its seed as unreachable", () -> first.alone().isPresent());

            assertThat(first.forget(Fabric.name(2))).isTrue();

            assertThat(first.members()).extracting(Member::node).containsExactly(Fabric.name(1));
            assertThat(first.alone()).isEmpty();
            fabric.start(2);
            Await.until("the killed node has rejoined", () -> fabric.agree(1, 2));
        }
    }
}
