package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.LinkRefusal;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.cluster.revision.ConfigFrame;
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
import java.util.ArrayList;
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

    /** Shorter than the join timeout, so that a test cannot pass just because the node gave up joining. */
    private static final Duration BEFORE_JOIN_TIMEOUT = PeerSearch.JOIN_TIMEOUT.minusSeconds(5);

    private static void awaitAndPrintTime(String description, BooleanSupplier condition) {
        long startNanos = System.nanoTime();
        Await.until(description, condition);
        System.out.printf("%s: %d ms%n", description, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos));
    }

    @Test
    void nodes_can_rejoin_after_a_crash_and_after_a_clean_shutdown() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            for (int i = 1; i <= 3; i++) {
                cluster.start(i);
            }
            awaitAndPrintTime("three nodes have joined", () -> cluster.hasConverged(1, 2, 3));
            Subscription<MembershipEvent> events = cluster.node(1).subscribe(100);
            cluster.kill(3);
            awaitAndPrintTime("a node that was killed is dead", () -> cluster.hasConverged(1, 2));
            assertThat(events.take(10))
                    .anyMatch(event ->
                            event.change() == MemberChange.DEAD && event.node().equals(LoopbackCluster.name(3)));
            cluster.start(3);
            awaitAndPrintTime("the killed node has rejoined", () -> cluster.hasConverged(1, 2, 3));
            cluster.node(2).close();
            awaitAndPrintTime("a node that stopped has left", () -> cluster.hasConverged(1, 3));
            assertThat(events.take(10))
                    .anyMatch(event ->
                            event.change() == MemberChange.LEAVE && event.node().equals(LoopbackCluster.name(2)));
            cluster.start(2);
            awaitAndPrintTime("the stopped node has rejoined", () -> cluster.hasConverged(1, 2, 3));
        }
    }

    @Test
    void a_node_that_closes_without_a_leave_message_is_reported_as_dead() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            cluster.start(1);
            cluster.start(2).setAnnouncesLeave(false);
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            Subscription<MembershipEvent> events = cluster.node(1).subscribe(100);

            cluster.node(2).close();

            Await.until("the first node is alone", () -> cluster.hasConverged(1));
            assertThat(events.take(10))
                    .extracting(MembershipEvent::change)
                    .contains(MemberChange.DEAD)
                    .doesNotContain(MemberChange.LEAVE);
        }
    }

    @Test
    void held_configuration_frames_reach_a_receiver_that_is_set_later() throws Exception {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            ConfigLinks held = cluster.start(2).configs();
            held.holdFrames();
            ConfigFrame sent = new ConfigFrame.Forget(new NodeId("gone"));
            byte[] frame = sent.bytes();
            Thread reader = Thread.ofPlatform().start(() -> held.receive(LoopbackCluster.name(1), frame));
            Await.until(
                    "the reader waits or has dropped the frame",
                    () -> Set.of(Thread.State.WAITING, Thread.State.TERMINATED).contains(reader.getState()));
            List<ConfigFrame> received = new ArrayList<>();

            held.onFrame((_, content) -> received.add(content));
            reader.join();

            assertThat(received).containsExactly(sent);
        }
    }

    @Test
    void a_node_does_not_wait_for_seeds_that_it_cannot_join() throws IOException {
        // The first seed uses a different cluster key, the second is stopped, and the third is unreachable.
        try (LoopbackCluster cluster = new LoopbackCluster(2);
                ServerSocket unresponsive = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                // Two connections fill the backlog, so the kernel drops further SYNs.
                Socket _ = new Socket(unresponsive.getInetAddress(), unresponsive.getLocalPort());
                Socket _ = new Socket(unresponsive.getInetAddress(), unresponsive.getLocalPort())) {
            PeerAddress wrongKeyPeer = cluster.start(
                            2, LoopbackCluster.name(2), OTHER_KEYS, LoopbackCluster.FAST_DETECTION)
                    .address();
            Membership node = cluster.start(1);
            node.seeds(List.of(
                    new Seed(wrongKeyPeer.host(), wrongKeyPeer.port()),
                    new Seed(wrongKeyPeer.host(), wrongKeyPeer.port() + 1),
                    new Seed(unresponsive.getInetAddress().getHostAddress(), unresponsive.getLocalPort())));
            assertThat(node.joining()).isNotEmpty();
            Await.until(
                    "the node stops waiting for its seeds",
                    BEFORE_JOIN_TIMEOUT,
                    () -> node.joining().isEmpty());
        }
    }

    @Test
    void a_joining_node_does_not_wait_for_a_seed_that_closes_every_connection() throws IOException {
        // Node 2 is never started. The TCP relay in front of it still accepts connections, and then closes them.
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            Membership node = cluster.start(1);
            Await.until(
                    "the node stops waiting for its seeds",
                    BEFORE_JOIN_TIMEOUT,
                    () -> node.joining().isEmpty());
        }
    }

    @Test
    void a_node_that_restarts_quickly_is_not_declared_dead() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            cluster.start(1);
            cluster.start(2);
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            Subscription<MembershipEvent> events = cluster.node(1).subscribe(100);
            cluster.kill(2);
            Membership restarted = cluster.start(2);
            awaitAndPrintTime(
                    "node 1 knows the new boot id",
                    () -> cluster.node(1).members().stream()
                            .anyMatch(member -> member.bootId().equals(restarted.bootId())));
            assertThat(events.take(10)).noneMatch(event -> event.change() == MemberChange.DEAD);
        }
    }

    @Test
    void a_new_node_at_the_address_of_a_killed_node_becomes_a_member() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            cluster.start(1);
            cluster.start(2);
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            Set<String> received = ConcurrentHashMap.newKeySet();
            cluster.kill(2);
            cluster.start(2, LoopbackCluster.name(3), LoopbackCluster.KEYS, LoopbackCluster.FAST_DETECTION)
                    .onFacts((sender, frame) -> received.add(sender + " " + frame[0]));
            Set<NodeId> expected = Set.of(LoopbackCluster.name(1), LoopbackCluster.name(3));
            awaitAndPrintTime(
                    "the new node has replaced the killed node as a member",
                    () -> cluster.node(1).liveNodes().equals(expected)
                            && cluster.node(2).liveNodes().equals(expected));
            Await.until("the new node receives frames", () -> {
                cluster.node(1).send(LoopbackCluster.name(3), LinkKind.FACTS, new byte[] {7});
                return received.contains("lb-1 7");
            });
        }
    }

    @Test
    void a_frame_is_not_delivered_if_the_wrong_node_answers_at_the_destination_address() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            Set<String> received = ConcurrentHashMap.newKeySet();
            for (int i = 1; i <= 3; i++) {
                int node = i;
                cluster.startWithDefaultDetection(i).onFacts((_, frame) -> received.add(node + " " + frame[0]));
            }
            Await.until("all nodes have joined", () -> cluster.hasConverged(1, 2, 3));
            cluster.redirect(2, 3);
            cluster.node(1).send(LoopbackCluster.name(2), LinkKind.FACTS, new byte[] {7});
            Await.until(
                    "the refusal is counted", () -> cluster.node(1).links().refusalCount(LinkRefusal.WRONG_NODE) > 0);
            cluster.node(1).send(LoopbackCluster.name(3), LinkKind.FACTS, new byte[] {8});
            Await.until("node 3 receives the frame addressed to it", () -> received.contains("3 8"));
            assertThat(received).containsExactly("3 8");
            assertThat(cluster.node(3).links().refusalCount(LinkRefusal.TRUNCATED))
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
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            cluster.addVip(2);
            cluster.start(1);
            cluster.start(3);
            cluster.start(2);
            Await.until("all nodes have joined", () -> cluster.hasConverged(1, 2, 3));
            AtomicLong connections = new AtomicLong();
            AtomicLong lastChangeNanos = new AtomicLong(System.nanoTime());
            Await.until("no new connection is opened for three membership sync intervals", () -> {
                long currentCount = cluster.connectionCount();
                if (connections.getAndSet(currentCount) != currentCount) {
                    lastChangeNanos.set(System.nanoTime());
                }
                return System.nanoTime() - lastChangeNanos.get() > TimeUnit.MILLISECONDS.toNanos(3L * Swim.SYNC_MILLIS);
            });
        }
    }

    @Test
    void a_partitioned_cluster_reunites_after_both_sides_declared_each_other_dead() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            for (int i = 1; i <= 3; i++) {
                cluster.start(i);
            }
            Await.until("all nodes have joined", () -> cluster.hasConverged(1, 2, 3));
            cluster.partition(1, 3);
            cluster.partition(2, 3);
            awaitAndPrintTime(
                    "both sides declare each other dead", () -> cluster.hasConverged(1, 2) && cluster.hasConverged(3));
            cluster.heal();
            awaitAndPrintTime("all are members again", () -> cluster.hasConverged(1, 2, 3));
        }
    }

    @Test
    void a_node_with_the_wrong_key_cannot_join_and_its_attempts_are_counted() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            cluster.start(1);
            cluster.start(2);
            cluster.start(3, LoopbackCluster.name(3), OTHER_KEYS, LoopbackCluster.FAST_DETECTION);
            Await.until("two have joined", () -> cluster.hasConverged(1, 2));
            Await.until(
                    "both have refused the third",
                    () -> cluster.node(1).links().refusalCount(LinkRefusal.NO_KEY) > 0
                            && cluster.node(2).links().refusalCount(LinkRefusal.NO_KEY) > 0);
            assertThat(cluster.hasConverged(1, 2) && cluster.hasConverged(3)).isTrue();
        }
    }

    @Test
    void a_lone_node_reports_its_seeds_as_unreachable_until_a_seed_answers() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            Membership first = cluster.start(1);
            Await.until(
                    "the node reports isolation", () -> first.isolationReason().isPresent());
            String message = first.isolationReason().orElseThrow();
            PeerAddress seed = cluster.start(2).members().getFirst().address();
            assertThat(message).startsWith("no seed answers: " + seed + " (");
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            Await.until(
                    "the node is no longer isolated",
                    () -> first.isolationReason().isEmpty());
        }
    }

    @Test
    void only_one_of_two_nodes_with_the_same_name_stays_in_the_cluster() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            cluster.start(1);
            cluster.start(2);
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            Membership duplicate =
                    cluster.start(3, LoopbackCluster.name(1), LoopbackCluster.KEYS, LoopbackCluster.FAST_DETECTION);
            // If two nodes have the same name, the newer node normally leaves the cluster. These two started almost
            // together, so their random ids break the tie. Either node may therefore leave.
            Await.until(
                    "one node detects the duplicate name",
                    () -> duplicate.olderDuplicate().isPresent()
                            || cluster.node(1).olderDuplicate().isPresent());
            assertThat(duplicate.olderDuplicate().isPresent())
                    .isNotEqualTo(cluster.node(1).olderDuplicate().isPresent());
        }
    }

    @Test
    void frames_are_dropped_if_their_sender_impersonates_a_member() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3)) {
            Set<Byte> received = ConcurrentHashMap.newKeySet();
            cluster.start(1);
            Membership second = cluster.start(2);
            second.onFacts((_, frame) -> received.add(frame[0]));
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            PeerAddress secondAddress = second.members().getLast().address();
            try (Links impostor = cluster.impostorLinks(3, LoopbackCluster.name(1))) {
                impostor.start();
                impostor.send(DialTarget.at(secondAddress), LinkKind.FACTS, new byte[] {1});
                Await.until("the refusal is counted", () -> second.links().refusalCount(LinkRefusal.UNWANTED) > 0);
                cluster.node(1).send(LoopbackCluster.name(2), LinkKind.FACTS, new byte[] {2});
                Await.until("the real member's frame arrives", () -> received.contains((byte) 2));
                assertThat(received).doesNotContain((byte) 1);

                cluster.kill(1);
                Await.until("the real member is declared dead", () -> cluster.hasConverged(2));
                impostor.send(DialTarget.at(secondAddress), LinkKind.FACTS, new byte[] {3});
                Await.until("the impostor's frame arrives", () -> received.contains((byte) 3));
            }
        }
    }

    @Test
    void gossip_reaches_all_nodes_but_a_direct_frame_reaches_only_its_recipient() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(3);
                Scheduler scheduler = new Scheduler()) {
            Set<String> received = ConcurrentHashMap.newKeySet();
            for (int i = 1; i <= 3; i++) {
                int node = i;
                Membership membership = cluster.startWithDefaultDetection(i);
                scheduler.consume(
                        "gossip",
                        membership.subscribeToGossip(1024),
                        content -> received.add(
                                node + " gossip " + ByteBuffer.wrap(content).getInt()));
                membership.onFacts((sender, frame) -> received.add(node + " from " + sender + " " + frame[0]));
            }
            Await.until("all nodes have joined", () -> cluster.hasConverged(1, 2, 3));
            Set<String> expected = new HashSet<>(List.of("2 from lb-1 7", "3 from lb-1 8"));
            for (int i = 0; i < 100; i++) {
                cluster.node(1).gossip(ByteBuffer.allocate(4).putInt(i).array());
                expected.addAll(List.of("2 gossip " + i, "3 gossip " + i));
            }
            assertThat(cluster.node(1).send(LoopbackCluster.name(2), LinkKind.FACTS, new byte[] {7}))
                    .isTrue();
            assertThat(cluster.node(1).send(LoopbackCluster.name(3), LinkKind.FACTS, new byte[] {8}))
                    .isTrue();
            assertThat(cluster.node(1).send(LoopbackCluster.name(4), LinkKind.FACTS, new byte[] {9}))
                    .isFalse();
            awaitAndPrintTime("all messages have arrived", () -> received.containsAll(expected));
            assertThat(received).isEqualTo(expected);
        }
    }

    @Test
    void a_dead_node_can_be_removed_from_the_member_list_and_can_rejoin_later() throws IOException {
        try (LoopbackCluster cluster = new LoopbackCluster(2)) {
            Membership first = cluster.start(1);
            cluster.start(2);
            Await.until("both nodes have joined", () -> cluster.hasConverged(1, 2));
            assertThat(first.forget(LoopbackCluster.name(2))).isFalse();
            cluster.kill(2);
            Await.until(
                    "node 1 reports its seed as unreachable",
                    () -> first.isolationReason().isPresent());

            assertThat(first.forget(LoopbackCluster.name(2))).isTrue();

            assertThat(first.members()).extracting(Member::node).containsExactly(LoopbackCluster.name(1));
            assertThat(first.isolationReason()).isEmpty();
            cluster.start(2);
            Await.until("the killed node has rejoined", () -> cluster.hasConverged(1, 2));
        }
    }
}
