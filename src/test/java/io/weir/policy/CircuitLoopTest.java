package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.CircuitBreaker;
import io.weir.policy.Circuit.Closed;
import io.weir.policy.Circuit.Event;
import io.weir.policy.Circuit.Open;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests a circuit breaker against a simulated target. The results of the admitted connections drive the breaker. */
class CircuitLoopTest {

    private static final CircuitBreaker BREAKER =
            new CircuitBreaker(true, 5, 0.5, 3, Duration.ofSeconds(30), 10, Duration.ofMinutes(1));

    @Test
    void an_opened_circuit_breaker_stays_open_for_at_least_its_reset_timeout() {
        Seed.runCases(500, CircuitLoopTest::assertStaysOpen);
    }

    private static void assertStaysOpen(Random random) {
        CircuitBreaker breaker = new CircuitBreaker(
                true,
                1 + random.nextInt(10),
                0.01 + 0.99 * random.nextDouble(),
                1 + random.nextInt(5),
                Duration.ofMillis(100 + random.nextInt(60_000)),
                1 + random.nextInt(20),
                Duration.ofMillis(1000 + random.nextInt(120_000)));
        long resetMs = breaker.resetTimeout().toMillis();
        double errorRate = random.nextDouble();
        Circuit circuit = Circuit.CLOSED;
        long openedAt = Long.MIN_VALUE / 2;
        long now = 0;
        for (int step = 0; step < 400; step++) {
            now += 100 + random.nextInt(random.nextBoolean() ? 1000 : 20_000);
            Circuit next = circuit.on(new Event.Counted(randomSample(random, errorRate)), breaker, now)
                    .state();
            if (next instanceof Open != circuit instanceof Open) {
                assertThat(now - openedAt)
                        .as("time since the last opening, for %s at %s", next, now)
                        .isGreaterThanOrEqualTo(resetMs);
                openedAt = next instanceof Open ? now : openedAt;
            }
            if (next instanceof Closed && !(circuit instanceof Closed)) {
                assertThat(now - openedAt).isGreaterThan(resetMs);
            }
            circuit = next;
        }
    }

    private static Sample randomSample(Random random, double errorRate) {
        int started = random.nextInt(8);
        int finished = random.nextInt(8);
        int errors = 0;
        for (int i = 0; i < finished; i++) {
            errors += random.nextDouble() < errorRate ? 1 : 0;
        }
        return new Sample(started, finished, errors);
    }

    /** How the simulated target responds to new connections. */
    enum Behavior {
        GOOD,
        /** The target answers each SYN with a RST. */
        REFUSES,
        /** The target accepts each connection and resets it within a second. */
        RESETS_EARLY,
        /** The target never answers. Each error is counted 30 seconds later, when the handshake times out. */
        TIMES_OUT
    }

    @ParameterizedTest
    @EnumSource(names = "GOOD", mode = EnumSource.Mode.EXCLUDE)
    void the_circuit_breaker_sends_only_trial_connections_to_a_failing_target(Behavior behavior) {
        Simulation simulation = new Simulation(20);
        simulation.run(behavior, 120);
        assertThat(simulation.circuit).isNotInstanceOf(Closed.class);
        long before = simulation.sent;

        simulation.run(behavior, 600);

        assertThat(simulation.closings).isZero();
        long trials = 600 / 30;
        // Each half-open period admits 3 trial connections. It also admits a quarter of the normal rate (20 per second)
        // for one second, until the breaker reopens.
        assertThat(simulation.sent - before).isBetween(3L, trials * (3 + 20 / 4));
    }

    @ParameterizedTest(name = "with {0} connections a second, recovered after {1} seconds")
    @CsvSource({"20, 40", "20, 300", "1000, 100", "1, 300", "0.1, 900"})
    void the_circuit_breaker_closes_exactly_once_after_the_target_recovers(double perSecond, int seconds) {
        for (Behavior behavior : Behavior.values()) {
            if (behavior != Behavior.GOOD) {
                Simulation simulation = new Simulation(perSecond);
                simulation.run(behavior, seconds);
                assertThat(simulation.circuit).as("%s", behavior).isNotInstanceOf(Closed.class);

                // Run long enough for the circuit to close:
                // - 30 s for the pending handshakes to time out
                // - 30 s for the circuit breaker's reset timeout
                // - 21 s for the trial traffic to ramp up while the circuit is half-open
                // - 31 s for the results of the trial connections
                simulation.run(Behavior.GOOD, 30 + 30 + 21 + 31);

                assertThat(simulation.circuit).as("%s", behavior).isInstanceOf(Closed.class);
                assertThat(simulation.closings).as("%s", behavior).isEqualTo(1);
            }
        }
    }

    @Test
    void the_circuit_stays_closed_at_an_error_rate_of_25_percent() {
        Simulation simulation = new Simulation(50);
        for (int second = 0; second < 300; second++) {
            simulation.run(second % 4 == 3 ? Behavior.REFUSES : Behavior.GOOD, 1);
        }
        assertThat(simulation.openings).isZero();
    }

    /** Simulates a target, its circuit breaker and its connection counters in steps of one second. */
    private static final class Simulation {
        private static final int HANDSHAKE_TIMEOUT_SECONDS = 30;

        private final double perSecond;
        // The number of unanswered SYNs in each of the last 30 seconds, as a ring buffer.
        private final long[] timeouts = new long[HANDSHAKE_TIMEOUT_SECONDS];
        private Circuit circuit = Circuit.CLOSED;
        private int second;
        private double pendingSyns;
        private long pendingResets;
        private long sent;
        private int openings;
        private int closings;

        Simulation(double perSecond) {
            this.perSecond = perSecond;
        }

        void run(Behavior behavior, int seconds) {
            for (int i = 0; i < seconds; i++) {
                tick(behavior);
            }
        }

        private void tick(Behavior behavior) {
            second++;
            Candidate candidate = circuit.applied(Candidate.of(100), BREAKER, second * 1000L);
            pendingSyns += candidate.exclusions().isEmpty()
                    ? perSecond * candidate.halfOpenShare().orElse(1)
                    : 0;
            long syns = (long) pendingSyns;
            pendingSyns -= syns;
            sent += syns;
            long timedOut = timeouts[second % HANDSHAKE_TIMEOUT_SECONDS];
            long earlyResets = pendingResets;
            timeouts[second % HANDSHAKE_TIMEOUT_SECONDS] = behavior == Behavior.TIMES_OUT ? syns : 0;
            pendingResets = behavior == Behavior.RESETS_EARLY ? syns : 0;
            long handshakes = behavior == Behavior.GOOD || behavior == Behavior.RESETS_EARLY ? syns : 0;
            long refused = behavior == Behavior.REFUSES ? syns : 0;
            Circuit next = circuit.on(
                            new Event.Counted(Sample.of(syns, handshakes, refused, timedOut, earlyResets, 0)),
                            BREAKER,
                            second * 1000L)
                    .state();
            openings += next instanceof Open && circuit instanceof Closed ? 1 : 0;
            closings += next instanceof Closed && !(circuit instanceof Closed) ? 1 : 0;
            circuit = next;
        }
    }
}
