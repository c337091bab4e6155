// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/** Simulates the prober's clock and targets, and records what the prober reports. Times are in milliseconds. */
final class ProberSimulation implements HealthProber.Sink {

    private static final long NANOS_PER_MILLI = 1_000_000;

    private record ScheduledTask(long timeMs, Runnable action) {}

    record Change(ProxyTarget target, Status status, long timeMs) {}

    private final PriorityQueue<ScheduledTask> pending =
            new PriorityQueue<>((a, b) -> Long.compare(a.timeMs, b.timeMs));
    private final Map<Endpoint, CheckResult> nextResults = new HashMap<>();
    final List<Change> changes = new ArrayList<>();
    final List<CheckResult> results = new ArrayList<>();
    final List<Long> checkTimes = new ArrayList<>();
    final HealthProber prober;
    long nowMs = 1_000_000;

    ProberSimulation(Random random) {
        prober = new HealthProber(this, this::check, () -> nowMs * NANOS_PER_MILLI, random);
    }

    /**
     * Simulates one health check. A TIMEOUT result arrives when the check's timeout has passed. Other results
     * arrive at once.
     */
    private CompletableFuture<CheckResult> check(Probe probe) {
        CheckResult result = nextResults.getOrDefault(probe.target(), passed());
        boolean timesOut = result instanceof CheckResult.Failed failed && failed.error() == CheckError.TIMEOUT;
        CompletableFuture<CheckResult> future = new CompletableFuture<>();
        checkTimes.add(nowMs);
        pending.add(new ScheduledTask(
                nowMs + (timesOut ? probe.check().timeout().toMillis() : 1), () -> future.complete(result)));
        return future;
    }

    void advance(long millis) {
        for (long end = nowMs + millis; nowMs < end; nowMs++) {
            while (!pending.isEmpty() && pending.peek().timeMs <= nowMs) {
                pending.remove().action.run();
            }
            synchronized (prober) {
                prober.runner.runOnce();
            }
        }
    }

    void setResult(ProxyTarget target, CheckResult result) {
        nextResults.put(target.endpoint(), result);
    }

    List<Status> statuses(ProxyTarget target) {
        return changes.stream()
                .filter(change -> change.target.equals(target))
                .map(Change::status)
                .toList();
    }

    @Override
    public void onResult(ProxyTarget target, CheckResult result) {
        results.add(result);
    }

    @Override
    public void onChange(ProxyTarget target, HealthTrack track) {
        changes.add(new Change(target, track.status(), nowMs));
    }

    static CheckResult passed() {
        return new CheckResult.Passed(Duration.ofMillis(1), "connected");
    }

    static CheckResult failed(CheckError error) {
        return new CheckResult.Failed(error, Duration.ofMillis(1), error.word());
    }
}
