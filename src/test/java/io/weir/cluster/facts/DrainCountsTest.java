package io.weir.cluster.facts;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.facts.FactFrame.Count;
import io.weir.engine.Conditions;
import io.weir.model.Cluster.Sync;
import io.weir.model.NodeId;
import io.weir.policy.Drain;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests which peers must report their connection counts before a target's drain can complete. */
class DrainCountsTest extends FactExchangeFixture {

    @Test
    void a_drain_does_not_wait_for_peers_that_have_drain_sharing_turned_off() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        assertThat(updates.participants).containsExactly(PEER);

        exchange.onFrame(
                PEER, FactWriter.digest(new FactFrame.Digest(NO_FACTS, Set.of(Kind.HEALTH), 0, List.of())), at(1));
        assertThat(updates.participants).isEmpty();
    }

    @Test
    void only_a_clean_shutdown_proves_that_an_awaited_peer_is_not_running() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        assertThat(updates.peerMayBeRunning).isTrue();

        exchange.peerLeft(PEER, at(1));
        assertThat(updates.peerMayBeRunning).isFalse();
        assertThat(updates.participants).containsExactly(PEER);

        exchange.peerUp(PEER, at(2));
        exchange.peerDied(PEER, at(3));
        assertThat(updates.peerMayBeRunning).isTrue();
    }

    @Test
    void connection_counts_for_an_earlier_drain_are_ignored() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        exchange.onFrame(PEER, facts(drain(WALL_CLOCK_MS)), at(1));
        exchange.onFrame(PEER, countFrame(WALL_CLOCK_MS - 1, 0), at(2));
        assertThat(updates.drainCounts).allMatch(Map::isEmpty);

        exchange.onFrame(PEER, countFrame(WALL_CLOCK_MS, 3), at(3));
        assertThat(updates.drainCounts.getLast()).containsExactly(Map.entry(PEER, 3L));

        exchange.onFrame(PEER, facts(drain(WALL_CLOCK_MS + 9)), at(10));
        assertThat(updates.drainCounts.getLast()).isEmpty();
    }

    @Test
    void a_drain_counts_the_connections_of_a_dead_peer_for_ten_more_seconds() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        receiveDrainAndCount(exchange, 3);
        exchange.peerDied(PEER, at(1_000));
        exchange.tick(at(10_999));
        assertThat(updates.participants).containsExactly(PEER);
        assertThat(updates.drainCounts.getLast()).containsExactly(Map.entry(PEER, 3L));

        exchange.tick(at(11_000));
        assertThat(updates.participants).isEmpty();
        assertThat(updates.drainCounts.getLast()).isEmpty();
    }

    @Test
    void a_drain_waits_until_the_flows_of_a_dead_peer_have_been_taken_over() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        Set<NodeId> peersWithUnclaimedFlows = new HashSet<>(Set.of(PEER));
        exchange.drains().setUnclaimedFlowsTest(peersWithUnclaimedFlows::contains);
        receiveDrainAndCount(exchange, 3);
        exchange.peerDied(PEER, at(1_000));
        exchange.tick(at(30_000));
        assertThat(updates.drainCounts.getLast()).containsExactly(Map.entry(PEER, 3L));

        peersWithUnclaimedFlows.clear();
        exchange.tick(at(39_999));
        assertThat(updates.participants).containsExactly(PEER);
        exchange.tick(at(40_000));
        assertThat(updates.participants).isEmpty();
        assertThat(updates.drainCounts.getLast()).isEmpty();
    }

    @Test
    void a_drain_waits_40_seconds_for_a_stopped_peer() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        receiveDrainAndCount(exchange, 3);
        exchange.peerLeft(PEER, at(1_000));
        exchange.tick(at(40_999));
        assertThat(updates.drainCounts.getLast()).containsExactly(Map.entry(PEER, 3L));

        exchange.tick(at(41_000));
        assertThat(updates.participants).isEmpty();
    }

    @Test
    void a_drain_stops_waiting_for_a_dead_peer_after_two_polling_intervals() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        exchange.drains().setCountInterval(Duration.ofSeconds(30));
        exchange.peerDied(PEER, at(0));
        exchange.tick(at(59_999));
        assertThat(updates.participants).containsExactly(PEER);

        exchange.tick(at(60_000));
        assertThat(updates.participants).isEmpty();
    }

    @Test
    void a_drain_does_not_wait_for_a_dead_peer_if_flows_are_not_replicated() {
        FactExchange exchange = exchange(new Sync(true, true, true, false, OptionalInt.empty()));
        receiveDrainAndCount(exchange, 3);
        exchange.peerDied(PEER, at(1_000));

        assertThat(updates.participants).isEmpty();
        assertThat(updates.drainCounts.getLast()).isEmpty();
    }

    @Test
    void the_connection_counts_of_a_restarted_peer_are_discarded() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        receiveDrainAndCount(exchange, 3);
        exchange.peerDied(PEER, at(1_000));
        exchange.peerUp(PEER, at(2_000));
        exchange.tick(at(20_000));

        assertThat(updates.participants).containsExactly(PEER);
        assertThat(updates.drainCounts.getLast()).isEmpty();
    }

    @Test
    void a_peer_can_cancel_a_drain_that_this_node_restored_at_startup() {
        // The restored drain may be out of date, so any update from a peer overrides it.
        FactExchange exchange = exchange(Sync.DEFAULT);
        Drain restoredDrain = Drain.start(new Drain.Event.Start(TIMEOUT, 0), 0);
        exchange.restore(
                Map.of(), Conditions.NONE.withDrains(Map.of(TARGET, restoredDrain)), Set.of(OTHER_PEER), at(0));
        exchange.setTargets(Set.of(TARGET), at(0));
        assertThat(((SharedFact.Drain) exchange.fact(DRAIN).orElseThrow()).isDrained())
                .isTrue();

        exchange.tick(at(9_999));
        assertThat(updates.participants).containsExactly(PEER, OTHER_PEER);
        exchange.tick(at(10_000));
        assertThat(updates.participants).containsExactly(PEER);

        HybridTime earlyTime = new HybridTime(1, 0, PEER);
        exchange.onFrame(PEER, facts(new SharedFact.Drain(earlyTime, TIMEOUT, Optional.of(earlyTime))), at(10_001));
        assertThat(((SharedFact.Drain) exchange.fact(DRAIN).orElseThrow()).isDrained())
                .isFalse();
    }

    private static byte[] countFrame(long drainStartMillis, long connections) {
        return FactWriter.counts(List.of(new Count(TARGET, new HybridTime(drainStartMillis, 0, PEER), connections)))
                .getFirst();
    }

    private static void receiveDrainAndCount(FactExchange exchange, long connections) {
        exchange.onFrame(PEER, facts(drain(WALL_CLOCK_MS)), at(1));
        exchange.onFrame(PEER, countFrame(WALL_CLOCK_MS, connections), at(2));
    }
}
