package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.policy.Drain.Cancelled;
import io.weir.policy.Drain.Completed;
import io.weir.policy.Drain.Course;
import io.weir.policy.Drain.Draining;
import io.weir.policy.Drain.Event;
import io.weir.policy.Drain.TimedOut;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DrainTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final long BEFORE_DEADLINE_MS = 30_999;
    private static final long DEADLINE_MS = 31_000;

    /** A sample drain. It started at time 1,000 ms with 10 connections, and 3 of them are still open. */
    private static final Course PROGRESS = new Course(1000, TIMEOUT, 10, 3, Set.of());

    @Test
    void an_automatic_drain_takes_its_initial_total_from_the_first_count() {
        Drain started = Drain.start(new Event.Start(Duration.ZERO, 0), 0);
        Drain counted = started.on(new Event.Counted(28), 1000).state();
        assertThat(counted.on(new Event.Counted(5), 2000).state().course())
                .isEqualTo(new Course(0, Duration.ZERO, 28, 5, Set.of()));
    }

    @Test
    void every_drain_event_in_every_state_follows_the_transition_table() {
        new TransitionTable("""
                state      start     none left  some in time  some too late  undrain
                DRAINING   refused   COMPLETED  DRAINING      TIMED_OUT      CANCELLED
                COMPLETED  refused   COMPLETED  COMPLETED     COMPLETED      CANCELLED
                TIMED_OUT  DRAINING  TIMED_OUT  TIMED_OUT     TIMED_OUT      CANCELLED
                CANCELLED  DRAINING  CANCELLED  CANCELLED     CANCELLED      refused
                """).check((stateName, eventName) -> {
            Drain before = state(stateName);
            Event event = switch (eventName) {
                case "start" -> new Event.Start(TIMEOUT, 5);
                case "none left" -> new Event.Counted(0);
                case "some in time", "some too late" -> new Event.Counted(2);
                default -> new Event.Undrain();
            };
            return TransitionTable.cell(
                    before.on(event, eventName.endsWith("late") ? DEADLINE_MS : BEFORE_DEADLINE_MS),
                    before,
                    DrainTest::name);
        });
    }

    /**
     * A script is a list of {@code time:event} steps, with times in milliseconds. An event is {@code START}, {@code
     * UNDRAIN} or the number of open connections. The last column lists the state after each step.
     */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            all connections end        | 1000:7 2000:3 3000:0            | DRAINING DRAINING COMPLETED
            no connections             | 1000:0                          | COMPLETED
            the last one ends too late | 29000:1 30000:1 31000:0         | DRAINING TIMED_OUT TIMED_OUT
            the last one ends in time  | 29999:1 30000:0                 | DRAINING COMPLETED
            undrain while draining     | 1000:7 2000:UNDRAIN 3000:0      | DRAINING CANCELLED CANCELLED
            undrain after completion   | 1000:0 9000:UNDRAIN             | COMPLETED CANCELLED
            restart after a timeout    | 30000:2 31000:START 32000:1 61000:1 | TIMED_OUT DRAINING DRAINING TIMED_OUT
            drain, undrain, drain      | 1000:0 2000:UNDRAIN 3000:START 4000:0 | COMPLETED CANCELLED DRAINING COMPLETED
            connections after the end  | 1000:0 2000:4                   | COMPLETED COMPLETED
            """)
    void sequences_of_drain_events_lead_to_the_expected_states(
            String description, String script, String expectedStates) {
        List<String> states = new ArrayList<>();
        Drain drain = Drain.start(new Event.Start(TIMEOUT, 10), 0);
        for (String step : script.split(" ")) {
            String[] parts = step.split(":");
            Event event = switch (parts[1]) {
                case "START" -> new Event.Start(TIMEOUT, 2);
                case "UNDRAIN" -> new Event.Undrain();
                default -> new Event.Counted(Long.parseLong(parts[1]));
            };
            drain = drain.on(event, Long.parseLong(parts[0])).state();
            states.add(name(drain));
        }
        assertThat(states).containsExactly(expectedStates.split(" "));
    }

    @Test
    void a_drained_target_regains_its_weight_only_if_the_drain_is_cancelled() {
        assertThat(Arrays.stream(new String[] {"DRAINING", "COMPLETED", "TIMED_OUT", "CANCELLED"})
                        .filter(name -> !state(name).withholdsWeight()))
                .containsExactly("CANCELLED");
    }

    @Test
    void a_running_drain_has_a_deadline_and_a_finished_drain_has_an_end_time() {
        assertThat(state("DRAINING").endedAt()).isEmpty();
        assertThat(state("DRAINING").nextChange()).hasValue(DEADLINE_MS);
        for (String name : List.of("COMPLETED", "TIMED_OUT", "CANCELLED")) {
            assertThat(state(name).endedAt()).hasValue(9000);
            assertThat(state(name).nextChange()).isEmpty();
        }
    }

    @Test
    void a_drain_keeps_updating_its_connection_count_after_it_times_out() {
        assertThat(state("TIMED_OUT").on(new Event.Counted(0), 40_000).state())
                .isEqualTo(new TimedOut(new Course(1000, TIMEOUT, 10, 0, Set.of()), 9000));
    }

    @Test
    void the_message_for_a_timed_out_drain_includes_the_remaining_connections() {
        assertThat(state("DRAINING").on(new Event.Counted(2), DEADLINE_MS).why())
                .isEqualTo("2 connections were left after 30000 ms");
    }

    @Test
    void a_negative_connection_count_is_refused() {
        assertThatThrownBy(() -> state("DRAINING").on(new Event.Counted(-1), BEFORE_DEADLINE_MS))
                .hasMessage("connections cannot be -1");
    }

    private static Drain state(String name) {
        return switch (name) {
            case "DRAINING" -> new Draining(PROGRESS);
            case "COMPLETED" -> new Completed(PROGRESS, 9000);
            case "TIMED_OUT" -> new TimedOut(PROGRESS, 9000);
            default -> new Cancelled(PROGRESS, 9000);
        };
    }

    private static String name(Drain drain) {
        return switch (drain) {
            case Draining draining -> "DRAINING";
            case Completed completed -> "COMPLETED";
            case TimedOut timedOut -> "TIMED_OUT";
            case Cancelled cancelled -> "CANCELLED";
        };
    }
}
