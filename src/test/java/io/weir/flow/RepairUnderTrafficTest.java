// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the repair of hash buckets while flows open and close. The repair scans the flow table, so it sees a change
 * before the change's event has arrived from the data path.
 */
class RepairUnderTrafficTest {

    private static final int FLOWS = 100;
    private static final CloseFlags DELETED = new CloseFlags(CloseFlags.DELETED);

    private final LockstepCluster nodes = new LockstepCluster();
    private final LockstepCluster.Node owner = nodes.add("lb-1");
    private final LockstepCluster.Node peer = nodes.add("lb-2");
    private final List<Runnable> delayedEvents = new ArrayList<>();

    @BeforeEach
    void replicateFlowsAndDelayFurtherEvents() {
        nodes.openAndReplicate(owner, FLOWS);
        owner.tables.onEvent((open, flow) ->
                delayedEvents.add(() -> owner.exchange.owners.onChange(open, flow, nodes.now(), nodes.now())));
    }

    @Test
    void a_repair_does_not_restart_the_stream() {
        replaceAllFlows();
        requestBucket(peer, 0);
        nodes.run(Duration.ofMillis(50));
        deliverEvents();

        assertRepairedWithoutRestart(peer);
    }

    @Test
    void two_peers_can_repair_different_buckets_in_one_scan() {
        LockstepCluster.Node third = nodes.add("lb-3");
        nodes.run(Duration.ofSeconds(1));
        replaceAllFlows();
        requestBucket(peer, 0);
        IntStream.range(1, FLOWS).forEach(number -> requestBucket(third, number));
        nodes.run(Duration.ofMillis(50));
        deliverEvents();

        assertRepairedWithoutRestart(peer);
        assertRepairedWithoutRestart(third);
    }

    /** Without the replica, the peer could not answer the connection's packets with RSTs. */
    @Test
    void a_deletion_still_finds_the_replica_if_a_repair_has_overtaken_it() {
        owner.tables.closeFlags.put(LockstepCluster.key(0), DELETED);
        owner.close(0);
        requestBucket(peer, 0);
        nodes.run(Duration.ofMillis(50));
        deliverEvents();

        assertRepairedWithoutRestart(peer);
        assertThat(peer.tables.closeFlags).containsEntry(LockstepCluster.key(0), DELETED);
    }

    @Test
    void the_periodic_scan_finds_a_lost_event_even_if_repairs_are_frequent() {
        owner.open(FLOWS);
        int lostBucket = bucketOf(FLOWS);
        int other = IntStream.range(0, FLOWS)
                .filter(number -> bucketOf(number) != lostBucket)
                .findFirst()
                .orElseThrow();
        for (int minute = 0; minute < 12; minute++) {
            requestBucket(peer, other);
            nodes.run(LockstepCluster.DIGEST_INTERVAL);
            nodes.advanceClock(Duration.ofMinutes(1));
        }

        assertThat(peer.tables.replicas).containsKey(LockstepCluster.key(FLOWS));
    }

    private void replaceAllFlows() {
        IntStream.range(0, FLOWS).forEach(owner::close);
        IntStream.range(FLOWS, 2 * FLOWS).forEach(owner::open);
    }

    private int bucketOf(int number) {
        return owner.exchange.owners.ownBucket(Flows.numbered(number));
    }

    private void requestBucket(LockstepCluster.Node requester, int number) {
        BitSet buckets = new BitSet();
        buckets.set(bucketOf(number));
        owner.exchange.owners.outgoing(requester.id).orElseThrow().resend(buckets);
    }

    private void deliverEvents() {
        delayedEvents.forEach(Runnable::run);
        nodes.run(Duration.ofSeconds(1));
    }

    private void assertRepairedWithoutRestart(LockstepCluster.Node node) {
        ReplicationStatus.Peer stream = nodes.status(node).peers().get(owner.id);
        assertThat(stream.restarts()).as("restarts").isZero();
        assertThat(stream.repairs()).as("repairs").isEqualTo(1);
        assertThat(node.tables.replicas.keySet()).isEqualTo(owner.tables.own.keySet());
        assertThat(node.exchange.isInSync()).isTrue();
    }
}
