package io.weir.cluster.facts;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.cluster.facts.FactStore.Outcome;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class FactStoreTest {

    private static final Duration INTERVAL = Duration.ofSeconds(10);
    private static final long STALE_MS = 60_000;
    private static final NodeId PEER = new NodeId("lb-2");
    private static final FactKey KEY = key(1);
    private static final SharedFact DOWN = new SharedFact.Health(false, "timeout", new HybridTime(1, 0, PEER));

    private final FactStore store = new FactStore(INTERVAL);

    private static FactKey key(int port) {
        return new FactKey(new ProxyTarget("web", Endpoint.of("10.0.0.1", port)), Kind.HEALTH);
    }

    @Test
    void the_digest_of_a_store_does_not_depend_on_the_insertion_order() {
        FactStore other = new FactStore(INTERVAL);
        for (int i = 1; i <= 200; i++) {
            store.put(key(i), DOWN, 0, 0);
            other.put(key(201 - i), DOWN, 5_000, 0);
        }
        assertThat(store.digest()).isEqualTo(other.digest());

        other.put(key(7), new SharedFact.Health(true, "", new HybridTime(2, 0, PEER)), 0, 0);
        long difference = store.digest().difference(other.digest());
        assertThat(Long.bitCount(difference)).isEqualTo(1);
        assertThat(store.inBuckets(difference, 0)).anyMatch(fact -> fact.key().equals(key(7)));
    }

    @ParameterizedTest
    @EnumSource(names = {"DRAIN", "FORCED"})
    void a_returning_peer_cannot_undo_a_cancellation_for_a_target_that_was_removed_and_added_again(Kind kind) {
        FactKey key = new FactKey(KEY.target(), kind);
        long later = Duration.ofDays(1).toMillis();
        store.put(key, operatorFact(kind, true), 0, 0);
        store.sweep(later);
        assertThat(store.inBuckets(-1, later)).isEmpty();
        assertThat(store.unconfirmed(later)).isEmpty();

        store.setTargets(Set.of(key.target()), later);
        store.put(key, operatorFact(kind, false), 0, later);

        assertThat(store.inBuckets(-1, later)).containsExactly(new AgedFact(key, operatorFact(kind, true), 0));
    }

    @Test
    void cancellations_for_removed_targets_are_limited_in_number_and_age() {
        for (int port = 1; port <= FactStore.CANCELLATION_LIMIT + 1; port++) {
            store.put(new FactKey(key(port).target(), Kind.DRAIN), operatorFact(Kind.DRAIN, true), 0, port);
        }

        store.sweep(3 * STALE_MS);
        assertThat(store.size()).isEqualTo(FactStore.CANCELLATION_LIMIT);
        assertThat(store.get(new FactKey(key(1).target(), Kind.DRAIN)))
                .as("the oldest")
                .isEmpty();

        store.sweep(FactStore.CANCELLATION_RETENTION.toMillis() + STALE_MS);
        assertThat(store.size()).isZero();
    }

    /** Returns a drain or a health override, or its cancellation. */
    private static SharedFact operatorFact(Kind kind, boolean isCancelled) {
        HybridTime start = new HybridTime(1, 0, PEER);
        if (kind == Kind.DRAIN) {
            return new SharedFact.Drain(start, INTERVAL, isCancelled ? Optional.of(start) : Optional.empty());
        }
        return isCancelled
                ? new SharedFact.Forced(Optional.empty(), new HybridTime(2, 0, PEER))
                : new SharedFact.Forced(Optional.of(false), start);
    }

    @Test
    void a_report_about_an_unknown_target_is_passed_on_to_peers_until_it_expires() {
        store.put(KEY, DOWN, 0, 0);
        store.sweep(STALE_MS - 1);
        assertThat(store.inBuckets(-1, STALE_MS - 1)).containsExactly(new AgedFact(KEY, DOWN, STALE_MS - 1));

        store.sweep(STALE_MS);
        assertThat(store.inBuckets(-1, STALE_MS)).isEmpty();
        assertThat(store.digest()).isEqualTo(FactExchangeFixture.NO_FACTS);
        assertThat(store.get(KEY)).hasValue(DOWN);

        store.sweep(2 * STALE_MS);
        assertThat(store.get(KEY)).isEmpty();
    }

    @Test
    void stale_target_state_from_a_peer_is_not_stored() {
        assertThat(store.put(KEY, DOWN, STALE_MS, 0)).isEqualTo(Outcome.TOO_OLD);
        assertThat(store.put(KEY, DOWN, STALE_MS - 1, 0)).isEqualTo(Outcome.CHANGED);
    }

    @Test
    void stored_target_state_does_not_expire_while_a_peer_keeps_refreshing_it() {
        // Only the peer ("owner") has this target in its configuration.
        FactStore owner = new FactStore(INTERVAL);
        owner.setTargets(Set.of(KEY.target()), 0);
        owner.put(KEY, DOWN, 0, 0);
        store.put(KEY, DOWN, 0, 0);
        long laterMs = STALE_MS - 1;
        assertThat(store.unconfirmed(laterMs)).containsExactly(KEY);

        AgedFact confirmed = owner.confirmed(KEY, laterMs).orElseThrow();
        assertThat(store.put(confirmed.key(), confirmed.fact(), confirmed.ageMs(), laterMs))
                .isEqualTo(Outcome.KNOWN);
        assertThat(store.unconfirmed(laterMs)).isEmpty();
        store.sweep(laterMs + STALE_MS - 1);
        assertThat(store.inBuckets(-1, laterMs + STALE_MS - 1)).hasSize(1);
    }

    @Test
    void the_stored_health_of_a_target_never_expires_while_the_target_is_configured() {
        store.setTargets(Set.of(KEY.target()), 0);
        store.put(KEY, DOWN, 0, 0);
        store.sweep(100 * STALE_MS);
        assertThat(store.inBuckets(-1, 100 * STALE_MS)).containsExactly(new AgedFact(KEY, DOWN, 0));

        store.setTargets(Set.of(), 100 * STALE_MS);
        store.sweep(102 * STALE_MS);
        assertThat(store.size()).isZero();
    }

    @Test
    void a_health_report_that_arrives_early_is_applied_once_its_target_is_configured() {
        // The health report arrives before its target is configured.
        store.put(KEY, DOWN, 0, 0);

        assertThat(store.setTargets(Set.of(KEY.target()), 1)).containsExactly(Map.entry(KEY, DOWN));
        assertThat(store.setTargets(Set.of(KEY.target()), 2)).isEmpty();
    }

    @Test
    void reports_about_unknown_targets_cannot_crowd_out_reports_about_configured_targets() {
        for (int i = 1; i <= FactStore.UNCONFIGURED_LIMIT; i++) {
            assertThat(store.put(key(i), DOWN, 0, 0)).isEqualTo(Outcome.CHANGED);
        }
        assertThat(store.put(key(60_000), DOWN, 0, 0)).isEqualTo(Outcome.NO_ROOM);

        store.setTargets(Set.of(key(60_000).target()), 0);
        assertThat(store.put(key(60_000), DOWN, 0, 0)).isEqualTo(Outcome.CHANGED);
        store.sweep(2 * STALE_MS);
        assertThat(store.size()).isEqualTo(1);
        assertThat(store.put(key(1), DOWN, 0, 2 * STALE_MS)).isEqualTo(Outcome.CHANGED);
    }
}
