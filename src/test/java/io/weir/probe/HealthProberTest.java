package io.weir.probe;

import static io.weir.probe.ProberSimulation.failed;
import static io.weir.probe.ProberSimulation.passed;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the health prober with a simulated clock and simulated targets. */
class HealthProberTest {

    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final ProxyTarget TARGET = new ProxyTarget("web", Endpoint.parse("10.0.0.1:80"));
    private static final ProxyTarget OTHER = new ProxyTarget("web", Endpoint.parse("10.0.0.2:80"));

    private final ProberSimulation simulation = new ProberSimulation(new Random(7));

    private static HealthCheck check(
            Type type, int intervalMs, int timeoutMs, int healthyThreshold, int unhealthyThreshold) {
        return new HealthCheck(
                type,
                "/",
                Duration.ofMillis(intervalMs),
                Duration.ofMillis(timeoutMs),
                healthyThreshold,
                unhealthyThreshold,
                List.of(200),
                Optional.empty(),
                Optional.empty(),
                false);
    }

    private static Map<ProxyTarget, Probe> twoProbes(HealthCheck check) {
        return Map.of(TARGET, new Probe(TARGET.endpoint(), check), OTHER, new Probe(OTHER.endpoint(), check));
    }

    private static Map<ProxyTarget, Probe> oneProbe(HealthCheck check) {
        return Map.of(TARGET, new Probe(TARGET.endpoint(), check));
    }

    @ParameterizedTest(name = "interval {0} ms, timeout {1} ms, threshold {2}")
    @CsvSource({"1000,1000,1", "1000,100,3", "2000,2000,3", "10000,3000,3", "1500,700,10"})
    void a_dead_target_is_reported_as_unhealthy_within_the_maximum_detection_time(
            int intervalMs, int timeoutMs, int threshold) {
        // The prober must detect the dead target within (interval * threshold + timeout) milliseconds.
        Random random = new Random(intervalMs + threshold);
        for (int round = 0; round < 40; round++) {
            ProberSimulation fresh = new ProberSimulation(random);
            fresh.prober.setTargets(
                    twoProbes(check(Type.TCP, intervalMs, timeoutMs, 2, threshold)), Set.of(), _ -> Status.UNKNOWN);
            fresh.advance(3L * intervalMs + random.nextInt(intervalMs));
            long failedAt = fresh.nowMs;
            fresh.setResult(TARGET, failed(round % 2 == 0 ? CheckError.TIMEOUT : CheckError.CONNECTION_REFUSED));
            fresh.advance((long) intervalMs * threshold + timeoutMs + 2);

            assertThat(fresh.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
            assertThat(fresh.changes.getLast().timeMs() - failedAt)
                    .isLessThanOrEqualTo((long) intervalMs * threshold + timeoutMs);
            assertThat(fresh.statuses(OTHER)).containsExactly(Status.HEALTHY);
        }
    }

    @Test
    void a_target_recovers_after_reaching_its_healthy_threshold() {
        simulation.setResult(TARGET, failed(CheckError.CONNECTION_REFUSED));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 500, 2, 3)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(4000);
        simulation.setResult(TARGET, passed());
        simulation.advance(3000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.UNHEALTHY, Status.HEALTHY);
        assertThat(simulation.prober.standings().get(TARGET).last()).contains(passed());
    }

    @ParameterizedTest(name = "after {0} and then {1}, {2} passed checks")
    @CsvSource({
        "NETWORK_UNREACHABLE,NETWORK_UNREACHABLE,1",
        "NO_INTERFACE,NETWORK_UNREACHABLE,1",
        "CONNECTION_REFUSED,NETWORK_UNREACHABLE,5",
        "NETWORK_UNREACHABLE,CONNECTION_REFUSED,5"
    })
    void a_target_recovers_faster_if_only_the_local_network_link_was_down(
            CheckError first, CheckError second, int passedChecks) {
        // The target normally needs five passed checks to become healthy again. It needs only one if all its failures
        // were caused by this host's network link.
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 500, 5, 2)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(2000);
        simulation.setResult(TARGET, failed(first));
        simulation.advance(3000);
        simulation.setResult(TARGET, failed(second));
        simulation.advance(3000);
        simulation.setResult(TARGET, passed());
        simulation.results.clear();

        while (simulation.statuses(TARGET).size() < 3 && simulation.results.size() < 10) {
            simulation.advance(1);
        }

        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY, Status.HEALTHY);
        assertThat(simulation.results).filteredOn(passed()::equals).hasSize(passedChecks);
    }

    @Test
    void a_timed_out_check_of_an_unreachable_target_is_retried_after_a_route_change() {
        simulation.setResult(TARGET, failed(CheckError.NETWORK_UNREACHABLE));
        simulation.setResult(OTHER, failed(CheckError.CONNECTION_REFUSED));
        simulation.prober.setTargets(twoProbes(check(Type.TCP, 60_000, 500, 2, 2)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(5000);
        simulation.setResult(TARGET, failed(CheckError.TIMEOUT));
        simulation.prober.checkUnreachableTargets();
        simulation.advance(100);
        simulation.results.clear();

        simulation.setResult(TARGET, passed());
        simulation.prober.checkUnreachableTargets();
        simulation.advance(500);

        assertThat(simulation.statuses(TARGET)).containsExactly(Status.UNHEALTHY, Status.HEALTHY);
        assertThat(simulation.results).containsExactly(passed());
    }

    @ParameterizedTest
    @CsvSource({"TIMEOUT, true", "NO_ROUTE, true", "TIMEOUT, false"})
    void an_unanswered_health_check_is_retried_once_after_a_local_link_outage(CheckError error, boolean isTargetUp) {
        simulation.setResult(TARGET, failed(CheckError.NETWORK_UNREACHABLE));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 60_000, 500, 2, 2)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(5000);
        simulation.results.clear();
        simulation.setResult(TARGET, failed(error));
        simulation.prober.checkUnreachableTargets();

        CheckResult second = isTargetUp ? passed() : failed(error);
        simulation.setResult(TARGET, second);
        simulation.advance(2000);

        assertThat(simulation.results).containsExactly(second);
        assertThat(simulation.statuses(TARGET)).endsWith(isTargetUp ? Status.HEALTHY : Status.UNHEALTHY);
    }

    @Test
    void shutdown_discards_the_result_of_a_running_check() {
        CompletableFuture<CheckResult> running = new CompletableFuture<>();
        HealthProber prober =
                new HealthProber(simulation, _ -> running, () -> simulation.nowMs * NANOS_PER_MILLI, new Random(1));
        prober.setTargets(oneProbe(check(Type.TCP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        var result = prober.checkNow(TARGET).orElseThrow();

        prober.close();
        running.complete(Check.CANCELLED);

        assertThat(result).isCompleted();
        assertThat(prober.standings().get(TARGET).last()).isEmpty();
    }

    @Test
    void a_check_that_could_not_run_does_not_change_the_status() {
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(2000);
        simulation.setResult(TARGET, new CheckResult.NotMade("too many open files"));
        simulation.advance(10_000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY);
        assertThat(simulation.results).contains(new CheckResult.NotMade("too many open files"));
    }

    @Test
    void a_target_keeps_its_health_status_when_its_check_thresholds_change() {
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 500, 2, 3)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(5000);
        simulation.setResult(TARGET, failed(CheckError.CONNECTION_REFUSED));
        simulation.prober.setTargets(oneProbe(check(Type.HTTP, 1000, 500, 2, 1)), Set.of(), _ -> Status.UNKNOWN);
        assertThat(simulation.prober.standings().get(TARGET).track().status()).isEqualTo(Status.HEALTHY);
        simulation.advance(1000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
    }

    @Test
    void the_result_of_a_check_with_outdated_settings_is_ignored() {
        simulation.setResult(TARGET, failed(CheckError.TIMEOUT));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 10_000, 10_000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(2000); // the first check has started and is waiting for its timeout
        simulation.setResult(TARGET, passed());
        simulation.prober.setTargets(oneProbe(check(Type.HTTP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(20_000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY);
    }

    @Test
    void a_target_counts_as_healthy_after_its_checks_are_disabled() {
        simulation.setResult(TARGET, failed(CheckError.CONNECTION_REFUSED));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(2000);
        int checkCount = simulation.checkTimes.size();
        simulation.prober.setTargets(oneProbe(check(Type.NONE, 1000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(5000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.UNHEALTHY, Status.HEALTHY);
        assertThat(simulation.checkTimes).hasSize(checkCount);
    }

    @Test
    void a_target_that_is_removed_and_added_again_starts_fresh() {
        simulation.setResult(TARGET, failed(CheckError.TIMEOUT));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 1000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(1001); // a check has started and is waiting for its timeout
        simulation.prober.setTargets(Map.of(), Set.of(), _ -> Status.UNKNOWN);
        simulation.setResult(TARGET, passed());
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 1000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(3000);
        assertThat(simulation.statuses(TARGET)).endsWith(Status.HEALTHY);
        assertThat(simulation.prober.standings().get(TARGET).track().failures()).isZero();
    }

    @Test
    void a_manual_check_reuses_a_running_check_of_the_same_target() {
        simulation.setResult(TARGET, failed(CheckError.TIMEOUT));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 60_000, 60_000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(1001);
        assertThat(simulation.checkTimes).hasSize(1);
        CompletableFuture<CheckResult> joined =
                simulation.prober.checkNow(TARGET).orElseThrow().toCompletableFuture();
        assertThat(simulation.checkTimes).hasSize(1);
        simulation.advance(60_000);
        assertThat(joined).isCompletedWithValue(failed(CheckError.TIMEOUT));
    }

    @Test
    void a_manual_check_affects_the_health_status_but_not_the_schedule() {
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 10_000, 500, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(20_000);
        long phase = simulation.checkTimes.getLast() % 10_000;
        simulation.setResult(TARGET, failed(CheckError.CONNECTION_REFUSED));
        simulation.advance(10);
        CompletableFuture<CheckResult> forced =
                simulation.prober.checkNow(TARGET).orElseThrow().toCompletableFuture();
        simulation.advance(2);
        assertThat(forced).isCompletedWithValue(failed(CheckError.CONNECTION_REFUSED));
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
        simulation.advance(10_000);
        assertThat(simulation.checkTimes.getLast() % 10_000).isEqualTo(phase);
        assertThat(simulation.prober.checkNow(OTHER)).isEmpty();
    }

    @Test
    void a_requested_recheck_reports_the_status_even_if_it_is_unchanged() {
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 10_000, 500, 2, 2)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(30_000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY);

        int checks = simulation.checkTimes.size();
        simulation.prober.resetAndCheck(Set.of(TARGET, OTHER));
        simulation.advance(2);
        assertThat(simulation.checkTimes).hasSize(checks + 1);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.HEALTHY);
        assertThat(simulation.statuses(OTHER)).isEmpty();
    }

    @Test
    void a_recheck_does_not_reuse_the_result_of_a_check_that_was_already_running() {
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 10_000, 500, 2, 3)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(30_000);
        simulation.prober.checkNow(TARGET);

        simulation.setResult(TARGET, failed(CheckError.CONNECTION_REFUSED));
        simulation.prober.resetAndCheck(Set.of(TARGET));
        simulation.advance(4);

        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
    }

    @Test
    void an_initially_healthy_target_stays_healthy_until_the_failure_threshold() {
        simulation.setResult(TARGET, failed(CheckError.CONNECTION_REFUSED));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 10_000, 500, 2, 3)), Set.of(), _ -> Status.HEALTHY);

        simulation.advance(2);
        assertThat(simulation.results).hasSize(1);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY);

        simulation.advance(20_000);
        assertThat(simulation.statuses(TARGET)).containsExactly(Status.HEALTHY, Status.UNHEALTHY);
    }

    @Test
    void checks_beyond_the_concurrency_limit_run_later() {
        int count = HealthProber.MAX_RUNNING + 100;
        Map<ProxyTarget, Probe> probes = new HashMap<>();
        for (int port = 1; port <= count; port++) {
            ProxyTarget silent = new ProxyTarget("web", Endpoint.of("10.0.0.1", port));
            simulation.setResult(silent, failed(CheckError.TIMEOUT));
            probes.put(silent, new Probe(silent.endpoint(), check(Type.TCP, 60_000, 5_000, 2, 3)));
        }
        simulation.prober.setTargets(probes, Set.of(), _ -> Status.UNKNOWN);

        simulation.advance(4_999);
        assertThat(simulation.checkTimes).hasSize(HealthProber.MAX_RUNNING);

        simulation.advance(6_000);
        assertThat(simulation.changes).hasSize(count);
    }

    @Test
    void a_closed_prober_reports_nothing() {
        simulation.setResult(TARGET, failed(CheckError.TIMEOUT));
        simulation.prober.setTargets(oneProbe(check(Type.TCP, 1000, 1000, 1, 1)), Set.of(), _ -> Status.UNKNOWN);
        simulation.advance(500);
        assertThat(simulation.checkTimes).hasSize(1);
        simulation.prober.close();
        simulation.advance(5000);
        assertThat(simulation.results).isEmpty();
        assertThat(simulation.changes).isEmpty();
    }
}
