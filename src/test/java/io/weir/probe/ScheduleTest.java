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
 * Tests {@link Schedule} with a simulated clock. The tests count in milliseconds, and multiply by {@link #NANOS_PER_MILLI} to get
 * the nanoseconds that the schedule expects.
 */
class ScheduleTest {

    private static final long NANOS_PER_MILLI = 1_000_000;

    private final Schedule<String> schedule = new Schedule<>(new Random(1), 0);

    private record TaskRun(String key, long timeMs) {}

    /** Advances the clock in steps of one millisecond, and returns the tasks that ran. */
    private List<TaskRun> advance(long from, long to) {
        List<TaskRun> runs = new ArrayList<>();
        for (long timeMs = from; timeMs < to; timeMs++) {
            for (String key : schedule.takeDue(timeMs * NANOS_PER_MILLI)) {
                runs.add(new TaskRun(key, timeMs));
            }
        }
        return runs;
    }

    private static Map<String, Duration> tasks(int count, Duration interval) {
        return IntStream.range(0, count).boxed().collect(Collectors.toMap(i -> "t" + i, i -> interval));
    }

    @Test
    void periodic_tasks_start_within_a_second_and_then_spread_out_evenly() {
        schedule.setTasks(tasks(1000, Duration.ofSeconds(10)), 0);
        List<TaskRun> runs = advance(0, 20_000);

        Map<String, Long> first = new HashMap<>();
        runs.forEach(run -> first.putIfAbsent(run.key(), run.timeMs()));
        assertThat(first).hasSize(1000);
        assertThat(first.values()).allMatch(timeMs -> timeMs <= 1000);
        Map<Long, Long> perSecond = runs.stream()
                .filter(run -> run.timeMs() >= 10_000)
                .collect(Collectors.groupingBy(run -> run.timeMs() / 1000, Collectors.counting()));
        assertThat(perSecond)
                .hasSize(10)
                .allSatisfy((second, count) -> assertThat(count).isBetween(97L, 103L));
    }

    @Test
    void new_tasks_are_rate_limited_to_about_2000_per_second() {
        schedule.setTasks(tasks(10_000, Duration.ofSeconds(10)), 0);
        assertThat(advance(0, 1000).stream().map(TaskRun::key).distinct()).hasSizeBetween(1900, 2100);
    }

    @Test
    void a_periodic_task_does_not_drift_when_the_schedule_is_polled_late() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        List<Long> runTimes = new ArrayList<>();
        for (long now = 0; now < 100_000; now += 7) { // 7 does not divide 1000, so most runs start late
            if (!schedule.takeDue(now * NANOS_PER_MILLI).isEmpty()) {
                runTimes.add(now);
            }
        }
        assertThat(runTimes).hasSizeBetween(100, 101);
        long first = runTimes.get(1);
        for (int i = 1; i < runTimes.size(); i++) {
            assertThat(runTimes.get(i) - first - (i - 1) * 1000L).isBetween(-7L, 7L);
        }
    }

    @Test
    void a_task_does_not_catch_up_on_runs_that_it_missed() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        assertThat(advance(60_000, 62_000)).hasSizeBetween(2, 3);
    }

    @Test
    void a_task_keeps_its_run_times_when_other_tasks_change() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000), "b", Duration.ofMillis(1000)), 0);
        advance(0, 2000);
        long phase = advance(2000, 4000).stream()
                        .filter(run -> run.key().equals("a"))
                        .findFirst()
                        .orElseThrow()
                        .timeMs()
                % 1000;

        schedule.setTasks(Map.of("a", Duration.ofMillis(1000), "c", Duration.ofMillis(1000)), 4000 * NANOS_PER_MILLI);
        List<TaskRun> runs = advance(4000, 8000);
        assertThat(runs).noneMatch(run -> run.key().equals("b"));
        assertThat(runs).anyMatch(run -> run.key().equals("c"));
        assertThat(runs)
                .filteredOn(run -> run.key().equals("a"))
                .hasSize(4)
                .allMatch(run -> run.timeMs() % 1000 == phase);
    }

    @Test
    void a_new_interval_applies_at_once() {
        schedule.setTasks(Map.of("a", Duration.ofMillis(60_000)), 0);
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        assertThat(advance(0, 5000)).hasSizeBetween(5, 6);
        assertThat(advance(5000, 10_000)).hasSize(5);
    }

    @Test
    void the_schedule_reports_when_the_next_task_is_due() {
        assertThat(schedule.nextDueTime()).isEmpty();
        schedule.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        long next = schedule.nextDueTime().orElseThrow();
        assertThat(schedule.takeDue(next - 1)).isEmpty();
        assertThat(schedule.takeDue(next)).containsExactly("a");
    }

    @Test
    void jitter_shifts_the_runs_without_skipping_any() {
        Schedule<String> jittered = new Schedule<>(new Random(3), 0.05);
        jittered.setTasks(Map.of("a", Duration.ofMillis(1000)), 0);
        List<Long> runTimes = new ArrayList<>();
        for (long now = 0; now < 200_000; now++) {
            if (!jittered.takeDue(now * NANOS_PER_MILLI).isEmpty()) {
                runTimes.add(now);
            }
        }
        assertThat(runTimes).hasSizeBetween(199, 201);
        List<Long> gaps = IntStream.range(2, runTimes.size())
                .mapToObj(i -> runTimes.get(i) - runTimes.get(i - 1))
                .toList();
        assertThat(gaps).allMatch(gap -> gap >= 899 && gap <= 1101);
        assertThat(gaps.stream().distinct().count()).isGreaterThan(50);
    }
}
