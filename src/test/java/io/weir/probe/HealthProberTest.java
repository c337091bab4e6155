package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the health prober with a simulated clock and simulated targets. */
class HealthProberTest {

    private static final long MILLI = 1_000_000;
    private static final ProxyTarget TARGET = new ProxyTarget("web", Endpoint.parse("10.0.0.1:80"));
    private static final ProxyTarget OTHER = new ProxyTarget("web", Endpoint.parse("10.0.0.2:80"));

    private final World world = new World(new Random(7));

    /** Simulates the prober's clock and targets, and records what the prober reports. Times are in milliseconds. */
    private static final class World implements HealthProber.Sink {

        private record Due(long at, Runnable what) {}

        private record Change(ProxyTarget target, Status status, long at) {}

        private final PriorityQueue<Due> pending = new PriorityQueue<>((a, b) -> Long.compare(a.at, b.at));
        private final Map<Endpoint, CheckResult> answers = new HashMap<>();
        private final List<Change> changes = new ArrayList<>();
        private final List<CheckResult> results = new ArrayList<>();
        private final List<Long> asked = new ArrayList<>();
        private final HealthProber prober;
        private long now = 1_000_000;

        World(Random random) {
            prober = new HealthProber(this, this::check, () -> now * MILLI, random);
        }

        /**
         * Simulates one health check. A TIMEOUT result arrives when the check's timeout has passed. Other results
         * arrive at once.
         */
        private CompletableFuture<CheckResult> check(Probe probe) {
            CheckResult answer = answers.getOrDefault(probe.target(), passed());
            boolean slow = answer instanceof CheckResult.Failed failed && failed.error() == CheckError.TIMEOUT;
            CompletableFuture<CheckResult> future = new CompletableFuture<>();
            asked.add(now);
            pending.add(new Due(now + (slow ? probe.check().timeout().toMillis() : 1), () -> future.complete(answer)));
            return future;
        }

        void pass(long millis) {
            for (long end = now + millis; now < end; now++) {
                while (!pending.isEmpty() && pending.peek().at <= now) {
                    pending.remove().what.run();
                }
                synchronized (prober) {
                    prober.runner.runOnce();
                }
            }
        }

        void answer(ProxyTarget target, CheckResult answer) {
            answers.put(target.endpoint(), answer);
        }

        List<Status> statuses(ProxyTarget target) {
            return changes.stream()
                    .filter(change -> change.target.equals(target))
                    .map(Change::status)
                    .toList();
        }

        @Override
        public void result(ProxyTarget target, CheckResult result) {
            results.add(result);
        }

        @Override
        public void changed(ProxyTarget target, HealthTrack track) {
            changes.add(new Change(target, track.status(), now));
        }
    }

    private static CheckResult passed() {
        return new CheckResult.Passed(Duration.ofMillis(1), "connected");
    }

    private static CheckResult failed(CheckError error) {
        return new CheckResult.Failed(error, Duration.ofMillis(1), error.word());
    }

    private static HealthCheck check(Type type, int interval, int timeout, int healthy, int unhealthy) {
        return new HealthCheck(
                type,
                "/",
                Duration.ofMillis(interval),
                Duration.ofMillis(timeout),
                healthy,
                unhealthy,
                List.of(200),
                Optional.empty(),
                Optional.empty(),
                false);
    }

    private static Map<ProxyTarget, Probe> both(HealthCheck check) {
        return Map.of(TARGET, new Probe(TARGET.endpoint(), check), OTHER, new Probe(OTHER.endpoint(), check));
    }

    private static Map<ProxyTarget, Probe> one(HealthCheck check) {
        return Map.of(TARGET, new Probe(TARGET.endpoint(), check));
    }

    @ParameterizedTest(name = "interval {0} ms, timeout {1} ms, threshold {2}")
    @CsvSource({"1000,1000,1", "1000,100,3", "2000,2000,3", "10000,3000,3", "1500,700,10"})
    void a_dead_target_is_reported_as_unhealthy_in_time(int interval, int timeout, int threshold) {
        // The prober must detect the dead target within (interval * threshold + timeout) milliseconds.
        Random random = new Random(interval + threshold);
        for (int round = 0; round < 40; round++) {
            World fresh = new World(random);
            fresh.prober.setTargets(
                    both(check(Type.TCP, interval, timeout, 2, threshold)), Set.of(), _ -> Status.UNKNOWN);
            fresh.pass(3L * interval + random.nextInt(interval));
            long death = fresh.now;
            fresh.answer(TARGET, failed(round % 2 == 0 ? CheckError.TIMEOUT : CheckError.CONNECTION_REFUSED));
            fresh.pass((long) interval * threshold + timeout + 2);

            assertThat(fresh.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
            assertThat(fresh.changes.getLast().at - death).isLessThanOrEqualTo((long) interval * threshold + timeout);
            assertThat(fresh.statuses(OTHER)).containsExactly(Status.HEALTHY);
        }
    }

    @Test
    void a_target_recovers_after_reaching_its_healthy_threshold() {
        world.answer(TARGET, failed(CheckError.CONNECTION_REFUSED));
        world.prober.setTargets(one(check(Type.TCP, 1000, 500, 2, 3)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(4000);
        world.answer(TARGET, passed());
        world.pass(3000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.UNHEALTHY, Status.HEALTHY);
        assertThat(world.prober.standings().get(TARGET).last()).contains(passed());
    }

    @ParameterizedTest(name = "after {0} and then {1}, {2} passed checks")
    @CsvSource({
        "NETWORK_UNREACHABLE,NETWORK_UNREACHABLE,1",
        "NO_INTERFACE,NETWORK_UNREACHABLE,1",
        "CONNECTION_REFUSED,NETWORK_UNREACHABLE,5",
        "NETWORK_UNREACHABLE,CONNECTION_REFUSED,5"
    })
    void after_a_local_link_failure_one_passed_check_makes_a_target_healthy_again(
            CheckError first, CheckError second, int passedChecks) {
        // The target normally needs five passed checks to become healthy again. It needs only one if all its failures
        // were caused by this host's network link.
        world.prober.setTargets(one(check(Type.TCP, 1000, 500, 5, 2)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(2000);
        world.answer(TARGET, failed(first));
        world.pass(3000);
        world.answer(TARGET, failed(second));
        world.pass(3000);
        world.answer(TARGET, passed());
        world.results.clear();

        while (world.statuses(TARGET).size() < 3 && world.results.size() < 10) {
            world.pass(1);
        }

        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY, Status.HEALTHY);
        assertThat(world.results).filteredOn(passed()::equals).hasSize(passedChecks);
    }

    @Test
    void a_health_check_that_times_out_while_the_link_recovers_is_retried() {
        world.answer(TARGET, failed(CheckError.NETWORK_UNREACHABLE));
        world.answer(OTHER, failed(CheckError.CONNECTION_REFUSED));
        world.prober.setTargets(both(check(Type.TCP, 60_000, 500, 2, 2)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(5000);
        world.answer(TARGET, failed(CheckError.TIMEOUT));
        world.prober.checkUnreachableTargets();
        world.pass(100);
        world.results.clear();

        world.answer(TARGET, passed());
        world.prober.checkUnreachableTargets();
        world.pass(500);

        assertThat(world.statuses(TARGET)).containsExactly(Status.UNHEALTHY, Status.HEALTHY);
        assertThat(world.results).containsExactly(passed());
    }

    @ParameterizedTest
    @CsvSource({"TIMEOUT, true", "NO_ROUTE, true", "TIMEOUT, false"})
    void an_unanswered_health_check_is_retried_once_if_the_link_has_just_come_back(
            CheckError error, boolean isTargetUp) {
        world.answer(TARGET, failed(CheckError.NETWORK_UNREACHABLE));
        world.prober.setTargets(one(check(Type.TCP, 60_000, 500, 2, 2)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(5000);
        world.results.clear();
        world.answer(TARGET, failed(error));
        world.prober.checkUnreachableTargets();

        CheckResult second = isTargetUp ? passed() : failed(error);
        world.answer(TARGET, second);
        world.pass(2000);

        assertThat(world.results).containsExactly(second);
        assertThat(world.statuses(TARGET)).endsWith(isTargetUp ? Status.HEALTHY : Status.UNHEALTHY);
    }

    @Test
    void a_health_check_cancelled_by_shutdown_records_no_result() {
        CompletableFuture<CheckResult> running = new CompletableFuture<>();
        HealthProber prober = new HealthProber(world, _ -> running, () -> world.now * MILLI, new Random(1));
        prober.setTargets(one(check(Type.TCP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        var answer = prober.checkNow(TARGET).orElseThrow();

        prober.close();
        running.complete(Check.CANCELLED);

        assertThat(answer).isCompleted();
        assertThat(prober.standings().get(TARGET).last()).isEmpty();
    }

    @Test
    void a_check_that_could_not_run_does_not_change_the_status() {
        world.prober.setTargets(one(check(Type.TCP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(2000);
        world.answer(TARGET, new CheckResult.NotMade("too many open files"));
        world.pass(10_000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY);
        assertThat(world.results).contains(new CheckResult.NotMade("too many open files"));
    }

    @Test
    void a_target_keeps_its_health_status_when_its_check_thresholds_change() {
        world.prober.setTargets(one(check(Type.TCP, 1000, 500, 2, 3)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(5000);
        world.answer(TARGET, failed(CheckError.CONNECTION_REFUSED));
        world.prober.setTargets(one(check(Type.HTTP, 1000, 500, 2, 1)), Set.of(), _ -> Status.UNKNOWN);
        assertThat(world.prober.standings().get(TARGET).track().status()).isEqualTo(Status.HEALTHY);
        world.pass(1000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
    }

    @Test
    void the_result_of_a_check_with_outdated_settings_is_ignored() {
        world.answer(TARGET, failed(CheckError.TIMEOUT));
        world.prober.setTargets(one(check(Type.TCP, 10_000, 10_000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(2000); // the first check has started and is waiting for its timeout
        world.answer(TARGET, passed());
        world.prober.setTargets(one(check(Type.HTTP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(20_000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY);
    }

    @Test
    void a_target_counts_as_healthy_after_its_checks_are_disabled() {
        world.answer(TARGET, failed(CheckError.CONNECTION_REFUSED));
        world.prober.setTargets(one(check(Type.TCP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(2000);
        int asked = world.asked.size();
        world.prober.setTargets(one(check(Type.NONE, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(5000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.UNHEALTHY, Status.HEALTHY);
        assertThat(world.asked).hasSize(asked);
    }

    @Test
    void a_target_that_is_removed_and_added_again_starts_fresh() {
        world.answer(TARGET, failed(CheckError.TIMEOUT));
        world.prober.setTargets(one(check(Type.TCP, 1000, 1000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(1001); // a check has started and is waiting for its timeout
        world.prober.setTargets(Map.of(), Set.of(), _ -> Status.UNKNOWN);
        world.answer(TARGET, passed());
        world.prober.setTargets(one(check(Type.TCP, 1000, 1000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(3000);
        assertThat(world.statuses(TARGET)).endsWith(Status.HEALTHY);
        assertThat(world.prober.standings().get(TARGET).track().failures()).isZero();
    }

    @Test
    void a_manual_check_reuses_a_running_check_of_the_same_target() {
        world.answer(TARGET, failed(CheckError.TIMEOUT));
        world.prober.setTargets(one(check(Type.TCP, 60_000, 60_000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(1001);
        assertThat(world.asked).hasSize(1);
        CompletableFuture<CheckResult> joined =
                world.prober.checkNow(TARGET).orElseThrow().toCompletableFuture();
        assertThat(world.asked).hasSize(1);
        world.pass(60_000);
        assertThat(joined).isCompletedWithValue(failed(CheckError.TIMEOUT));
    }

    @Test
    void a_manual_check_affects_the_health_status_but_not_the_schedule() {
        world.prober.setTargets(one(check(Type.TCP, 10_000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(20_000);
        long phase = world.asked.getLast() % 10_000;
        world.answer(TARGET, failed(CheckError.CONNECTION_REFUSED));
        world.pass(10);
        CompletableFuture<CheckResult> forced =
                world.prober.checkNow(TARGET).orElseThrow().toCompletableFuture();
        world.pass(2);
        assertThat(forced).isCompletedWithValue(failed(CheckError.CONNECTION_REFUSED));
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
        world.pass(10_000);
        assertThat(world.asked.getLast() % 10_000).isEqualTo(phase);
        assertThat(world.prober.checkNow(OTHER)).isEmpty();
    }

    @Test
    void a_requested_recheck_reports_the_status_even_if_it_is_unchanged() {
        world.prober.setTargets(one(check(Type.TCP, 10_000, 500, 2, 2)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(30_000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY);

        int checks = world.asked.size();
        world.prober.checkAnew(Set.of(TARGET, OTHER));
        world.pass(2);
        assertThat(world.asked).hasSize(checks + 1);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.HEALTHY);
        assertThat(world.statuses(OTHER)).isEmpty();
    }

    @Test
    void a_recheck_does_not_reuse_the_result_of_a_check_that_was_already_running() {
        world.prober.setTargets(one(check(Type.TCP, 10_000, 500, 2, 3)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(30_000);
        world.prober.checkNow(TARGET);

        world.answer(TARGET, failed(CheckError.CONNECTION_REFUSED));
        world.prober.checkAnew(Set.of(TARGET));
        world.pass(4);

        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
    }

    @Test
    void a_target_that_starts_as_healthy_stays_healthy_until_the_failure_threshold() {
        world.answer(TARGET, failed(CheckError.CONNECTION_REFUSED));
        world.prober.setTargets(one(check(Type.TCP, 10_000, 500, 2, 3)), Set.of(), _ -> Status.HEALTHY);

        world.pass(2);
        assertThat(world.results).hasSize(1);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY);

        world.pass(20_000);
        assertThat(world.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
    }

    @Test
    void checks_beyond_the_concurrency_limit_are_queued_and_all_run() {
        int count = HealthProber.MAX_RUNNING + 100;
        Map<ProxyTarget, Probe> probes = new HashMap<>();
        for (int port = 1; port <= count; port++) {
            ProxyTarget silent = new ProxyTarget("web", Endpoint.of("10.0.0.1", port));
            world.answer(silent, failed(CheckError.TIMEOUT));
            probes.put(silent, new Probe(silent.endpoint(), check(Type.TCP, 60_000, 5_000, 2, 3)));
        }
        world.prober.setTargets(probes, Set.of(), _ -> Status.UNKNOWN);

        world.pass(4_999);
        assertThat(world.asked).hasSize(HealthProber.MAX_RUNNING);

        world.pass(6_000);
        assertThat(world.changes).hasSize(count);
    }

    @Test
    void a_closed_prober_reports_nothing() {
        world.answer(TARGET, failed(CheckError.TIMEOUT));
        world.prober.setTargets(one(check(Type.TCP, 1000, 1000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        world.pass(500);
        assertThat(world.asked).hasSize(1);
        world.prober.close();
        world.pass(5000);
        assertThat(world.results).isEmpty();
        assertThat(world.changes).isEmpty();
    }
}
