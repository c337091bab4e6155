package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.engine.facts.State;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Decision;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack.Status;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Collects target state changes during one iteration of the engine's loop, then sends them to the peers. */
final class PeerUpdates {

    private final Outbox outbox;
    private final List<Decision> checkResults = new ArrayList<>();
    private final Set<ProxyTarget> failedChecks = new HashSet<>();
    private Map<ProxyTarget, Long> remaining = Map.of();
    private Conditions before = Conditions.NONE;

    PeerUpdates(Outbox outbox) {
        this.outbox = outbox;
    }

    void reset(Conditions conditions) {
        checkResults.clear();
        failedChecks.clear();
        remaining = Map.of();
        before = conditions;
    }

    void onEvent(Event event) {
        switch (event) {
            case Event.HealthChanged(var results) -> results.forEach(this::addCheck);
            case Event.ChecksFailed failed ->
                failedChecks.addAll(failed.targets().keySet());
            case Event.CountersRead counts -> remaining = counts.remaining();
            default -> {}
        }
    }

    /** Queues a health check result for the peers. A target that this host cannot route to is reported as unchecked. */
    private void addCheck(ProxyTarget target, Optional<Result> change) {
        Result result = change.orElse(null);
        if (result == null || result.isLocalFault()) {
            checkResults.add(new Decision.Unchecked(target));
        } else if (result.status() != Status.UNKNOWN) {
            checkResults.add(new Decision.Checked(target, result.status() == Status.HEALTHY, result.error()));
        }
    }

    void send(State after) {
        Conditions next = after.conditions();
        List<Decision> decisions = new ArrayList<>(checkResults);
        if (after.desired().isPresent()) {
            Conditions.differing(before.circuits(), next.circuits()).forEach(key -> addCircuit(decisions, key, after));
            Conditions.differing(before.drains(), next.drains()).forEach(key -> addDrain(decisions, key, next));
        }
        Map<ProxyTarget, Optional<Boolean>> forced = new TreeMap<>();
        for (ProxyTarget target : Conditions.differing(before.forced(), next.forced())) {
            if (isConfigured(target, after)) {
                forced.put(target, Optional.ofNullable(next.forced().get(target)));
            }
        }
        Map<ProxyTarget, Long> counts = remaining;
        reset(next);
        if (!decisions.isEmpty()) {
            outbox.sendDecisions(decisions);
        }
        if (!forced.isEmpty()) {
            outbox.sendOverrides(forced);
        }
        if (!counts.isEmpty()) {
            outbox.sendDrainCounts(counts);
        }
    }

    private void addCircuit(List<Decision> decisions, ProxyTarget target, State after) {
        Circuit old = before.circuits().getOrDefault(target, Circuit.CLOSED);
        boolean wasHeld = old instanceof Circuit.Open open && open.held();
        if (after.circuit(target) instanceof Circuit.Open open) {
            boolean isNew = !(old instanceof Circuit.Open oldOpen) || oldOpen.since() != open.since();
            // Do not report the open circuit to peers if the cause is local: a failed health check, or a fault on this
            // host. The target may still work for the peers, which run their own checks.
            boolean isLocal = after.checks().localFaults().contains(target) || failedChecks.contains(target);
            if (open.held() ? isNew || !wasHeld : isNew && !isLocal) {
                decisions.add(new Decision.Opened(target, open.held(), open.why()));
            }
        } else if (after.circuit(target) instanceof Circuit.Closed && !(old instanceof Circuit.Closed)) {
            // Report only a real recovery. A circuit also closes when its target is removed or its breaker is disabled.
            if (isConfigured(target, after) && (wasHeld || after.breaker(target).enabled())) {
                decisions.add(new Decision.Closed(target));
            }
        }
    }

    private void addDrain(List<Decision> decisions, ProxyTarget target, Conditions after) {
        Drain old = before.isDrained(target) ? before.drains().get(target) : null;
        Drain drain = after.drains().get(target);
        if (drain instanceof Drain.Draining(Drain.Course progress)
                && (old == null || old.course().since() != progress.since())) {
            decisions.add(new Decision.Drained(target, progress.timeout()));
        } else if (drain instanceof Drain.Cancelled && old != null) {
            decisions.add(new Decision.Undrained(target));
        }
    }

    private static boolean isConfigured(ProxyTarget target, State state) {
        return !state.find(Optional.of(target.proxy()), target.endpoint()).isEmpty();
    }
}
