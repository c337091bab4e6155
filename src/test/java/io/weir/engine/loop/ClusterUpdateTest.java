package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.CircuitStatus;
import io.weir.engine.DrainStatus;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.ClusterUpdate.PeerCounts;
import io.weir.engine.facts.DrainPeers;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests target state (health, drains and circuit breakers) in a cluster. State received from a peer has the same effect
 * as local state, but only local state is sent to the peers.
 */
class ClusterUpdateTest {

    private static final NodeId SELF = new NodeId("lb-1");
    private static final NodeId PEER = new NodeId("lb-2");
    private static final NodeId OTHER_PEER = new NodeId("lb-3");
    private static final Endpoint ENDPOINT = Endpoint.of("10.0.0.1", 8080);
    private static final ProxyTarget TARGET = new ProxyTarget("web", ENDPOINT);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void setUp() {
        fixture.setLinks("eth0=2");
        fixture.apply("web: eth0 80 -> 10.0.0.1:8080*50 10.0.0.2:8080*50");
    }

    @Test
    void a_target_gets_weight_zero_when_a_peer_reports_it_as_failed() {
        fixture.report(health(false, "connection refused", timestamp(1, PEER)));

        assertThat(weight()).isZero();
        assertThat(weightReason()).isEqualTo("unhealthy: connection refused (seen by lb-2)");
        assertThat(fixture.decisions).isEmpty();

        fixture.report(health(true, "", timestamp(2, PEER)));
        assertThat(weight()).isPositive();
    }

    /**
     * An operator has marked the target unhealthy on a peer. This node's own check passes, but the target must stay out
     * of service until the cluster's shared state also says that it is healthy.
     */
    @Test
    void a_target_that_an_operator_marked_unhealthy_stays_down_despite_a_passing_check() {
        fixture.report(update(
                Map.of(TARGET, new SharedFact.Health(false, "its disk", timestamp(1, PEER)).asManual()),
                Map.of(),
                Map.of()));
        fixture.report(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Result(Status.HEALTHY, "")))));

        assertThat(fixture.decisions).containsExactly(new Decision.Checked(TARGET, true, ""));
        assertThat(weight()).isZero();

        fixture.report(health(true, "", timestamp(2, SELF)));

        assertThat(weight()).isPositive();
    }

    @Test
    void a_local_check_result_applies_at_once_if_no_peer_has_reported_on_the_target() {
        fixture.report(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Result(Status.UNHEALTHY, "timeout")))));

        assertThat(weight()).isZero();
        assertThat(weightReason()).isEqualTo("unhealthy: timeout");
        assertThat(fixture.decisions).containsExactly(new Decision.Checked(TARGET, false, "timeout"));
    }

    @Test
    void a_drain_or_undrain_on_a_peer_also_applies_on_this_node() {
        fixture.flows.put(1, 7L);
        fixture.flows.put(2, 7L);
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));

        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
        assertThat(drain().initial()).isEqualTo(7);
        assertThat(drain().timeout()).isEqualTo(TIMEOUT);
        assertThat(weight()).isZero();

        fixture.report(drain(timestamp(1, PEER), Optional.of(timestamp(1, PEER))));
        assertThat(drain().state()).isEqualTo(DrainStatus.State.CANCELLED);
        assertThat(weight()).isPositive();
        assertThat(fixture.decisions).isEmpty();
    }

    @Test
    void a_peer_can_restart_a_drain_that_has_timed_out() {
        fixture.flows.put(1, 7L);
        fixture.flows.put(2, 7L);
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.advance(31_000);
        assertThat(fixture.engine.snapshot().conditions().drains().get(TARGET)).isInstanceOf(Drain.TimedOut.class);

        fixture.report(drain(timestamp(2, PEER), Optional.empty()));

        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
        assertThat(drain().initial()).isEqualTo(7);
    }

    @Test
    void duplicate_updates_from_a_peer_are_ignored() {
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.advance(31_000);
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        SharedFact.Circuit closed = new SharedFact.Circuit(2, false, false, "", timestamp(2, PEER));
        fixture.report(circuit(closed));
        fixture.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        fixture.report(circuit(closed));

        assertThat(drain().state()).isEqualTo(DrainStatus.State.COMPLETED);
        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.OPEN);
    }

    @Test
    void a_drain_waits_for_the_connections_on_all_nodes() {
        fixture.report(drainParticipants(Set.of(PEER, OTHER_PEER)));
        fixture.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        assertThat(fixture.decisions).containsExactly(new Decision.Drained(TARGET, TIMEOUT));
        assertThat(drain().uncounted()).containsExactlyInAnyOrder(PEER, OTHER_PEER);
        fixture.report(drain(timestamp(1, SELF), Optional.empty()));
        fixture.advance(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
        assertThat(drain().uncounted()).containsExactlyInAnyOrder(PEER, OTHER_PEER);
        assertThat(fixture.drainCounts).containsEntry(TARGET, 0L);

        fixture.report(counts(timestamp(1, SELF), Map.of(PEER, 3L)));
        fixture.advance(1_000);
        assertThat(drain().current()).isEqualTo(3);
        assertThat(drain().initial()).isEqualTo(3);
        assertThat(drain().uncounted()).containsExactly(OTHER_PEER);
        fixture.report(counts(timestamp(1, SELF), Map.of(PEER, 0L)));
        fixture.advance(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);

        fixture.report(counts(timestamp(1, SELF), Map.of(PEER, 0L, OTHER_PEER, 0L)));
        fixture.advance(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.COMPLETED);
    }

    @Test
    void disabling_state_sharing_discards_only_the_state_received_from_peers() {
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.report(update(
                Map.of(TARGET, new SharedFact.Health(false, "timeout", timestamp(1, PEER))),
                Map.of(TARGET, new SharedFact.Circuit(1, true, true, "opened", timestamp(1, PEER))),
                Map.of()));
        fixture.report(ClusterUpdate.without(SELF, Set.of(Kind.HEALTH, Kind.CIRCUIT)));
        assertThat(fixture.engine.snapshot().conditions().health()).isEmpty();
        assertThat(fixture.engine.snapshot().conditions().circuits()).isEmpty();
        assertThat(fixture.engine.snapshot().conditions().isDrained(TARGET)).isTrue();

        fixture.report(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        assertThat(fixture.engine.snapshot().conditions().isDrained(TARGET)).isFalse();
        assertThat(fixture.decisions).isEmpty();

        fixture.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        fixture.report(drain(timestamp(2, SELF), Optional.empty()));
        fixture.report(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        assertThat(fixture.engine.snapshot().conditions().isDrained(TARGET)).isTrue();
    }

    @Test
    void drains_received_from_peers_are_discarded_when_drain_sharing_is_turned_off() {
        fixture.engine.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.engine.report(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        fixture.report(health(false, "timeout", timestamp(1, PEER)));
        assertThat(fixture.engine.snapshot().conditions().drain(TARGET)).isEmpty();
        assertThat(fixture.engine.snapshot().conditions().health()).containsKey(TARGET);

        // If a peer shares a new drain afterwards, that drain takes effect.
        fixture.engine.report(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        fixture.report(drain(timestamp(2, PEER), Optional.empty()));
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
    }

    @Test
    void a_drain_does_not_wait_for_a_peer_that_is_gone() {
        fixture.report(drainParticipants(Set.of(PEER)));
        fixture.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        fixture.report(drain(timestamp(1, SELF), Optional.empty()));
        fixture.report(counts(timestamp(1, SELF), Map.of(PEER, 3L)));
        fixture.advance(1_000);
        assertThat(drain().current()).isEqualTo(3);

        fixture.report(drainParticipants(Set.of()));
        fixture.advance(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.COMPLETED);
    }

    @Test
    void a_drain_ignores_connection_counts_that_a_peer_reported_for_an_earlier_drain() {
        fixture.report(drainParticipants(Set.of(PEER)));
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.report(drain(timestamp(2, PEER), Optional.of(timestamp(1, PEER))));
        fixture.report(counts(timestamp(1, PEER), Map.of(PEER, 0L)));
        fixture.advance(1_000);

        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
    }

    @Test
    void a_peer_can_open_and_close_the_circuit_breaker_on_this_node() {
        fixture.report(circuit(new SharedFact.Circuit(1, true, true, "opened by the operator", timestamp(1, PEER))));
        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.OPEN);
        assertThat(circuit().isHeld()).isTrue();
        assertThat(circuit().why()).isEqualTo("opened by the operator (seen by lb-2)");
        assertThat(weight()).isZero();

        fixture.report(circuit(new SharedFact.Circuit(2, false, false, "", timestamp(2, PEER))));
        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.CLOSED);
        assertThat(fixture.decisions).isEmpty();
    }

    @Test
    void a_node_with_circuit_breakers_disabled_ignores_a_circuit_that_opened_on_a_peer() {
        fixture.report(circuit(new SharedFact.Circuit(1, true, false, "5 errors", timestamp(1, PEER))));

        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.CLOSED);
    }

    @Test
    void local_operator_commands_are_sent_to_peers() {
        fixture.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        fixture.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.CLOSE));
        fixture.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()));
        fixture.submit(new Event.Undrain(Optional.empty(), ENDPOINT));

        assertThat(fixture.decisions)
                .containsExactly(
                        new Decision.Opened(TARGET, true, "opened by the operator"),
                        new Decision.Closed(TARGET),
                        new Decision.Drained(TARGET, Duration.ofSeconds(30)),
                        new Decision.Undrained(TARGET));
    }

    @Test
    void removing_a_target_sends_no_drain_or_circuit_breaker_update_to_peers() {
        fixture.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        fixture.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()));
        fixture.decisions.clear();
        fixture.apply("web: eth0 80 -> 10.0.0.2:8080*100");

        assertThat(fixture.decisions).isEmpty();
    }

    @Test
    void removing_a_target_clears_its_drain_history() {
        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        fixture.apply("web: eth0 80 -> 10.0.0.2:8080*100");
        fixture.apply("web: eth0 80 -> 10.0.0.1:8080*50 10.0.0.2:8080*50");
        assertThat(fixture.engine.snapshot().conditions().drain(TARGET)).isEmpty();

        fixture.report(drain(timestamp(1, PEER), Optional.empty()));
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
    }

    @Test
    void a_peer_cannot_drain_an_unknown_target() {
        ProxyTarget unknown = new ProxyTarget("api", ENDPOINT);
        fixture.report(update(
                Map.of(),
                Map.of(),
                Map.of(unknown, new SharedFact.Drain(timestamp(1, PEER), TIMEOUT, Optional.empty()))));

        assertThat(fixture.engine.snapshot().conditions().isDrained(unknown)).isFalse();
    }

    private static HybridTime timestamp(long millis, NodeId node) {
        return new HybridTime(millis, 0, node);
    }

    private static ClusterUpdate health(boolean healthy, String error, HybridTime timestamp) {
        return update(Map.of(TARGET, new SharedFact.Health(healthy, error, timestamp)), Map.of(), Map.of());
    }

    private static ClusterUpdate circuit(SharedFact.Circuit circuit) {
        return update(Map.of(), Map.of(TARGET, circuit), Map.of());
    }

    private static ClusterUpdate drain(HybridTime startedAt, Optional<HybridTime> cancelledAt) {
        return update(Map.of(), Map.of(), Map.of(TARGET, new SharedFact.Drain(startedAt, TIMEOUT, cancelledAt)));
    }

    private static ClusterUpdate update(
            Map<ProxyTarget, SharedFact.Health> health,
            Map<ProxyTarget, SharedFact.Circuit> circuits,
            Map<ProxyTarget, SharedFact.Drain> drains) {
        return new ClusterUpdate(
                SELF, health, circuits, drains, Map.of(), Map.of(), Optional.empty(), Set.of(), NodeId::name);
    }

    private static ClusterUpdate counts(HybridTime drainStart, Map<NodeId, Long> connections) {
        return ClusterUpdate.ofCounts(SELF, TARGET, new PeerCounts(drainStart, connections));
    }

    private static ClusterUpdate drainParticipants(Set<NodeId> peers) {
        return ClusterUpdate.ofDraining(SELF, DrainPeers.allAlive(peers));
    }

    private Snapshot.TargetStatus status() {
        return fixture.engine.snapshot().proxies().getFirst().targets().getFirst();
    }

    private int weight() {
        return status().weight();
    }

    private String weightReason() {
        return status().reason().text();
    }

    private DrainStatus drain() {
        return fixture.engine.snapshot().conditions().drain(TARGET).orElseThrow();
    }

    private CircuitStatus circuit() {
        return fixture.engine.snapshot().conditions().circuit(TARGET);
    }
}
