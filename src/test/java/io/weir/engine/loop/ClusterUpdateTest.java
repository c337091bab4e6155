package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.CircuitStatus;
import io.weir.engine.DrainStatus;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.ClusterUpdate.PeersCounted;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.HealthChanged.Checked;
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
    private static final NodeId OTHER = new NodeId("lb-3");
    private static final Endpoint ENDPOINT = Endpoint.of("10.0.0.1", 8080);
    private static final ProxyTarget TARGET = new ProxyTarget("web", ENDPOINT);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final Rig rig = new Rig();

    @BeforeEach
    void configured() {
        rig.links("eth0=2");
        rig.apply("web: eth0 80 -> 10.0.0.1:8080*50 10.0.0.2:8080*50");
    }

    @Test
    void a_target_gets_weight_zero_when_a_peer_reports_it_as_failed() {
        rig.tell(health(false, "connection refused", at(1, PEER)));

        assertThat(weight()).isZero();
        assertThat(why()).isEqualTo("unhealthy: connection refused (seen by lb-2)");
        assertThat(rig.decisions).isEmpty();

        rig.tell(health(true, "", at(2, PEER)));
        assertThat(weight()).isPositive();
    }

    /**
     * An operator has marked the target unhealthy on a peer. This node's own check passes, but the target must stay out
     * of service until the cluster's shared state also says that it is healthy.
     */
    @Test
    void a_passing_local_check_does_not_override_an_unhealthy_report_from_an_operator() {
        rig.tell(update(
                Map.of(TARGET, new SharedFact.Health(false, "its disk", at(1, PEER)).saidByHand()),
                Map.of(),
                Map.of()));
        rig.tell(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Checked(Status.HEALTHY, "")))));

        assertThat(rig.decisions).containsExactly(new Decision.Checked(TARGET, true, ""));
        assertThat(weight()).isZero();

        rig.tell(health(true, "", at(2, SELF)));

        assertThat(weight()).isPositive();
    }

    @Test
    void a_local_check_result_applies_at_once_if_no_peer_has_reported_on_the_target() {
        rig.tell(new Event.HealthChanged(Map.of(TARGET, Optional.of(new Checked(Status.UNHEALTHY, "timeout")))));

        assertThat(weight()).isZero();
        assertThat(why()).isEqualTo("unhealthy: timeout");
        assertThat(rig.decisions).containsExactly(new Decision.Checked(TARGET, false, "timeout"));
    }

    @Test
    void a_drain_or_undrain_on_a_peer_also_applies_on_this_node() {
        rig.flows.put(1, 7L);
        rig.flows.put(2, 7L);
        rig.tell(drain(at(1, PEER), Optional.empty()));

        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
        assertThat(drain().initial()).isEqualTo(7);
        assertThat(drain().timeout()).isEqualTo(TIMEOUT);
        assertThat(weight()).isZero();

        rig.tell(drain(at(1, PEER), Optional.of(at(1, PEER))));
        assertThat(drain().state()).isEqualTo(DrainStatus.State.CANCELLED);
        assertThat(weight()).isPositive();
        assertThat(rig.decisions).isEmpty();
    }

    @Test
    void a_node_counts_its_connections_again_when_a_peer_restarts_a_timed_out_drain() {
        rig.flows.put(1, 7L);
        rig.flows.put(2, 7L);
        rig.tell(drain(at(1, PEER), Optional.empty()));
        rig.pass(31_000);
        assertThat(rig.engine.snapshot().conditions().drains().get(TARGET)).isInstanceOf(Drain.TimedOut.class);

        rig.tell(drain(at(2, PEER), Optional.empty()));

        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
        assertThat(drain().initial()).isEqualTo(7);
    }

    @Test
    void duplicate_drain_and_circuit_breaker_updates_from_a_peer_are_ignored() {
        rig.tell(drain(at(1, PEER), Optional.empty()));
        rig.pass(31_000);
        rig.tell(drain(at(1, PEER), Optional.empty()));
        rig.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        SharedFact.Circuit closed = new SharedFact.Circuit(2, false, false, "", at(2, PEER));
        rig.tell(circuit(closed));
        rig.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        rig.tell(circuit(closed));

        assertThat(drain().state()).isEqualTo(DrainStatus.State.COMPLETED);
        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.OPEN);
    }

    @Test
    void a_local_drain_is_shared_and_completes_when_no_peer_has_connections_left() {
        rig.tell(draining(Set.of(PEER, OTHER)));
        rig.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        assertThat(rig.decisions).containsExactly(new Decision.Drained(TARGET, TIMEOUT));
        assertThat(drain().uncounted()).containsExactlyInAnyOrder(PEER, OTHER);
        rig.tell(drain(at(1, SELF), Optional.empty()));
        rig.pass(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
        assertThat(drain().uncounted()).containsExactlyInAnyOrder(PEER, OTHER);
        assertThat(rig.counted).containsEntry(TARGET, 0L);

        rig.tell(counts(at(1, SELF), Map.of(PEER, 3L)));
        rig.pass(1_000);
        assertThat(drain().current()).isEqualTo(3);
        assertThat(drain().initial()).isEqualTo(3);
        assertThat(drain().uncounted()).containsExactly(OTHER);
        rig.tell(counts(at(1, SELF), Map.of(PEER, 0L)));
        rig.pass(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);

        rig.tell(counts(at(1, SELF), Map.of(PEER, 0L, OTHER, 0L)));
        rig.pass(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.COMPLETED);
    }

    @Test
    void disabling_state_sharing_discards_only_the_state_received_from_peers() {
        rig.tell(drain(at(1, PEER), Optional.empty()));
        rig.tell(update(
                Map.of(TARGET, new SharedFact.Health(false, "timeout", at(1, PEER))),
                Map.of(TARGET, new SharedFact.Circuit(1, true, true, "opened", at(1, PEER))),
                Map.of()));
        rig.tell(ClusterUpdate.without(SELF, Set.of(Kind.HEALTH, Kind.CIRCUIT)));
        assertThat(rig.engine.snapshot().conditions().health()).isEmpty();
        assertThat(rig.engine.snapshot().conditions().circuits()).isEmpty();
        assertThat(rig.engine.snapshot().conditions().isDrained(TARGET)).isTrue();

        rig.tell(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        assertThat(rig.engine.snapshot().conditions().isDrained(TARGET)).isFalse();
        assertThat(rig.decisions).isEmpty();

        rig.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        rig.tell(drain(at(2, SELF), Optional.empty()));
        rig.tell(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        assertThat(rig.engine.snapshot().conditions().isDrained(TARGET)).isTrue();
    }

    /**
     * {@code ClusterUpdate.without} is a one-time cleanup, not a filter. It discards the drains received so far, and
     * must not affect any health report or drain that the engine receives later.
     */
    @Test
    void drains_received_from_peers_are_discarded_when_drain_sharing_is_turned_off() {
        rig.engine.report(drain(at(1, PEER), Optional.empty()));
        rig.engine.report(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        rig.tell(health(false, "timeout", at(1, PEER)));
        assertThat(rig.engine.snapshot().conditions().drain(TARGET)).isEmpty();
        assertThat(rig.engine.snapshot().conditions().health()).containsKey(TARGET);

        rig.engine.report(ClusterUpdate.without(SELF, Set.of(Kind.DRAIN)));
        rig.tell(drain(at(2, PEER), Optional.empty()));
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
    }

    @Test
    void a_drain_does_not_wait_for_a_peer_that_is_gone() {
        rig.tell(draining(Set.of(PEER)));
        rig.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.of(TIMEOUT)));
        rig.tell(drain(at(1, SELF), Optional.empty()));
        rig.tell(counts(at(1, SELF), Map.of(PEER, 3L)));
        rig.pass(1_000);
        assertThat(drain().current()).isEqualTo(3);

        rig.tell(draining(Set.of()));
        rig.pass(1_000);
        assertThat(drain().state()).isEqualTo(DrainStatus.State.COMPLETED);
    }

    @Test
    void connection_counts_from_an_earlier_drain_do_not_complete_the_current_drain() {
        rig.tell(draining(Set.of(PEER)));
        rig.tell(drain(at(1, PEER), Optional.empty()));
        rig.tell(drain(at(2, PEER), Optional.of(at(1, PEER))));
        rig.tell(counts(at(1, PEER), Map.of(PEER, 0L)));
        rig.pass(1_000);

        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
    }

    @Test
    void a_peer_can_open_and_close_the_circuit_breaker_on_this_node() {
        rig.tell(circuit(new SharedFact.Circuit(1, true, true, "opened by the operator", at(1, PEER))));
        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.OPEN);
        assertThat(circuit().isHeld()).isTrue();
        assertThat(circuit().why()).isEqualTo("opened by the operator (seen by lb-2)");
        assertThat(weight()).isZero();

        rig.tell(circuit(new SharedFact.Circuit(2, false, false, "", at(2, PEER))));
        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.CLOSED);
        assertThat(rig.decisions).isEmpty();
    }

    @Test
    void a_node_with_circuit_breakers_disabled_ignores_a_circuit_that_opened_on_a_peer() {
        rig.tell(circuit(new SharedFact.Circuit(1, true, false, "5 errors", at(1, PEER))));

        assertThat(circuit().state()).isEqualTo(CircuitStatus.State.CLOSED);
    }

    @Test
    void local_operator_commands_are_sent_to_peers() {
        rig.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        rig.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.CLOSE));
        rig.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()));
        rig.submit(new Event.Undrain(Optional.empty(), ENDPOINT));

        assertThat(rig.decisions)
                .containsExactly(
                        new Decision.Opened(TARGET, true, "opened by the operator"),
                        new Decision.Closed(TARGET),
                        new Decision.Drained(TARGET, Duration.ofSeconds(30)),
                        new Decision.Undrained(TARGET));
    }

    @Test
    void removing_a_target_sends_no_drain_or_circuit_breaker_update_to_peers() {
        rig.submit(new Event.ForceCircuit(Optional.empty(), ENDPOINT, CircuitAction.OPEN));
        rig.submit(new Event.StartDrain(Optional.empty(), ENDPOINT, Optional.empty()));
        rig.decisions.clear();
        rig.apply("web: eth0 80 -> 10.0.0.2:8080*100");

        assertThat(rig.decisions).isEmpty();
    }

    @Test
    void a_peer_can_resend_a_drain_after_the_target_is_removed_and_added_again() {
        rig.tell(drain(at(1, PEER), Optional.empty()));
        rig.apply("web: eth0 80 -> 10.0.0.2:8080*100");
        rig.apply("web: eth0 80 -> 10.0.0.1:8080*50 10.0.0.2:8080*50");
        assertThat(rig.engine.snapshot().conditions().drain(TARGET)).isEmpty();

        rig.tell(drain(at(1, PEER), Optional.empty()));
        assertThat(drain().state()).isEqualTo(DrainStatus.State.DRAINING);
    }

    @Test
    void peer_updates_about_unconfigured_targets_are_ignored() {
        ProxyTarget unknown = new ProxyTarget("api", ENDPOINT);
        rig.tell(update(
                Map.of(), Map.of(), Map.of(unknown, new SharedFact.Drain(at(1, PEER), TIMEOUT, Optional.empty()))));

        assertThat(rig.engine.snapshot().conditions().isDrained(unknown)).isFalse();
    }

    private static HybridTime at(long millis, NodeId node) {
        return new HybridTime(millis, 0, node);
    }

    private static ClusterUpdate health(boolean healthy, String error, HybridTime at) {
        return update(Map.of(TARGET, new SharedFact.Health(healthy, error, at)), Map.of(), Map.of());
    }

    private static ClusterUpdate circuit(SharedFact.Circuit circuit) {
        return update(Map.of(), Map.of(TARGET, circuit), Map.of());
    }

    private static ClusterUpdate drain(HybridTime began, Optional<HybridTime> undone) {
        return update(Map.of(), Map.of(), Map.of(TARGET, new SharedFact.Drain(began, TIMEOUT, undone)));
    }

    private static ClusterUpdate update(
            Map<ProxyTarget, SharedFact.Health> health,
            Map<ProxyTarget, SharedFact.Circuit> circuits,
            Map<ProxyTarget, SharedFact.Drain> drains) {
        return new ClusterUpdate(
                SELF, health, circuits, drains, Map.of(), Map.of(), Optional.empty(), Set.of(), NodeId::name);
    }

    private static ClusterUpdate counts(HybridTime drain, Map<NodeId, Long> connections) {
        return ClusterUpdate.ofCounts(SELF, TARGET, new PeersCounted(drain, connections));
    }

    private static ClusterUpdate draining(Set<NodeId> peers) {
        return ClusterUpdate.ofDraining(SELF, peers);
    }

    private Snapshot.TargetStatus status() {
        return rig.engine.snapshot().proxies().getFirst().targets().getFirst();
    }

    private int weight() {
        return status().weight();
    }

    private String why() {
        return status().reason().text();
    }

    private DrainStatus drain() {
        return rig.engine.snapshot().conditions().drain(TARGET).orElseThrow();
    }

    private CircuitStatus circuit() {
        return rig.engine.snapshot().conditions().circuit(TARGET);
    }
}
