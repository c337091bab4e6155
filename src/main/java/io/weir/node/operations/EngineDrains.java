package io.weir.node.operations;

import io.weir.api.DrainReport;
import io.weir.api.Drains;
import io.weir.api.InterruptedWaitException;
import io.weir.engine.Conditions;
import io.weir.engine.DrainStatus;
import io.weir.engine.Notice.DrainNotice;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.loop.Engine;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.stream.Stream;

record EngineDrains(Engine engine, Commands commands) implements Drains {

    private static final Duration MAX_WAIT = Duration.ofSeconds(1);

    @Override
    public CompletionStage<List<DrainReport>> start(
            Optional<String> proxy, Endpoint target, Optional<Duration> timeout) {
        // Use at least 1 ms, because a timeout of 0 marks an internal drain that never times out.
        Optional<Duration> clamped = timeout.map(time -> time.toMillis() < 1 ? Duration.ofMillis(1) : time);
        Snapshot initial = commands.executeAndStore(new Event.StartDrain(proxy, target, clamped));
        Map<ProxyTarget, DrainStatus> drains = new HashMap<>();
        drainsOf(target, initial)
                .filter(status -> proxy.map(status.target().proxy()::equals).orElse(true))
                .forEach(status -> drains.put(status.target(), status));
        CompletableFuture<List<DrainReport>> result = new CompletableFuture<>();
        Thread.ofVirtual().name("drain of " + target).start(() -> awaitEnd(drains, initial, result));
        return result.minimalCompletionStage();
    }

    private void awaitEnd(
            Map<ProxyTarget, DrainStatus> drains, Snapshot snapshot, CompletableFuture<List<DrainReport>> result) {
        try {
            while (true) {
                Conditions conditions = snapshot.conditions();
                drains.replaceAll((target, last) -> current(last, conditions));
                if (drains.values().stream().noneMatch(EngineDrains::isDraining)) {
                    result.complete(reports(drains.values().stream()));
                    return;
                }
                if (engine.isClosed()) {
                    throw new RefusedException(Reason.CLOSED, "the load balancer was closed during the drain");
                }
                snapshot = engine.awaitAfter(snapshot.generation(), MAX_WAIT);
            }
        } catch (InterruptedException | RuntimeException e) {
            result.completeExceptionally(e);
        }
    }

    /** Returns a drain's current status, which is "cancelled" if the target was removed or a newer drain began. */
    private DrainStatus current(DrainStatus last, Conditions conditions) {
        if (!isDraining(last)) {
            return last;
        }
        return conditions
                .drain(last.target())
                .filter(status -> status.since() == last.since())
                .orElseGet(() -> last.cancelled(engine.now()));
    }

    @Override
    public List<DrainReport> await(Endpoint target, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        Snapshot snapshot = engine.snapshot();
        try {
            while (drainsOf(target, snapshot).anyMatch(EngineDrains::isDraining) && !engine.isClosed()) {
                Duration remaining = Duration.ofNanos(deadline - System.nanoTime());
                if (remaining.isNegative()) {
                    break;
                }
                snapshot = engine.awaitAfter(
                        snapshot.generation(), remaining.compareTo(MAX_WAIT) < 0 ? remaining : MAX_WAIT);
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedWaitException("interrupted while waiting for the drain to end", interrupted);
        }
        return reports(drainsOf(target, snapshot));
    }

    @Override
    public void undrain(Optional<String> proxy, Endpoint target) {
        commands.executeAndStore(new Event.Undrain(proxy, target));
    }

    @Override
    public List<DrainReport> find(Endpoint target) {
        return reports(drainsOf(target, engine.snapshot()));
    }

    @Override
    public List<DrainReport> list() {
        return reports(statuses(engine.snapshot().conditions(), _ -> true));
    }

    @Override
    public Subscription<DrainNotice> subscribe(int capacity) {
        return engine.subscribe(capacity, DrainNotice.class);
    }

    private static Stream<DrainStatus> drainsOf(Endpoint target, Snapshot snapshot) {
        return statuses(snapshot.conditions(), drained -> drained.endpoint().equals(target));
    }

    private static Stream<DrainStatus> statuses(Conditions conditions, Predicate<ProxyTarget> filter) {
        return conditions.drains().keySet().stream()
                .filter(filter)
                .sorted()
                .flatMap(target -> conditions.drain(target).stream());
    }

    private List<DrainReport> reports(Stream<DrainStatus> statuses) {
        return statuses.map(this::report).toList();
    }

    private DrainReport report(DrainStatus status) {
        return new DrainReport(
                status.target(),
                status.state(),
                commands.instant(status.since()),
                commands.instant(status.endedAt()),
                status.timeout(),
                status.current(),
                status.initial(),
                status.uncounted());
    }

    private static boolean isDraining(DrainStatus status) {
        return status.state() == DrainStatus.State.DRAINING;
    }
}
