package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.CircuitStatus;
import io.weir.engine.Tally;
import io.weir.engine.facts.Event;
import io.weir.model.CircuitBreaker;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.policy.Circuit;
import io.weir.policy.Decision;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests circuit breakers on targets that also have health checks. */
class CircuitBreakerHealthTest extends HealthFixture {

    @Test
    void a_missing_route_is_not_reported_to_peers_as_a_target_failure() {
        applyWithBreaker();

        localNoRoute(1);
        timeOutHandshakes();

        assertThat(weights()).containsExactly(0, 100);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.OPEN);
        assertThat(fixture.decisions).containsExactly(new Decision.Unchecked(target(1)));
    }

    @Test
    void peers_are_not_notified_when_failed_health_checks_open_a_circuit_breaker() {
        applyWithBreaker();

        fixture.report(new Event.ChecksFailed(Map.of(target(1), 5L)));
        assertThat(circuit()).isEqualTo(CircuitStatus.State.OPEN);
        assertThat(fixture.decisions).isEmpty();

        fixture.submit(new Event.ForceCircuit(Optional.empty(), target(1).endpoint(), Event.CircuitAction.RESET));
        timeOutHandshakes();
        assertThat(fixture.decisions).last().isInstanceOf(Decision.Opened.class);
    }

    @Test
    void a_circuit_breaker_ignores_errors_that_occurred_while_it_was_disabled() {
        applyWithBreaker();
        int index = targets().getFirst().index();
        fixture.counters.put(index, new Tally(0, 0, 0, 0, 0, 0));
        fixture.advance(1_000);
        applyHealthy("web: eth0 80" + TWO_TARGETS);
        fixture.counters.put(index, new Tally(0, 20, 0, 20, 0, 0));
        fixture.advance(1_000);

        applyWithBreaker();
        fixture.advance(1_000);
        assertThat(weights()).containsExactly(50, 50);

        fixture.counters.put(index, new Tally(0, 40, 0, 40, 0, 0));
        fixture.advance(1_000);
        assertThat(weights()).containsExactly(0, 100);
    }

    @Test
    void late_timeouts_of_an_outage_do_not_open_the_circuit_again() {
        openCircuitWithPendingHandshakes(20);
        fixture.advance(30_000);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.HALF_OPEN);

        count(new Tally(0, 23, 3, 0, 10, 0), 10);
        fixture.advance(Circuit.SETTLE_MS);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.CLOSED);

        count(new Tally(0, 23, 3, 0, 20, 0), 0);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.CLOSED);

        count(new Tally(0, 28, 3, 0, 25, 0), 0);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.OPEN);
    }

    @Test
    void a_trial_connection_that_times_out_together_with_old_handshakes_opens_the_circuit() {
        openCircuitWithPendingHandshakes(20);
        fixture.advance(30_000);
        count(new Tally(0, 21, 0, 0, 0, 0), 21);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.HALF_OPEN);

        count(new Tally(0, 21, 0, 0, 21, 0), 0);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.OPEN);
    }

    @Test
    void old_handshakes_that_complete_do_not_hide_the_timeouts_of_a_new_outage() {
        openCircuitWithPendingHandshakes(20);
        fixture.advance(30_000);
        count(new Tally(0, 20, 20, 0, 0, 0), 0);
        fixture.advance(Circuit.SETTLE_MS);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.CLOSED);

        count(new Tally(0, 25, 20, 0, 0, 0), 5);
        count(new Tally(0, 25, 20, 0, 5, 0), 0);
        assertThat(circuit()).isEqualTo(CircuitStatus.State.OPEN);
    }

    private void openCircuitWithPendingHandshakes(int handshakes) {
        applyWithBreaker();
        count(new Tally(0, 0, 0, 0, 0, 0), 0);
        count(new Tally(0, handshakes, 0, 0, 0, 0), handshakes);
        fixture.report(new Event.ChecksFailed(Map.of(target(1), 5L)));
        assertThat(circuit()).isEqualTo(CircuitStatus.State.OPEN);
    }

    /** Sets the counters of target 1, and lets the engine read them. */
    private void count(Tally tally, long halfOpen) {
        int index = targets().getFirst().index();
        fixture.counters.put(index, tally);
        fixture.halfOpen.put(index, halfOpen);
        fixture.advance(1_000);
    }

    private void applyWithBreaker() {
        Proxy plain = ProxyText.proxy("web: eth0 80" + TWO_TARGETS);
        CircuitBreaker breaker =
                new CircuitBreaker(true, 5, 0.5, 3, Duration.ofSeconds(30), 10, Duration.ofSeconds(60));
        Proxy proxy = new Proxy(
                "web", plain.listen(), plain.defaultGroup(), List.of(), List.of(), false, Optional.of(breaker));
        fixture.submit(new Event.Apply(new Desired(List.of(proxy), WITH_CHECKS)));
        localResult(1, Status.HEALTHY, "");
        localResult(2, Status.HEALTHY, "");
        fixture.decisions.clear();
    }

    private void timeOutHandshakes() {
        int index = targets().getFirst().index();
        fixture.counters.put(index, new Tally(0, 0, 0, 0, 0, 0));
        fixture.advance(1_000);
        fixture.counters.put(index, new Tally(20, 0, 0, 20, 0, 0));
        fixture.advance(1_000);
    }

    private CircuitStatus.State circuit() {
        return fixture.engine.snapshot().conditions().circuit(target(1)).state();
    }
}
