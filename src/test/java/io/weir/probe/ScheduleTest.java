package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Tests {@link Schedule} with a simulated clock. The tests count in milliseconds, and multiply by {@link #MILLI} to get
 * the nanoseconds that the schedule expects.
 */
class ScheduleTest {

    private static final long MILLI = 1_000_000;

    private final Schedule<String> schedule = new Schedule<>(new Random(1), 0);

    private record Turn(String key, long at) {}

    /** Advances the clock in steps of one millisecond, and returns the tasks that ran. */
    private List<Turn> pass(long from, long to) {
        List<Turn> turns = new ArrayList<>();
        for (long at = from; at < to; at++) {
            for (String key : schedule.due(at * MILLI)) {
                turns.add(new Turn(key, at));
            }
        }
        return turns;
    }

    private static Map<String, Duration> many(int number, Duration interval) {
        return IntStream.range(0, number).boxed().collect(Collectors.toMap(i -> "t" + i, i -> interval));
    }

    @Test
    void periodic_tasks_start_within_a_second_and_then_spread_out_evenly() {
        schedule.setTasks(many(1000, Duration.ofSeconds(10)), 0);
        List<Turn> turns = pass(0, 20_000);

        Map<String, Long> first = new HashMap<>();
        turns.forEach(turn -> first.putIfAbsent(turn.key(), turn.at()));
        assertThat(first).hasSize(1000);
        assertThat(first.values()).allMatch(at -> at <= 1000);
        Map<Long, Long> perSecond = turns.stream()
                .filter(turn -> turn.at() >= 10_000)
                .collect(Collectors.groupingBy(turn -> turn.at() / 1000, Collectors.counting()));
        assertThat(perSecond)
                .hasSize(10)
                .allSatisfy((second, count) -> assertThat(count).isBetween(97L, 103L));
    }

    @Test
    void new_tasks_are_rate_limited_to_about_2000_per_second() {
        schedule.setTasks(many(10_000, Duration.ofSeconds(10)), 0);
        assertThat(pass(0, 1000).stream().map(Turn::key).distinct()).hasSizeBetween(1900, 2100);
    }

    @Test
    void a_periodic_task_does_not_drift_when_the_schedule_is_polled_late() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        List<Long> at = new ArrayList<>();
        for (long now = 0; now < 100_000; now += 7) { // poll every 7 ms, so tasks start late
            if (!schedule.due(now * MILLI).isEmpty()) {
                at.add(now);
            }
        }
        assertThat(at).hasSizeBetween(100, 101);
        long first = at.get(1);
        for (int i = 1; i < at.size(); i++) {
            assertThat(at.get(i) - first - (i - 1) * 1000L).isBetween(-7L, 7L);
        }
    }

    @Test
    void a_task_does_not_catch_up_on_runs_that_it_missed() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        assertThat(pass(60_000, 62_000)).hasSizeBetween(2, 3);
    }

    @Test
    void a_task_keeps_its_run_times_when_other_tasks_change() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000), "b", Duration.ofMillis(1000)), 0);
        pass(0, 2000);
        long phase = pass(2000, 4000).stream()
                        .filter(turn -> turn.key().equals("a"))
                        .findFirst()
                        .orElseThrow()
                        .at()
                % 1000;

        schedule.setTasks(Map.of("a", Duration.ofMillis(1000), "c", Duration.ofMillis(1000)), 4000 * MILLI);
        List<Turn> turns = pass(4000, 8000);
        assertThat(turns).noneMatch(turn -> turn.key().equals("b"));
        assertThat(turns).anyMatch(turn -> turn.key().equals("c"));
        assertThat(turns)
                .filteredOn(turn -> turn.key().equals("a"))
                .hasSize(4)
                .allMatch(turn -> turn.at() % 1000 == phase);
    }

    @Test
    void a_new_interval_applies_at_once() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(60_000)), 0);
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        assertThat(pass(0, 5000)).hasSizeBetween(5, 6);
        assertThat(pass(5000, 10_000)).hasSize(5);
    }

    @Test
    void the_schedule_reports_when_the_next_task_is_due() {
        assertThat(schedule.next()).isEmpty();
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        long next = schedule.next().orElseThrow();
        assertThat(schedule.due(next - 1)).isEmpty();
        assertThat(schedule.due(next)).containsExactly("a");
    }

    @Test
    void jitter_shifts_the_runs_without_skipping_any() {
        Schedule<String> jittered = new Schedule<>(new Random(3), 0.05);
        jittered.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        List<Long> at = new ArrayList<>();
        for (long now = 0; now < 200_000; now++) {
            if (!jittered.due(now * MILLI).isEmpty()) {
                at.add(now);
            }
        }
        assertThat(at).hasSizeBetween(199, 201);
        List<Long> gaps = IntStream.range(2, at.size())
                .mapToObj(i -> at.get(i) - at.get(i - 1))
                .toList();
        assertThat(gaps).allMatch(gap -> gap >= 899 && gap <= 1101);
        assertThat(gaps.stream().distinct().count()).isGreaterThan(50);
    }
}
