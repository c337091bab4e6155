package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.weir.flow.ModelTables.Key;
import io.weir.flow.ModelTables.Way;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Replication between nodes in one thread, over a simulated network with a fixed delay. */
class FlowExchangeTest {

    private final SideBySide nodes = new SideBySide();
    private final SideBySide.Node one = nodes.add("lb-1");
    private final SideBySide.Node two = nodes.add("lb-2");

    @Test
    void a_new_peer_receives_all_flows_and_then_every_change() {
        IntStream.range(0, 5_000).forEach(one::open);
        SideBySide.Node late = nodes.add("lb-3");
        nodes.run(Duration.ofSeconds(1));

        assertThat(late.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(late.exchange.isInSync()).isTrue();

        one.open(5_000);
        one.close(17);
        nodes.run(Duration.ofMillis(10));

        assertThat(late.tables.shadows.keySet())
                .isEqualTo(one.tables.own.keySet())
                .hasSize(5_000);
    }

    /**
     * Weir sends TCP keepalive probes on idle connections. The network may deliver the reply to any node, including one
     * that has just joined. That node can handle the reply only if it already knows the flow.
     */
    @Test
    void idle_connections_are_not_probed_until_a_new_peer_has_received_all_flows() {
        nodes.run(Duration.ofSeconds(1));
        nodes.carry(one, 100);
        long before = one.tables.probeRequests;

        SideBySide.Node late = nodes.add("lb-3");
        for (int step = 0; step < 10_000 && one.tables.probeRequests == before; step++) {
            nodes.step();
        }

        assertThat((long) one.tables.probeRequests).isEqualTo(before + 1);
        assertThat(late.tables.shadows).hasSize(100);
    }

    @Test
    void flows_that_change_during_the_initial_sync_are_replicated_correctly() {
        IntStream.range(0, 20_000).forEach(one::open);
        SideBySide.Node late = nodes.add("lb-3");
        for (int i = 0; i < 20_000; i += 7) {
            one.close(i);
            one.open(20_000 + i);
            if (i % 3 == 0) {
                one.open(i, "10.1.0.2:8080");
            }
            nodes.step();
        }
        nodes.run(Duration.ofSeconds(1));

        assertThat(ways(late.tables)).isEqualTo(ownWays(one.tables));
        assertThat(nodes.status(one).peers().get(late.id).restarts()).isZero();
    }

    @Test
    void a_replicated_flow_has_the_correct_age_even_if_the_sending_node_stalled() {
        nodes.run(Duration.ofSeconds(1));
        long began = nodes.now();
        one.exchange.owners.changed(true, Flows.numbered(1), began, began);
        nodes.skip(Duration.ofMillis(400));
        one.exchange.owners.changed(true, Flows.numbered(2), began, nodes.now());
        nodes.run(Duration.ofMillis(10));
        one.exchange.owners.changed(true, Flows.numbered(3), began, nodes.now());
        nodes.run(Duration.ofMillis(10));

        for (int number = 1; number <= 3; number++) {
            assertThat(two.tables.shadows.get(SideBySide.key(number)).created())
                    .as("flow %d", number)
                    .isCloseTo(began - Flows.numbered(number).age().toNanos(), within(10_000_000L));
        }
    }

    @Test
    void all_flows_are_resent_when_the_data_path_loses_a_flow_event() {
        nodes.carry(one, 100);

        one.tables.own.remove(SideBySide.key(3));
        one.tables.own.put(SideBySide.key(1_000), one.tables.own.get(SideBySide.key(4)));
        one.tables.lost++;
        nodes.run(Duration.ofSeconds(1));

        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(nodes.status(one).peers().get(two.id).restarts()).isEqualTo(1);
    }

    @Test
    void a_node_resends_only_the_flows_of_the_bucket_whose_checksum_differs() {
        nodes.carry(one, 5_000);
        long before = nodes.status(one).peers().get(two.id).sentBytes();

        openWithLostEvent(one, 5_000);
        assertThat(two.tables.shadows).hasSize(5_000);
        nodes.run(SideBySide.DIGESTS.multipliedBy(2));

        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(two.exchange.isInSync()).isTrue();
        ReplicationStatus.Peer peer = nodes.status(one).peers().get(two.id);
        assertThat(peer.restarts()).isZero();
        assertThat(peer.sentBytes() - before).isLessThan(20_000); // far less than a full resync would send
        assertThat(nodes.status(two).peers().get(one.id).repairs()).isEqualTo(1);
    }

    @Test
    void a_node_is_out_of_sync_until_a_digest_mismatch_is_repaired() {
        nodes.run(Duration.ofMillis(500));
        openWithLostEvent(one, 1);
        nodes.compare(two);
        assertThat(two.exchange.isInSync()).isFalse();
        nodes.run(Duration.ofMillis(500));

        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(two.exchange.isInSync()).isTrue();
    }

    @Test
    void a_digest_comparison_restores_a_flow_that_a_peer_missed() {
        nodes.run(Duration.ofMillis(500));
        openWithLostEvent(one, 1);
        nodes.compare(one);
        nodes.run(Duration.ofMillis(500));

        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
    }

    /** Opens a flow, but removes it from the replication frames, so that the peers do not learn of it. */
    private void openWithLostEvent(SideBySide.Node node, int number) {
        nodes.damage = frame -> FlowFrameReader.read(frame) instanceof FlowFrame.Changes changes
                ? FlowFrameWriter.write(new FlowFrame.Changes(changes.head(), List.of()))
                : frame;
        node.open(number);
        nodes.run(Duration.ofMillis(10));
        nodes.damage = frame -> frame;
        assertThat(nodes.status(node).unprotected()).isZero();
    }

    @Test
    void a_malformed_or_missing_frame_restarts_the_replication_stream() {
        for (byte[] broken : new byte[][] {{FlowFrameWriter.VERSION, 2, 3}, {}}) {
            nodes.damage = frame -> FlowFrameReader.read(frame) instanceof FlowFrame.Changes ? broken : frame;
            one.open(1);
            nodes.run(Duration.ofMillis(10));
            nodes.damage = frame -> frame;
            nodes.run(Duration.ofSeconds(3));

            assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
            assertThat(two.exchange.isInSync()).isTrue();
            one.close(1);
        }
        // Only the first of the two bad frames counts as malformed. The simulated network dropped the second.
        assertThat(nodes.status(two).malformed()).isEqualTo(1);
    }

    @Test
    void a_frame_of_an_unknown_version_is_counted_and_not_answered() {
        nodes.run(Duration.ofSeconds(1));
        long sent = nodes.status(two).peers().get(one.id).sentBytes();
        two.exchange.frame(one.id, new byte[] {1, 2, 3}, 0);

        assertThat(nodes.status(two).otherVersion()).isEqualTo(1);
        assertThat(nodes.status(two).malformed()).isZero();
        assertThat(nodes.status(two).peers().get(one.id).sentBytes()).isEqualTo(sent);
        assertThat(two.exchange.isInSync()).isTrue();
    }

    @Test
    void a_node_requests_the_flows_of_a_peer_again_if_the_kernel_failed_to_store_them() {
        nodes.run(Duration.ofSeconds(1));
        two.tables.fails = true;
        one.open(1);
        assertThatThrownBy(() -> nodes.run(Duration.ofMillis(10))).hasMessage("simulated kernel error");
        assertThat(two.exchange.isInSync()).isFalse();

        two.tables.fails = false;
        nodes.run(Duration.ofSeconds(2));
        assertThat(two.tables.shadows).hasSize(1);
        assertThat(two.exchange.isInSync()).isTrue();
    }

    @Test
    void all_flows_count_as_unreplicated_while_no_peer_is_alive() {
        nodes.kill(two);
        one.open(1);
        one.open(2);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(one).unprotected()).isEqualTo(2);

        nodes.start(two, false);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(one).unprotected()).isZero();
    }

    /** The peer stops reading while 120,000 flows are opened. When it resumes, it must still get all of them. */
    @Test
    void the_send_queue_for_a_stalled_peer_is_bounded() {
        nodes.run(Duration.ofSeconds(1));
        nodes.room = 0;
        for (int i = 0; i < 120_000; i++) {
            one.open(i);
            if (i % 1_000 == 0) {
                nodes.step();
                assertThat(nodes.status(one).peers().get(two.id).underwayBytes())
                        .isLessThanOrEqualTo(OutgoingStream.MAX_UNACKNOWLEDGED_BYTES);
            }
        }
        assertThat(nodes.status(one).unprotected()).isEqualTo(120_000);
        assertThat(two.tables.shadows).isEmpty();

        nodes.room = 1_000;
        nodes.run(Duration.ofSeconds(3));
        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(nodes.status(one).unprotected()).isZero();
    }

    @Test
    void a_node_requests_the_missing_flows_when_its_table_is_no_longer_full() {
        two.tables.capacity = 160;
        nodes.carry(one, 200);
        assertThat(two.tables.shadows).hasSize(160);
        assertThat(nodes.status(two).peers().get(one.id).refused()).isEqualTo(40);
        assertThat(two.exchange.isInSync()).isTrue();

        two.tables.capacity = 1_000;
        nodes.run(Duration.ofSeconds(12));
        assertThat(two.tables.shadows).hasSize(200);
    }

    @Test
    void a_node_with_a_full_table_does_not_keep_requesting_the_excess_flows() {
        two.tables.capacity = 100;
        IntStream.range(0, 1_000).forEach(one::open);
        nodes.run(Duration.ofSeconds(10));
        assertThat(two.tables.shadows).hasSize(100);
        assertThat(nodes.status(two).peers().get(one.id).refused()).isEqualTo(900);
        assertThat(nodes.status(two).peers().get(one.id).restarts()).isZero();
        assertThat(two.exchange.isInSync()).isFalse();

        IntStream.range(0, 950).forEach(one::close);
        nodes.run(Duration.ofSeconds(10));
        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(two.exchange.isInSync()).isTrue();
    }

    @Test
    void a_replica_that_cannot_be_stored_is_requested_again_with_exponential_backoff() {
        nodes.run(Duration.ofSeconds(1));
        two.tables.unwanted = Optional.of(SideBySide.key(1));
        one.open(1);
        nodes.run(Duration.ofMinutes(10));

        // The retries come after 10, 20, 40 and 80 seconds, and then every 160 seconds.
        assertThat(nodes.status(two).peers().get(one.id).repairs()).isEqualTo(6);
        assertThat(two.exchange.isInSync()).isTrue();
    }

    @Test
    void replication_recovers_from_a_link_that_broke_in_one_direction() {
        nodes.run(Duration.ofSeconds(1));
        two.exchange.down(one.id); // breaks the link that carries the acknowledgements from node two to node one
        one.open(1);
        nodes.run(Duration.ofMillis(10));
        assertThat(nodes.status(one).unprotected()).isEqualTo(1);

        nodes.relink(two, one);
        two.open(2);
        nodes.run(Duration.ofSeconds(1));
        assertThat(nodes.status(one).unprotected()).isZero();
        assertThat(nodes.status(two).unprotected()).isZero();
        assertThat(two.tables.shadows.keySet()).isEqualTo(one.tables.own.keySet());
        assertThat(one.tables.shadows.keySet()).isEqualTo(two.tables.own.keySet());
        assertThat(nodes.status(one).peers().get(two.id).restarts()).isZero();
    }

    @Test
    void the_replication_lag_is_the_time_from_a_flow_event_to_its_acknowledgement() {
        nodes.run(Duration.ofSeconds(1));
        for (int i = 0; i < 100; i++) {
            one.open(i);
            nodes.run(Duration.ofMillis(20));
        }

        ReplicationStatus status = nodes.status(one);
        assertThat(status.lagMedian()).isBetween(Duration.ofMillis(1), Duration.ofMillis(5));
        assertThat(status.lag99()).isBetween(status.lagMedian(), Duration.ofMillis(5));
    }

    private static Map<Key, Way> ways(ModelTables tables) {
        return tables.shadows.entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().way()));
    }

    private static Map<Key, Way> ownWays(ModelTables tables) {
        return tables.own.entrySet().stream()
                .collect(Collectors.toMap(
                        Map.Entry::getKey, entry -> entry.getValue().way()));
    }

    @Test
    void a_new_node_syncs_equally_fast_whether_its_peer_has_run_for_a_second_or_an_hour() {
        assertThat(stepsToJoinAfter(Duration.ofHours(1))).isEqualTo(stepsToJoinAfter(Duration.ofSeconds(1)));
    }

    private static int stepsToJoinAfter(Duration alone) {
        SideBySide cluster = new SideBySide();
        SideBySide.Node first = cluster.add("lb-1");
        IntStream.range(0, 5_000).forEach(first::open);
        cluster.skip(alone);
        SideBySide.Node late = cluster.add("lb-2");
        int steps = 0;
        while (!late.exchange.isInSync() && steps < 1_000) {
            cluster.step();
            steps++;
        }
        assertThat(late.tables.shadows).hasSize(5_000);
        assertThat(late.exchange.progress()).isPositive();
        return steps;
    }

    @Test
    void flows_return_to_their_previous_owner_when_the_current_owner_disables_replication() {
        SideBySide.Node third = nodes.add("lb-3");
        nodes.carry(one, 3_000);
        IntStream.range(0, 3_000).forEach(two::packet);
        nodes.run(Duration.ofMillis(100));
        nodes.leave(two);
        assertThat(third.tables.count(two.id)).isEqualTo(3_000);

        nodes.startUnshared(two);
        nodes.run(Duration.ofMillis(100));

        assertThat(third.tables.count(one.id)).isEqualTo(3_000);
    }

    @Test
    void a_joining_node_receives_progress_updates_during_its_initial_flow_sync() {
        SideBySide cluster = new SideBySide();
        SideBySide.Node carrier = cluster.add("lb-1");
        IntStream.range(0, 20_000).forEach(carrier::open);
        SideBySide.Node first = cluster.add("lb-2");
        cluster.run(Duration.ofMillis(5));
        SideBySide.Node second = cluster.add("lb-3");
        for (int round = 0; round < 4; round++) {
            long before = second.exchange.progress();
            cluster.skip(Duration.ofSeconds(1));
            cluster.run(Duration.ofMillis(4));
            assertThat(first.exchange.isInSync()).isFalse();
            assertThat(second.tables.shadows).isEmpty();
            assertThat(second.exchange.progress()).isGreaterThan(before);
        }
        cluster.run(Duration.ofSeconds(1));

        assertThat(second.tables.shadows).hasSize(20_000);
        assertThat(cluster.status(carrier).peers().get(second.id).restarts()).isZero();
    }
}
