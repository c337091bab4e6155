package io.weir.bench;

import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import io.weir.probe.CheckResult;
import io.weir.probe.HealthChecks;
import io.weir.probe.HealthProber;
import io.weir.probe.Probe;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Measures the jitter of health checks under load. Each target should produce one result per second; this process
 * prints how far the results lag behind that schedule.
 */
final class ProbeLoad implements HealthProber.Sink {

    private static final int PORT = 8080;
    private static final int WARM_UP_SECONDS = 10;
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Map<ProxyTarget, Series> results = new ConcurrentHashMap<>();
    private volatile boolean recording;

    /** The times of one target's health check results, and its number of failed checks. */
    private static final class Series {
        private final long[] timesNanos;
        private int size;
        private int failures;

        Series(int seconds) {
            timesNanos = new long[seconds + 8];
        }
    }

    private final int seconds;

    private ProbeLoad(int seconds) {
        this.seconds = seconds;
    }

    /**
     * Runs the health checks. The arguments are the type of check, the number of targets, and the seconds to measure.
     */
    public static void main(String[] arguments) throws Exception {
        ProbeLoad load = new ProbeLoad(Integer.parseInt(arguments[2]));
        HealthCheck check = check(HealthCheck.Type.valueOf(arguments[0]));
        Map<ProxyTarget, Probe> targets = new HashMap<>();
        for (int i = 0; i < Integer.parseInt(arguments[1]); i++) {
            Endpoint endpoint = Endpoint.of("127.1." + i / 250 + "." + (1 + i % 250), PORT);
            targets.put(new ProxyTarget("web", endpoint), new Probe(endpoint, check));
        }
        try (HealthChecks checks = new HealthChecks();
                HealthProber prober = new HealthProber(load, checks).start()) {
            prober.setTargets(targets, Set.of(), _ -> Status.UNKNOWN);
            TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
            long startCpuNanos = cpuNanos();
            long start = System.nanoTime();
            load.recording = true;
            TimeUnit.SECONDS.sleep(load.seconds);
            load.recording = false;
            double cores = (double) (cpuNanos() - startCpuNanos) / (System.nanoTime() - start);
            System.out.println(load.summary(cores));
        }
        TimeUnit.HOURS.sleep(1); // stay alive, so that the parent process can measure our memory
    }

    private static HealthCheck check(HealthCheck.Type type) {
        return new HealthCheck(
                type,
                "/name",
                Duration.ofNanos(INTERVAL_NANOS),
                Duration.ofNanos(INTERVAL_NANOS),
                2,
                3,
                List.of(200),
                Optional.empty(),
                Optional.empty(),
                false);
    }

    private static long cpuNanos() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos();
    }

    @Override
    public void onResult(ProxyTarget target, CheckResult result) {
        if (recording) { // no locking is needed, because the prober never calls this concurrently
            Series series = results.computeIfAbsent(target, _ -> new Series(seconds));
            series.timesNanos[series.size++] = System.nanoTime();
            series.failures += result instanceof CheckResult.Passed ? 0 : 1;
        }
    }

    @Override
    public void onChange(ProxyTarget target, HealthTrack track) {}

    private String summary(double cores) {
        double[] lagMillis = results.values().stream()
                .flatMapToDouble(series -> {
                    long[] phases = new long[series.size];
                    for (int i = 0; i < series.size; i++) {
                        phases[i] = series.timesNanos[i] - i * INTERVAL_NANOS;
                    }
                    long earliest = Arrays.stream(phases).min().orElseThrow();
                    return Arrays.stream(phases).mapToDouble(phase -> (phase - earliest) / 1e6);
                })
                .sorted()
                .toArray();
        int failures =
                results.values().stream().mapToInt(series -> series.failures).sum();
        return String.format(
                java.util.Locale.ROOT,
                "measured %d %d %.3f %.3f %.3f %.4f",
                lagMillis.length,
                failures,
                lagMillis[lagMillis.length / 2],
                lagMillis[lagMillis.length * 99 / 100],
                lagMillis[lagMillis.length - 1],
                cores);
    }
}
