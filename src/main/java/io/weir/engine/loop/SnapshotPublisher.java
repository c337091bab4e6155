package io.weir.engine.loop;

import io.weir.engine.HealthStatus;
import io.weir.engine.Notice;
import io.weir.engine.Notice.HealthNotice;
import io.weir.engine.RouteChange;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.plan.ImagePlan;
import io.weir.model.Feed;
import io.weir.model.ProxyTarget;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes snapshots of the engine's state, and notifies subscribers of target and route changes. Also keeps the error
 * counts for the snapshots. Only the engine's thread publishes; any thread can read a snapshot or wait for the next.
 */
final class SnapshotPublisher {

    private static final Logger LOG = LoggerFactory.getLogger(SnapshotPublisher.class);

    final Feed<Notice> notices = new Feed<>();
    final Feed<List<RouteChange>> routes = new Feed<>();
    final Downtimes downtimes;
    private volatile Snapshot latest = Snapshot.NONE;
    private volatile State latestState = State.INITIAL;
    private long errors;
    private long refusals;
    private Optional<String> lastError = Optional.empty();

    SnapshotPublisher(Downtimes downtimes) {
        this.downtimes = downtimes;
    }

    Snapshot latest() {
        return latest;
    }

    State latestState() {
        return latestState;
    }

    synchronized Snapshot awaitAfter(long generation, Duration timeout) throws InterruptedException {
        if (latest.generation() == generation) {
            wait(Math.max(1, timeout.toMillis()));
        }
        return latest;
    }

    synchronized void wake() {
        notifyAll();
    }

    void logError(String message) {
        countError(message);
        LOG.warn("{}", message);
    }

    void countError(String message) {
        errors++;
        lastError = Optional.of(message);
    }

    void clearError() {
        lastError = Optional.empty();
    }

    void countRefusal() {
        refusals++;
    }

    /** Publishes a new snapshot. Call {@link #wake} afterwards to wake the waiting threads. */
    void publish(State state, Optional<ImagePlan> plan, Installer installer) {
        Snapshot before = latest;
        downtimes.update(latestState, state);
        latestState = state;
        latest = new Snapshot(
                before.generation() + 1,
                plan.filter(planned -> installer.isInstalled(planned.image())).isPresent(),
                plan.map(_ -> state.settings()),
                plan.map(planned -> planned.statuses().toList()).orElse(List.of()),
                plan.map(planned -> installer.hookStatuses(state, planned)).orElse(List.of()),
                plan.isPresent() ? plan.get().ids().targets().endpoints() : Map.of(),
                plan.map(ImagePlan::proxyNames).orElse(Map.of()),
                state.conditions(),
                lastError.or(installer::hookError),
                errors,
                refusals);
        List<RouteChange> changes = routes.hasListeners() ? RouteChanges.between(before, latest) : List.of();
        if (!changes.isEmpty()) {
            routes.tell(changes);
        }
        publishNotices(before, latest, state);
    }

    /** Whether service discovery has removed the target. */
    private static boolean isRemoved(ProxyTarget target, Snapshot snapshot, State state) {
        return state.observed().sources().values().stream()
                        .anyMatch(listing -> listing.former().contains(target.endpoint()))
                && snapshot.proxy(target.proxy()).stream()
                        .flatMap(ProxyStatus::endpoints)
                        .noneMatch(target.endpoint()::equals);
    }

    private void publishNotices(Snapshot before, Snapshot after, State state) {
        if (!notices.hasListeners()) {
            return;
        }
        for (Notice notice : Notice.between(before.conditions(), after.conditions())) {
            if (notice instanceof HealthNotice(var target, var status, String _)) {
                HealthStatus health =
                        Objects.requireNonNull(after.conditions().health().get(target));
                // Send no notice for a target that discovery has removed. The peers withdraw their failure reports,
                // which would look like a recovery.
                if (!isRemoved(target, after, state)) {
                    notices.tell(new HealthNotice(target, status, state.checks().errorText(target, health)));
                }
            } else {
                notices.tell(notice);
            }
        }
        Map<String, ProxyStatus> byName = new HashMap<>();
        before.proxies().forEach(proxy -> byName.put(proxy.proxy().name(), proxy));
        for (ProxyStatus proxy : after.proxies()) {
            ProxyStatus previous = byName.get(proxy.proxy().name());
            if (previous != null && !proxy.hasWeightsOf(previous)) {
                notices.tell(new Notice.WeightsNotice(proxy.proxy().name()));
            }
        }
    }
}
