package io.weir.probe;

import io.weir.model.HealthCheck.Type;
import io.weir.model.Heap;
import io.weir.model.LogPause;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks targets periodically and reports changes in their health. Each check runs on its own virtual thread.
 *
 * <p>Detecting a failure normally takes at most {@code interval * unhealthy-threshold + timeout}. A target's checks
 * never overlap, so detection can take longer if the timeout exceeds the interval.
 */
public final class HealthProber implements AutoCloseable {

    /** Receives check results. Calls are never concurrent, are in order for each target, and must not block. */
    public interface Sink {

        /** Called after every check attempt. If the target's status changes, {@link #onChange} is called afterwards. */
        void onResult(ProxyTarget target, CheckResult result);

        /** Called when a target gets its first status, and whenever its status changes. */
        void onChange(ProxyTarget target, HealthTrack track);
    }

    /** The current health state of one target. {@code last} is empty until the first check has finished. */
    public record Standing(Probe probe, HealthTrack track, Optional<CheckResult> last) {}

    private static final Logger LOG = LoggerFactory.getLogger(HealthProber.class);
    private static final Duration WARNING_INTERVAL = Duration.ofMinutes(1);

    /** At most this many checks run at once; the others wait. Each running check uses a file descriptor and a stack. */
    static final int MAX_RUNNING = Math.clamp(Heap.LIMIT / (64 << 10), 1, 4096);

    private final Sink sink;
    private final Function<Probe, CompletableFuture<CheckResult>> checker;
    private final LongSupplier clock;
    final ScheduleRunner<ProxyTarget> runner;
    private final Map<ProxyTarget, WatchedTarget> watched = new HashMap<>();

    /** The state of targets that are no longer checked. It is kept because the targets may be added again. */
    private final Map<ProxyTarget, WatchedTarget> paused = new HashMap<>();

    private final Deque<Runnable> waiting = new ArrayDeque<>();
    private int running;
    private final LogPause warnings;

    /** @param checks runs the checks; the caller must close it after closing this prober */
    public HealthProber(Sink sink, HealthChecks checks) {
        this(sink, checks::start, System::nanoTime, new Random());
    }

    /** {@code checker} starts a check, and returns a future that never fails. {@code clock} counts nanoseconds. */
    HealthProber(
            Sink sink,
            Function<Probe, CompletableFuture<CheckResult>> checker,
            LongSupplier clock,
            RandomGenerator random) {
        this.sink = sink;
        this.checker = checker;
        this.clock = clock;
        this.warnings = new LogPause(WARNING_INTERVAL, clock);
        this.runner = new ScheduleRunner<>(this, new Schedule<>(random, 0), clock, this::enqueue);
    }

    private static final class WatchedTarget {
        private Probe probe;
        private HealthTrack track;
        private Status reported = Status.UNKNOWN;
        private Optional<CheckResult> last = Optional.empty();
        private CompletableFuture<CheckResult> running = new CompletableFuture<>();
        private boolean isRunning;

        /** Whether the target's status was reset during the running check. If so, a passing result is discarded. */
        private boolean isOutdated;

        /** Whether a link or route changed during the running check. If so, a failing result is discarded. */
        private boolean hasRouteChanged;

        /**
         * Whether the target itself has failed a check since it was last healthy. A missing route or link on this host
         * does not count.
         */
        private boolean hasTargetFault;

        WatchedTarget(Probe probe, Status initial) {
            this.probe = probe;
            this.hasTargetFault = initial == Status.UNHEALTHY;
            this.track = probe.check().type() == Type.NONE
                    ? HealthTrack.of(probe.check())
                    : new HealthTrack(probe.check(), initial, 0, 0, OptionalLong.empty());
        }

        /** Whether to retry a failed check, because it may have started just before this host's link came back up. */
        boolean mayHaveBegunWithoutLink(CheckResult result) {
            // The link was down if the previous check failed with a local error. (Netlink events can arrive too late.)
            return track.status() == Status.UNHEALTHY
                    && last.orElse(null) instanceof CheckResult.Failed previous
                    && previous.error().isLocalFault()
                    && result instanceof CheckResult.Failed failed
                    && (failed.error() == CheckError.TIMEOUT || failed.error() == CheckError.NO_ROUTE);
        }

        void setProbe(Probe other) {
            if (!other.equals(probe)) {
                track = track.under(other.check());
            }
            // Two equal probes can refer to different Proxy objects. Always store the new probe, so that the outdated
            // Proxy can be garbage-collected.
            probe = other;
        }
    }

    public HealthProber start() {
        runner.start("weir-health");
        return this;
    }

    /**
     * Sets the targets to check. An existing target keeps its status, and is rescheduled only if its interval changes.
     *
     * @param retained removed targets whose status must be kept, in case they come back
     * @param initial supplies a new target's initial status, for example from before a restart. If it returns UNKNOWN,
     *     the first check decides the status
     */
    public synchronized void setTargets(
            Map<ProxyTarget, Probe> probes, Set<ProxyTarget> retained, Function<ProxyTarget, Status> initial) {
        paused.putAll(watched);
        watched.keySet().retainAll(probes.keySet());
        Map<ProxyTarget, Duration> intervals = new LinkedHashMap<>();
        probes.forEach((target, probe) -> {
            WatchedTarget entry = paused.get(target);
            if (entry == null) {
                entry = new WatchedTarget(probe, initial.apply(target));
            }
            watched.put(target, entry);
            entry.setProbe(probe);
            if (probe.check().type() == Type.NONE) {
                reportChange(target, entry);
            } else {
                intervals.put(target, probe.check().interval());
            }
        });
        paused.keySet().retainAll(retained);
        paused.keySet().removeAll(probes.keySet());
        runner.setTasks(intervals);
    }

    /**
     * Checks a target now. The result counts towards the target's status like a scheduled one. If a check of the target
     * is already running, returns that check's result.
     *
     * @return empty if this prober does not check the target
     */
    public synchronized Optional<CompletionStage<CheckResult>> checkNow(ProxyTarget target) {
        WatchedTarget entry = watched.get(target);
        if (entry == null || runner.isClosed()) {
            return Optional.empty();
        }
        if (entry.probe.check().type() == Type.NONE) {
            return Optional.of(checker.apply(entry.probe));
        }
        enqueue(target);
        return Optional.of(entry.running.minimalCompletionStage());
    }

    /** Resets these targets to UNKNOWN and checks them now. A single result then decides each target's status. */
    public void resetAndCheck(Set<ProxyTarget> targets) {
        forEachWatched(targets, (target, entry) -> {
            entry.track = HealthTrack.of(entry.probe.check());
            entry.reported = Status.UNKNOWN;
            entry.isOutdated = true;
            reportChange(target, entry);
            enqueue(target);
        });
    }

    /** Rechecks the unreachable targets now. Call this when a link or route changes. */
    public synchronized void checkUnreachableTargets() {
        watched.forEach((target, entry) -> {
            if (entry.last.orElse(null) instanceof CheckResult.Failed failed
                    && failed.error().isLocalFault()) {
                entry.hasRouteChanged = true;
                enqueue(target);
            }
        });
    }

    /** Reports the status of these targets to the {@link Sink} again, even though it has not changed. */
    public void reportAgain(Set<ProxyTarget> targets) {
        forEachWatched(targets, (target, entry) -> {
            if (entry.reported != Status.UNKNOWN) {
                callSink(() -> sink.onChange(target, entry.track));
            }
        });
    }

    public synchronized Map<ProxyTarget, Standing> standings() {
        Map<ProxyTarget, Standing> all = HashMap.newHashMap(watched.size());
        watched.forEach((target, entry) -> all.put(target, new Standing(entry.probe, entry.track, entry.last)));
        return all;
    }

    private synchronized void forEachWatched(Set<ProxyTarget> targets, BiConsumer<ProxyTarget, WatchedTarget> action) {
        targets.forEach(
                target -> Optional.ofNullable(watched.get(target)).ifPresent(entry -> action.accept(target, entry)));
    }

    private void enqueue(ProxyTarget target) {
        WatchedTarget entry = watched.get(target);
        if (entry != null && !entry.isRunning && entry.probe.check().type() != Type.NONE && !runner.isClosed()) {
            entry.isRunning = true;
            entry.running = new CompletableFuture<>();
            waiting.add(() -> check(target, entry, entry.running));
            startWaiting();
        }
    }

    private void startWaiting() {
        while (running < MAX_RUNNING && !waiting.isEmpty()) {
            running++;
            waiting.remove().run();
        }
    }

    private void check(ProxyTarget target, WatchedTarget entry, CompletableFuture<CheckResult> future) {
        Probe probe = entry.probe;
        entry.isOutdated = false;
        entry.hasRouteChanged = false;
        checker.apply(probe).thenAccept(result -> {
            synchronized (this) {
                running--;
                entry.isRunning = false;
                onCheckDone(target, entry, probe, result);
                startWaiting();
            }
            future.complete(result);
        });
    }

    private void onCheckDone(ProxyTarget target, WatchedTarget entry, Probe probe, CheckResult result) {
        if (watched.get(target) != entry || runner.isClosed()) {
            return;
        }
        boolean isOutdated = result instanceof CheckResult.Passed ? entry.isOutdated : entry.hasRouteChanged;
        if (isOutdated || !entry.probe.equals(probe)) {
            enqueue(target);
        } else if (entry.mayHaveBegunWithoutLink(result)) {
            entry.last = Optional.of(result); // remember this failure, so that the check is retried only once
            enqueue(target);
        } else {
            entry.last = Optional.of(result);
            record(entry, result);
            callSink(() -> sink.onResult(target, result));
            reportChange(target, entry);
        }
    }

    private void record(WatchedTarget entry, CheckResult result) {
        long now = clock.getAsLong() / 1_000_000;
        switch (result) {
            case CheckResult.Passed _ -> {
                // If only this host's link was at fault, one passed check makes the target healthy. Recovery must be
                // quick, because keepalived may move the VIPs back here within seconds.
                boolean wasUnreachable = entry.track.status() == Status.UNHEALTHY && !entry.hasTargetFault;
                entry.track = (wasUnreachable ? HealthTrack.of(entry.probe.check()) : entry.track).after(true, now);
                entry.hasTargetFault &= entry.track.status() != Status.HEALTHY;
            }
            case CheckResult.Failed failed -> {
                entry.track = entry.track.after(false, now);
                entry.hasTargetFault |= !failed.error().isLocalFault();
            }
            case CheckResult.NotMade skipped ->
                warnings.write(
                        _ -> LOG.warn("health checks cannot run, so targets keep their status: {}", skipped.message()));
        }
    }

    private void reportChange(ProxyTarget target, WatchedTarget entry) {
        if (entry.reported != entry.track.status()) {
            entry.reported = entry.track.status();
            callSink(() -> sink.onChange(target, entry.track));
        }
    }

    private void callSink(Runnable call) {
        if (runner.isClosed()) {
            return;
        }
        try {
            call.run();
        } catch (RuntimeException e) {
            LOG.error("the result of a health check was lost", e);
        }
    }

    @Override
    public synchronized void close() {
        runner.close();
    }
}
