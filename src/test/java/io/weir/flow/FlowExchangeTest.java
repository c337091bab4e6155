package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.weir.flow.ModelTables.FlowRoute;
import io.weir.flow.ModelTables.Key;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Replication between nodes in one thread, over a simulated network with a fixed delay. */
class FlowExchangeTest {

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node node1 = nodes.add("lb-1");
    private final LockstepCluster.Node node2 = nodes.add("lb-2");

    @Test
    void a_new_peer_receives_all_flows_and_then_every_change() {
        IntStream.range(0, 5_000).forEach(node1::open);
        LockstepCluster.Node joiner = nodes.add("lb-3");
        nodes.run(Duration.ofSeconds(1));

        assertThat(joiner.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(joiner.exchange.isInSync()).isTrue();

        node1.open(5_000);
        node1.close(17);
        nodes.run(Duration.ofMillis(10));

        assertThat(joiner.tables.replicas.keySet())
                .isEqualTo(node1.tables.own.keySet())
                .hasSize(5_000);
    }

    /**
     * Weir sends TCP keepalive probes on idle connections. The network may deliver the reply to any node, including one
     * that has just joined. That node can handle the reply only if it already knows the flow.
     */
    @Test
    void tcp_keepalive_probes_are_delayed_until_a_new_peer_has_received_all_flows() {
        nodes.run(Duration.ofSeconds(1));
        nodes.openAndReplicate(node1, 100);
        long before = node1.tables.probeRequests;

        LockstepCluster.Node joiner = nodes.add("lb-3");
        for (int step = 0; step < 10_000 && node1.tables.probeRequests == before; step++) {
            nodes.step();
        }

        assertThat((long) node1.tables.probeRequests).isEqualTo(before + 1);
        assertThat(joiner.tables.replicas).hasSize(100);
    }

    @Test
    void flows_that_change_during_the_initial_sync_are_replicated_correctly() {
        IntStream.range(0, 20_000).forEach(node1::open);
        LockstepCluster.Node joiner = nodes.add("lb-3");
        for (int i = 0; i < 20_000; i += 7) {
            node1.close(i);
            node1.open(20_000 + i);
            if (i % 3 == 0) {
                node1.open(i, "10.1.0.2:8080");
            }
            nodes.step();
        }
        nodes.run(Duration.ofSeconds(1));

        assertThat(replicaRoutes(joiner.tables)).isEqualTo(ownRoutes(node1.tables));
        assertThat(nodes.status(node1).peers().get(joiner.id).restarts()).isZero();
    }

    @Test
    void a_replicated_flow_has_the_correct_age_even_if_the_sending_node_stalled() {
        nodes.run(Duration.ofSeconds(1));
        long start = nodes.now();
        node1.exchange.owners.onChange(true, Flows.numbered(1), start, start);
        nodes.advanceClock(Duration.ofMillis(400));
        node1.exchange.owners.onChange(true, Flows.numbered(2), start, nodes.now());
        nodes.run(Duration.ofMillis(10));
        node1.exchange.owners.onChange(true, Flows.numbered(3), start, nodes.now());
        nodes.run(Duration.ofMillis(10));

        for (int number = 1; number <= 3; number++) {
            assertThat(node2.tables.replicas.get(LockstepCluster.key(number)).createdAt())
                    .as("flow %d", number)
                    .isCloseTo(start - Flows.numbered(number).age().toNanos(), within(10_000_000L));
        }
    }

    @Test
    void all_flows_are_resent_when_the_data_path_loses_a_flow_event() {
        nodes.openAndReplicate(node1, 100);

        node1.tables.own.remove(LockstepCluster.key(3));
        node1.tables.own.put(LockstepCluster.key(1_000), node1.tables.own.get(LockstepCluster.key(4)));
        node1.tables.lostEvents++;
        nodes.run(Duration.ofSeconds(1));

        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(nodes.status(node1).peers().get(node2.id).restarts()).isEqualTo(1);
    }

    @Test
    void a_checksum_mismatch_is_repaired_by_resending_only_the_affected_bucket() {
        nodes.openAndReplicate(node1, 5_000);
        long before = nodes.status(node1).peers().get(node2.id).sentBytes();

        openWithLostEvent(node1, 5_000);
        assertThat(node2.tables.replicas).hasSize(5_000);
        nodes.run(LockstepCluster.DIGEST_INTERVAL.multipliedBy(2));

        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(node2.exchange.isInSync()).isTrue();
        ReplicationStatus.Peer peer = nodes.status(node1).peers().get(node2.id);
        assertThat(peer.restarts()).isZero();
        assertThat(peer.sentBytes() - before).isLessThan(20_000); // far less than a full resync would send
        assertThat(nodes.status(node2).peers().get(node1.id).repairs()).isEqualTo(1);
    }

    @Test
    void a_node_is_out_of_sync_until_a_digest_mismatch_is_repaired() {
        nodes.run(Duration.ofMillis(500));
        openWithLostEvent(node1, 1);
        nodes.compareDigests(node2);
        assertThat(node2.exchange.isInSync()).isFalse();
        nodes.run(Duration.ofMillis(500));

        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(node2.exchange.isInSync()).isTrue();
    }

    @Test
    void a_digest_comparison_restores_a_flow_that_a_peer_missed() {
        nodes.run(Duration.ofMillis(500));
        openWithLostEvent(node1, 1);
        nodes.compareDigests(node1);
        nodes.run(Duration.ofMillis(500));

        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
    }

    /** Opens a flow, but removes it from the replication frames, so that the peers do not learn of it. */
    private void openWithLostEvent(LockstepCluster.Node node, int number) {
        nodes.frameFilter = frame -> FlowFrameReader.read(frame) instanceof FlowFrame.Changes changes
                ? FlowFrameWriter.write(new FlowFrame.Changes(changes.head(), List.of()))
                : frame;
        node.open(number);
        nodes.run(Duration.ofMillis(10));
        nodes.frameFilter = frame -> frame;
        assertThat(nodes.status(node).unprotected()).isZero();
    }

    @Test
    void a_malformed_or_missing_frame_restarts_the_replication_stream() {
        for (byte[] broken : new byte[][] {{FlowFrameWriter.VERSION, 2, 3}, {}}) {
            nodes.frameFilter = frame -> FlowFrameReader.read(frame) instanceof FlowFrame.Changes ? broken : frame;
            node1.open(1);
            nodes.run(Duration.ofMillis(10));
            nodes.frameFilter = frame -> frame;
            nodes.run(Duration.ofSeconds(3));

            assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
            assertThat(node2.exchange.isInSync()).isTrue();
            node1.close(1);
        }
        // The loop delivered only one malformed frame. The empty array simulated a lost frame.
        assertThat(nodes.status(node2).malformed()).isEqualTo(1);
    }

    @Test
    void a_frame_of_an_unknown_version_is_counted_and_not_answered() {
        nodes.run(Duration.ofSeconds(1));
        long sent = nodes.status(node2).peers().get(node1.id).sentBytes();
        node2.exchange.onFrame(node1.id, new byte[] {1, 2, 3}, 0);

        assertThat(nodes.status(node2).otherVersion()).isEqualTo(1);
        assertThat(nodes.status(node2).malformed()).isZero();
        assertThat(nodes.status(node2).peers().get(node1.id).sentBytes()).isEqualTo(sent);
        assertThat(node2.exchange.isInSync()).isTrue();
    }

    @Test
    void replication_recovers_after_a_failed_write_to_the_flow_table() {
        nodes.run(Duration.ofSeconds(1));
        node2.tables.failOnPut = true;
        node1.open(1);
        assertThatThrownBy(() -> nodes.run(Duration.ofMillis(10))).hasMessage("simulated kernel error");
        assertThat(node2.exchange.isInSync()).isFalse();

        node2.tables.failOnPut = false;
        nodes.run(Duration.ofSeconds(2));
        assertThat(node2.tables.replicas).hasSize(1);
        assertThat(node2.exchange.isInSync()).isTrue();
    }

    @Test
    void all_flows_count_as_unreplicated_while_no_peer_is_alive() {
        nodes.kill(node2);
        node1.open(1);
        node1.open(2);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(node1).unprotected()).isEqualTo(2);

        nodes.start(node2, false);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(node1).unprotected()).isZero();
    }

    /** The peer stops reading while 120,000 flows are opened. When it resumes, it must still get all of them. */
    @Test
    void the_send_queue_for_a_stalled_peer_is_bounded() {
        nodes.run(Duration.ofSeconds(1));
        nodes.maxInTransit = 0;
        for (int i = 0; i < 120_000; i++) {
            node1.open(i);
            if (i % 1_000 == 0) {
                nodes.step();
                assertThat(nodes.status(node1).peers().get(node2.id).underwayBytes())
                        .isLessThanOrEqualTo(OutgoingStream.MAX_UNACKNOWLEDGED_BYTES);
            }
        }
        assertThat(nodes.status(node1).unprotected()).isEqualTo(120_000);
        assertThat(node2.tables.replicas).isEmpty();

        nodes.maxInTransit = 1_000;
        nodes.run(Duration.ofSeconds(3));
        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(nodes.status(node1).unprotected()).isZero();
    }

    @Test
    void a_node_requests_the_missing_flows_when_its_table_is_no_longer_full() {
        node2.tables.capacity = 160;
        nodes.openAndReplicate(node1, 200);
        assertThat(node2.tables.replicas).hasSize(160);
        assertThat(nodes.status(node2).peers().get(node1.id).refused()).isEqualTo(40);
        assertThat(node2.exchange.isInSync()).isTrue();

        node2.tables.capacity = 1_000;
        nodes.run(Duration.ofSeconds(12));
        assertThat(node2.tables.replicas).hasSize(200);
    }

    @Test
    void a_node_with_a_full_table_does_not_keep_requesting_the_excess_flows() {
        node2.tables.capacity = 100;
        IntStream.range(0, 1_000).forEach(node1::open);
        nodes.run(Duration.ofSeconds(10));
        assertThat(node2.tables.replicas).hasSize(100);
        assertThat(nodes.status(node2).peers().get(node1.id).refused()).isEqualTo(900);
        assertThat(nodes.status(node2).peers().get(node1.id).restarts()).isZero();
        assertThat(node2.exchange.isInSync()).isFalse();

        IntStream.range(0, 950).forEach(node1::close);
        nodes.run(Duration.ofSeconds(10));
        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(node2.exchange.isInSync()).isTrue();
    }

    @Test
    void a_replica_that_cannot_be_stored_is_requested_again_with_exponential_backoff() {
        nodes.run(Duration.ofSeconds(1));
        node2.tables.rejectedKey = Optional.of(LockstepCluster.key(1));
        node1.open(1);
        nodes.run(Duration.ofMinutes(10));

        // Expect six retries, at intervals of 10, 20, 40, 80, 160 and 160 seconds.
        assertThat(nodes.status(node2).peers().get(node1.id).repairs()).isEqualTo(6);
        assertThat(node2.exchange.isInSync()).isTrue();
    }

    @Test
    void replication_recovers_from_a_link_that_broke_in_one_direction() {
        nodes.run(Duration.ofSeconds(1));
        node2.exchange.onLinkDown(node1.id); // node2 can no longer send to node1
        node1.open(1);
        nodes.run(Duration.ofMillis(10));
        assertThat(nodes.status(node1).unprotected()).isEqualTo(1);

        nodes.relink(node2, node1);
        node2.open(2);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(node1).unprotected()).isZero();
        assertThat(nodes.status(node2).unprotected()).isZero();
        assertThat(node2.tables.replicas.keySet()).isEqualTo(node1.tables.own.keySet());
        assertThat(node1.tables.replicas.keySet()).isEqualTo(node2.tables.own.keySet());
        assertThat(nodes.status(node1).peers().get(node2.id).restarts()).isZero();
    }

    @Test
    void the_replication_lag_is_the_time_from_a_flow_event_to_its_acknowledgement() {
        nodes.run(Duration.ofSeconds(1));
        for (int i = 0; i < 100; i++) {
            node1.open(i);
            nodes.run(Duration.ofMillis(20));
        }

        ReplicationStatus status = nodes.status(node1);
        assertThat(status.lagMedian()).isBetween(Duration.ofMillis(1), Duration.ofMillis(5));
        assertThat(status.lag99()).isBetween(status.lagMedian(), Duration.ofMillis(5));
    }

    private static Map<Key, FlowRoute> replicaRoutes(ModelTables tables) {
        return tables.replicas.entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().route()));
    }

    private static Map<Key, FlowRoute> ownRoutes(ModelTables tables) {
        return tables.own.entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().route()));
    }

    @Test
    void the_initial_sync_time_does_not_depend_on_the_uptime_of_the_peer() {
        assertThat(stepsToJoinAfter(Duration.ofHours(1))).isEqualTo(stepsToJoinAfter(Duration.ofSeconds(1)));
    }

    private static int stepsToJoinAfter(Duration uptime) {
        LockstepCluster cluster = new LockstepCluster();
        LockstepCluster.Node first = cluster.add("lb-1");
        IntStream.range(0, 5_000).forEach(first::open);
        cluster.advanceClock(uptime);
        LockstepCluster.Node joiner = cluster.add("lb-2");
        int steps = 0;
        while (!joiner.exchange.isInSync() && steps < 1_000) {
            cluster.step();
            steps++;
        }
        assertThat(joiner.tables.replicas).hasSize(5_000);
        assertThat(joiner.exchange.progress()).isPositive();
        return steps;
    }

    @Test
    void flows_return_to_their_previous_owner_when_the_current_owner_disables_replication() {
        LockstepCluster.Node third = nodes.add("lb-3");
        nodes.openAndReplicate(node1, 3_000);
        IntStream.range(0, 3_000).forEach(node2::receivePacket);
        nodes.run(Duration.ofMillis(100));
        nodes.leave(node2);
        assertThat(third.tables.count(node2.id)).isEqualTo(3_000);

        nodes.startWithoutReplication(node2);
        nodes.run(Duration.ofMillis(100));

        assertThat(third.tables.count(node1.id)).isEqualTo(3_000);
    }

    @Test
    void a_joining_node_receives_progress_updates_during_its_initial_flow_sync() {
        LockstepCluster cluster = new LockstepCluster();
        LockstepCluster.Node owner = cluster.add("lb-1");
        IntStream.range(0, 20_000).forEach(owner::open);
        LockstepCluster.Node first = cluster.add("lb-2");
        cluster.run(Duration.ofMillis(5));
        LockstepCluster.Node second = cluster.add("lb-3");
        for (int round = 0; round < 4; round++) {
            long before = second.exchange.progress();
            cluster.advanceClock(Duration.ofSeconds(1));
            cluster.run(Duration.ofMillis(4));
            assertThat(first.exchange.isInSync()).isFalse();
            assertThat(second.tables.replicas).isEmpty();
            assertThat(second.exchange.progress()).isGreaterThan(before);
        }
        cluster.run(Duration.ofSeconds(1));

        assertThat(second.tables.replicas).hasSize(20_000);
        assertThat(cluster.status(owner).peers().get(second.id).restarts()).isZero();
    }
}
