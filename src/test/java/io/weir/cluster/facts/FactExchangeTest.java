package io.weir.cluster.facts;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.model.Cluster.Sync;
import io.weir.model.NodeId;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests how a single node exchanges target state (facts) with its peers. Simulation tests cover several nodes. */
class FactExchangeTest extends FactExchangeFixture {

    @Test
    void a_local_drain_is_both_gossiped_and_sent_directly_to_peers() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        exchange.onDecisions(List.of(new Decision.Drained(TARGET, TIMEOUT)), at(5));

        SharedFact.Drain localDrain = (SharedFact.Drain) exchange.fact(DRAIN).orElseThrow();
        assertThat(localDrain.startedAt()).isEqualTo(new HybridTime(WALL_CLOCK_MS + 5, 0, SELF));
        assertThat(gossiped).containsExactly(new FactFrame.Facts(List.of(new AgedFact(DRAIN, localDrain, 0))));
        assertThat(sent).isEqualTo(gossiped);
    }

    @Test
    void a_node_with_drain_sharing_disabled_forwards_drain_messages_without_applying_them() {
        FactExchange exchange = exchange(new Sync(true, true, false, true, OptionalInt.empty()));
        exchange.onDecisions(List.of(new Decision.Drained(TARGET, TIMEOUT)), at(5));
        assertThat(gossiped).isEmpty();
        assertThat(exchange.broadcast(new Decision.Drained(TARGET, TIMEOUT), at(5)))
                .isFalse();

        exchange.onFrame(PEER, facts(drain(7)), at(10));
        assertThat(updates.received).isEmpty();
        assertThat(updates.participants).isEmpty();
        assertThat(exchange.facts()).containsEntry(DRAIN, drain(7));
        exchange.onFrame(PEER, FactWriter.bucketRequest(-1), at(11));
        assertThat(sent).contains(new FactFrame.Facts(List.of(new AgedFact(DRAIN, drain(7), 0))));
    }

    @Test
    void target_state_is_sent_to_a_peer_only_if_the_checksums_differ() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        FactFrame.Digest emptyDigest = new FactFrame.Digest(NO_FACTS, Set.of(Kind.values()), 0, List.of());
        exchange.onFrame(PEER, FactWriter.digest(emptyDigest), at(1));
        assertThat(sent).containsExactly(new FactFrame.Done(0));

        exchange.onFrame(PEER, facts(drain(WALL_CLOCK_MS)), at(2));
        sent.clear();
        exchange.onFrame(PEER, FactWriter.digest(emptyDigest), at(3));
        assertThat(sent).hasSize(3);
        assertThat(sent.getFirst())
                .isEqualTo(new FactFrame.Facts(List.of(new AgedFact(DRAIN, drain(WALL_CLOCK_MS), 0))));
        assertThat(sent.get(1)).isInstanceOf(FactFrame.BucketRequest.class);
        assertThat(sent.getLast()).isEqualTo(new FactFrame.Done(0));
    }

    /** Also checks that a node with no live peer becomes ready after 3 s. */
    @Test
    void a_node_is_ready_once_a_peer_has_sent_its_target_states() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        exchange.tick(at(10_000));
        assertThat(exchange.isReady()).isFalse();
        exchange.onFrame(PEER, FactWriter.done(0), at(10_001));
        exchange.tick(at(10_002));
        assertThat(exchange.isReady()).isTrue();
        exchange.peerUp(new NodeId("lb-3"), at(10_003));
        exchange.tick(at(10_004));
        assertThat(exchange.isReady()).isTrue();

        FactExchange isolated = exchange(Sync.DEFAULT);
        isolated.peerDied(PEER, at(0));
        isolated.tick(at(2_999));
        assertThat(isolated.isReady()).isFalse();
        isolated.tick(at(3_000));
        assertThat(isolated.isReady()).isTrue();
    }

    @Test
    void a_drain_with_a_future_timestamp_can_be_cancelled() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        SharedFact.Drain futureDrain = drain(WALL_CLOCK_MS + 3_600_000);
        exchange.onFrame(PEER, facts(futureDrain), at(1));
        assertThat(exchange.counts().ahead()).isEqualTo(1);

        exchange.onDecisions(List.of(new Decision.Undrained(TARGET)), at(2));
        assertThat(((SharedFact.Drain) exchange.fact(DRAIN).orElseThrow()).isDrained())
                .isFalse();
        exchange.onDecisions(List.of(new Decision.Drained(TARGET, TIMEOUT)), at(3));
        assertThat(((SharedFact.Drain) exchange.fact(DRAIN).orElseThrow()).isDrained())
                .isTrue();
        exchange.onDecisions(List.of(new Decision.Opened(TARGET, true, "")), at(4));
        assertThat(exchange.fact(new FactKey(TARGET, Kind.CIRCUIT))
                        .orElseThrow()
                        .at())
                .isLessThan(new HybridTime(WALL_CLOCK_MS + 60_000, 0, SELF));
    }

    @Test
    void an_initial_healthy_result_does_not_override_a_failure_reported_by_a_peer() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        exchange.onFrame(
                PEER, facts(new SharedFact.Health(false, "timeout", new HybridTime(WALL_CLOCK_MS, 0, PEER))), at(1));
        exchange.onDecisions(List.of(new Decision.Checked(TARGET, true, "")), at(2));
        assertThat(gossiped).isEmpty();

        exchange.onDecisions(List.of(new Decision.Checked(TARGET, false, "timeout")), at(3));
        exchange.onDecisions(List.of(new Decision.Checked(TARGET, true, "")), at(4));
        assertThat(gossiped).hasSize(2);
    }

    @Test
    void only_health_overrides_need_frame_version_3() {
        HybridTime timestamp = new HybridTime(WALL_CLOCK_MS, 0, PEER);
        FactKey key = new FactKey(TARGET, Kind.FORCED);
        AgedFact forced = new AgedFact(key, new SharedFact.Forced(Optional.of(false), timestamp), 0);
        AgedFact drain = new AgedFact(DRAIN, drain(WALL_CLOCK_MS), 0);

        List<byte[]> frames = FactWriter.facts(List.of(forced, drain), 8_000);
        byte[] digest = FactWriter.digest(new FactFrame.Digest(NO_FACTS, Set.of(Kind.values()), 0, List.of(key)));

        assertThat(frames).map(frame -> (int) frame[0]).containsExactly(2, 3);
        assertThat(frames)
                .map(FactExchangeFixture::read)
                .containsExactly(new FactFrame.Facts(List.of(drain)), new FactFrame.Facts(List.of(forced)));
        assertThat(digest[0]).isEqualTo((byte) 2);
        assertThat(digest[2 + Long.BYTES * Buckets.COUNT])
                .as("health, circuits and drains")
                .isEqualTo((byte) 7);
        assertThat(digest).as("no unconfirmed key").endsWith(0, 0);
    }

    @Test
    void a_malformed_frame_is_counted_and_not_answered() {
        FactExchange exchange = exchange(Sync.DEFAULT);
        assertThat(exchange.onFrame(PEER, new byte[] {FactWriter.BASE_VERSION, 77}, at(1)))
                .isFalse();
        assertThat(exchange.onGossip(new byte[0], at(1))).isFalse();
        assertThat(exchange.onFrame(PEER, new byte[] {1, 1}, at(1))).isTrue();

        assertThat(exchange.counts().malformed()).isEqualTo(2);
        assertThat(exchange.counts().otherVersion()).isEqualTo(1);
        assertThat(sent).isEmpty();
    }
}
