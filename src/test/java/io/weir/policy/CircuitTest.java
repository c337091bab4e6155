package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.CircuitBreaker;
import io.weir.policy.Circuit.Closed;
import io.weir.policy.Circuit.Event;
import io.weir.policy.Circuit.HalfOpen;
import io.weir.policy.Circuit.Open;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CircuitTest {

    /**
     * The breaker's settings:
     *
     * <pre>
     * errors to open       5 in one minute
     * error rate to open   50% (ignored below 10 connections)
     * stays open for       30 seconds
     * trial connections    3
     * </pre>
     */
    private static final CircuitBreaker BREAKER =
            new CircuitBreaker(true, 5, 0.5, 3, Duration.ofSeconds(30), 10, Duration.ofMinutes(1));

    private static final CircuitBreaker DISABLED =
            new CircuitBreaker(false, 5, 0.5, 3, Duration.ofSeconds(30), 10, Duration.ofMinutes(1));

    @Test
    void every_event_in_every_state_follows_the_transition_table() {
        new TransitionTable("""
                state      a second  30 s       5 errors  3 good     off     ForceOpen  ForceClose  Reset
                CLOSED     CLOSED    CLOSED     OPEN      CLOSED     CLOSED  HELD       refused     CLOSED
                OPEN       OPEN      HALF_OPEN  OPEN      OPEN       CLOSED  HELD       CLOSED      CLOSED
                HELD       HELD      HELD       HELD      HELD       HELD    refused    CLOSED      CLOSED
                HALF_OPEN  HALF_OPEN HALF_OPEN  OPEN      HALF_OPEN  CLOSED  HELD       CLOSED      CLOSED
                SETTLED    CLOSED    CLOSED     OPEN      CLOSED     CLOSED  HELD       CLOSED      CLOSED
                WAITED     OPEN      OPEN       OPEN      HALF_OPEN  CLOSED  HELD       CLOSED      CLOSED
                UNTRIED    CLOSED    CLOSED     OPEN      HALF_OPEN  CLOSED  HELD       CLOSED      CLOSED
                """.replace("HALF_OPEN HALF_OPEN", "HALF_OPEN  HALF_OPEN"))
                .check((stateName, eventName) -> {
                    Circuit before = state(stateName);
                    Event event = switch (eventName) {
                        case "5 errors" -> new Event.Counted(new Sample(5, 5, 5));
                        case "3 good" -> new Event.Counted(new Sample(3, 3, 0));
                        case "ForceOpen" -> new Event.ForceOpen();
                        case "ForceClose" -> new Event.ForceClose();
                        case "Reset" -> new Event.Reset();
                        default -> new Event.Counted(Sample.NONE);
                    };
                    long now = eventName.equals("30 s") ? 30_000 : 1000;
                    return TransitionTable.cell(
                            before.on(event, eventName.equals("off") ? DISABLED : BREAKER, now),
                            before,
                            CircuitTest::name);
                });
    }

    /**
     * Each row has a description, a list of steps, and the circuit's expected state after each step (C: closed, O:
     * open, H: half-open).
     *
     * <p>A step starts with its time in seconds. {@code 2:} only advances the clock. {@code 1:9/8/5} reports 9 new
     * connection attempts and 8 results, of which 5 are failures. A step can also name an operator's command.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            nothing happens                        | 1: 2: 90:                            | C C C
            no errors                              | 1:100/100/0 2:100/100/0              | C C
            too few errors                         | 1:4/4/4 2:                           | C C
            error rate below the threshold         | 1:100/100/49 2:                      | C C
            error rate at the threshold            | 1:100/100/50                         | O
            few connections: the number decides    | 1:9/9/5                              | O
            many connections: the rate decides     | 1:11/11/5                            | C
            errors add up                          | 1:2/2/2 20:2/2/2 40:1/1/1            | C C O
            errors are forgotten after a minute    | 1:4/4/4 62:1/1/1                     | C C
            old successes are forgotten first      | 1:20/20/0 30:5/5/5 62: 63:1/1/0 64:1/1/1 | C C C C O
            resets just after good handshakes      | 1:12/12/0 2:0/0/6                    | C O
            failed checks of a target without connections | 1:0/1/1 2:0/1/1 3:0/1/1 4:0/1/1 5:0/1/1 | C C C C O
            errors while it is open change nothing | 1:5/5/5 2:0/9/9 30: 31:              | O O O H
            all trials succeed                     | 1:5/5/5 31: 32:3/3/0 33: 34:         | O H H H C
            trials succeed one by one              | 1:5/5/5 31: 32:1/1/0 33:1/1/0 34:1/1/0 36: | O H H H H C
            one of three trials fails              | 1:5/5/5 31: 32:3/1/0 33:0/1/1        | O H H O
            a trial is reset early                 | 1:5/5/5 31: 32:3/3/0 33:0/0/1        | O H H O
            trials time out                        | 1:5/5/5 31: 32:3/0/0 61: 62:0/3/3 92: | O H H H O H
            late errors from before it opened      | 1:5/5/5 31: 32:0/2/2                 | O H O
            no outcomes at all                     | 1:5/5/5 31: 32:3/0/0 91: 92:         | O H H H O
            no trial connection                    | 1:5/5/5 31: 66: 67:                  | O H H C
            one successful trial connection        | 1:5/5/5 31: 40:1/1/0 66: 67:         | O H H H C
            one hanging trial connection           | 1:5/5/5 31: 40:1/0/0 67: 97:         | O H H H H
            opened and closed by the operator      | 1:OPEN 60: 61:CLOSE 62:              | O O C C
            counters restart after a close         | 1:5/5/5 2:CLOSE 3:4/4/4 4:1/1/1      | O C C O
            counters restart after a reset         | 1:4/4/4 2:RESET 3:4/4/4              | C C C
            kept open by the operator              | 1:5/5/5 2:OPEN 60:                   | O O O
            """)
    void the_state_of_a_circuit_follows_the_outcomes_of_its_connections(
            String description, String script, String expectedStates) {
        List<String> states = new ArrayList<>();
        Circuit circuit = Circuit.CLOSED;
        for (String step : script.split(" ")) {
            String[] parts = step.split(":", 2);
            circuit = circuit.on(event(parts[1]), BREAKER, Long.parseLong(parts[0]) * 1000)
                    .state();
            states.add(name(circuit).equals("HELD") ? "O" : name(circuit).substring(0, 1));
        }
        assertThat(states).containsExactly(expectedStates.split(" "));
    }

    @Test
    void the_circuit_breaker_message_says_1_error_instead_of_1_errors() {
        Event error = new Event.Counted(new Sample(1, 1, 1));
        CircuitBreaker strict = new CircuitBreaker(true, 1, 0.5, 3, Duration.ofSeconds(30), 1, Duration.ofMinutes(1));

        assertThat(Circuit.CLOSED.on(error, strict, 1000).why()).isEqualTo("1 error in 1 connection within 60000 ms");
        assertThat(state("HALF_OPEN").on(error, strict, 1000).why()).isEqualTo("1 error on trial");
    }

    @Test
    void an_open_circuit_breaker_excludes_the_target_and_reports_why() {
        Transition<Circuit> opened = Circuit.CLOSED.on(new Event.Counted(new Sample(7, 7, 5)), BREAKER, 1000);

        assertThat(opened.why()).isEqualTo("5 errors in 7 connections within 60000 ms");
        Candidate candidate = opened.state().applied(Candidate.of(50), BREAKER, 2000);
        assertThat(candidate.exclusions().getFirst().text())
                .isEqualTo("circuit open: 5 errors in 7 connections within 60000 ms");
        assertThat(Circuit.CLOSED.applied(Candidate.of(50), BREAKER, 2000)).isEqualTo(Candidate.of(50));
    }

    /**
     * The columns are:
     * <ol>
     * <li>A description.
     * <li>The target's normal number of connections per time window.
     * <li>The seconds since the circuit became half-open.
     * <li>The target's expected traffic, as a percentage of its normal traffic.
     * </ol>
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            baseline 60               | 60      | 0  | 5
            baseline 60, second step  | 60      | 3  | 10
            baseline 60, fourth step  | 60      | 11 | 40
            baseline 60, last step    | 60      | 15 | 100
            high baseline             | 1000000 | 0  | 1
            high baseline, last step  | 1000000 | 21 | 100
            low baseline              | 5       | 0  | 25
            no baseline               | 0       | 0  | 25
            """)
    void a_half_open_circuit_breaker_ramps_up_traffic_exponentially(
            String description, long baseline, long seconds, long percent) {
        Circuit halfOpen = new HalfOpen(Trial.start(baseline, 3, 5000), baseline);

        double share = halfOpen.applied(Candidate.of(50), BREAKER, 5000 + seconds * 1000)
                .halfOpenShare()
                .orElseThrow();

        assertThat(Math.round(share * 100)).isEqualTo(percent);
    }

    @Test
    void a_half_open_circuit_gets_no_more_traffic_once_all_trial_connections_have_started() {
        Circuit allTrialsStarted = new HalfOpen(Trial.start(60, 3, 5000), 60)
                .on(new Event.Counted(new Sample(3, 1, 0)), BREAKER, 6000)
                .state();

        assertThat(allTrialsStarted.applied(Candidate.of(50), BREAKER, 7000).halfOpenShare())
                .hasValue(0);
    }

    private static Event event(String text) {
        return switch (text) {
            case "" -> new Event.Counted(Sample.NONE);
            case "OPEN" -> new Event.ForceOpen();
            case "CLOSE" -> new Event.ForceClose();
            case "RESET" -> new Event.Reset();
            default -> {
                String[] numbers = text.split("/");
                yield new Event.Counted(
                        new Sample(Long.parseLong(numbers[0]), Long.parseLong(numbers[1]), Long.parseLong(numbers[2])));
            }
        };
    }

    /**
     * Returns a circuit in the named state. The less obvious states are:
     *
     * <pre>
     * SETTLED   half-open, all trial connections succeeded
     * WAITED    half-open, trial connections still pending
     * UNTRIED   half-open, no trial connections yet
     * </pre>
     */
    private static Circuit state(String name) {
        long longAgo = -100_000;
        Circuit fresh = new HalfOpen(Trial.start(60, 3, 0), 60);
        Circuit old = new HalfOpen(Trial.start(60, 3, longAgo), 60);
        return switch (name) {
            case "CLOSED" -> Circuit.CLOSED;
            case "OPEN" -> new Open(0, false, 60, "5 errors");
            case "HELD" -> new Open(0, true, 60, "opened by the operator");
            case "HALF_OPEN" -> fresh;
            case "SETTLED" ->
                old.on(new Event.Counted(new Sample(3, 3, 0)), BREAKER, longAgo).state();
            case "WAITED" ->
                old.on(new Event.Counted(new Sample(3, 0, 0)), BREAKER, longAgo).state();
            default -> old;
        };
    }

    private static String name(Circuit circuit) {
        return switch (circuit) {
            case Closed closed -> "CLOSED";
            case Open open -> open.held() ? "HELD" : "OPEN";
            case HalfOpen halfOpen -> "HALF_OPEN";
        };
    }
}
