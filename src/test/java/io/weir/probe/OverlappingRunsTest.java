package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests that a health check or DNS lookup does not start while the previous one is still running. */
class OverlappingRunsTest implements HealthProber.Sink {

    private static final ProxyTarget TARGET = new ProxyTarget("web", Endpoint.parse("10.0.0.1:80"));
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final CheckResult TIMEOUT = new CheckResult.Failed(CheckError.TIMEOUT, SECOND, "no answer");

    private long nowNanos;
    private final List<CompletableFuture<CheckResult>> checks = new ArrayList<>();
    private final List<CheckResult> results = new ArrayList<>();
    private final HealthProber prober = new HealthProber(this, _ -> start(checks), () -> nowNanos, new Random(1));

    @Override
    public void onResult(ProxyTarget target, CheckResult result) {
        results.add(result);
    }

    @Override
    public void onChange(ProxyTarget target, HealthTrack track) {}

    private static <T> CompletableFuture<T> start(List<CompletableFuture<T>> runs) {
        runs.add(new CompletableFuture<>());
        return runs.getLast();
    }

    private void advanceOneSecond(ScheduleRunner<?> runner) {
        nowNanos += SECOND.toNanos();
        runner.runOnce();
    }

    private void watch(Type type, Duration interval) {
        HealthCheck check = new HealthCheck(
                type, "/", interval, SECOND, 2, 2, List.of(200), Optional.empty(), Optional.empty(), false);
        prober.setTargets(Map.of(TARGET, new Probe(TARGET.endpoint(), check)), Set.of(), _ -> Status.HEALTHY);
        advanceOneSecond(prober.runner);
    }

    private void assertSecondCheckWaitsForFirst() {
        assertThat(checks).hasSize(1);
        checks.getFirst().complete(TIMEOUT);
        advanceOneSecond(prober.runner);
        assertThat(checks).hasSize(2);
    }

    @Test
    void re_adding_a_target_does_not_duplicate_its_check() {
        watch(Type.TCP, SECOND);
        prober.setTargets(Map.of(), Set.of(TARGET), _ -> Status.HEALTHY);
        watch(Type.TCP, SECOND);
        checks.forEach(check -> check.complete(TIMEOUT));

        assertThat(results).hasSize(1);
        assertThat(prober.standings().get(TARGET).track().status()).isEqualTo(Status.HEALTHY);
        advanceOneSecond(prober.runner);
        assertThat(checks).hasSize(2);
    }

    @Test
    void the_result_for_a_removed_target_is_discarded() {
        watch(Type.TCP, SECOND);
        prober.setTargets(Map.of(), Set.of(TARGET), _ -> Status.HEALTHY);
        checks.getFirst().complete(TIMEOUT);
        watch(Type.TCP, SECOND);

        assertThat(results).isEmpty();
        assertThat(checks).hasSize(2);
    }

    @Test
    void disabling_and_enabling_health_checks_does_not_start_a_second_concurrent_check() {
        watch(Type.TCP, SECOND);
        watch(Type.NONE, SECOND);
        watch(Type.TCP, SECOND);

        assertSecondCheckWaitsForFirst();
    }

    @Test
    void a_new_interval_does_not_restart_a_running_check() {
        watch(Type.TCP, Duration.ofMinutes(1));
        watch(Type.TCP, SECOND);

        assertSecondCheckWaitsForFirst();
    }

    @Test
    void a_health_check_does_not_start_while_the_previous_check_is_running() {
        watch(Type.TCP, SECOND);
        advanceOneSecond(prober.runner);
        prober.checkNow(TARGET);

        assertSecondCheckWaitsForFirst();
    }

    @Test
    void only_one_dns_lookup_of_a_name_runs_at_a_time() {
        List<CompletableFuture<NameResolver.Answer>> lookups = new ArrayList<>();
        NameWatch names = new NameWatch(
                _ -> {}, _ -> start(lookups), Optional.empty(), () -> nowNanos, InstantSource.system(), new Random(1));
        names.setNames(Map.of("web", Duration.ofMinutes(1)));
        names.setNames(Map.of("web", Duration.ofMillis(500)));
        advanceOneSecond(names.runner);
        names.resolveNow("web");
        assertThat(lookups).hasSize(1);

        NameResolver.Result notFound = NameResolver.Result.notFound("no such name");
        lookups.getFirst().complete(new NameResolver.Answer(notFound, notFound));
        advanceOneSecond(names.runner);
        assertThat(lookups).hasSize(2);
    }
}
