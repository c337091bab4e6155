package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.HealthChanged.Checked;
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

/** Collects the changes of target state that one engine iteration makes, and then sends them to the peers. */
final class PeerUpdates {

    private final Outbox outbox;
    private final List<Decision> checked = new ArrayList<>();
    private final Set<ProxyTarget> failedChecks = new HashSet<>();
    private Map<ProxyTarget, Long> remaining = Map.of();
    private Conditions before = Conditions.NONE;

    PeerUpdates(Outbox outbox) {
        this.outbox = outbox;
    }

    void begin(Conditions conditions) {
        checked.clear();
        failedChecks.clear();
        remaining = Map.of();
        before = conditions;
    }

    void folded(Event event) {
        switch (event) {
            case Event.HealthChanged(var results) -> results.forEach(this::checked);
            case Event.ChecksFailed failed ->
                failedChecks.addAll(failed.targets().keySet());
            case Event.Counted counted -> remaining = counted.remaining();
            default -> {}
        }
    }

    /** Queues a health check result for the peers. A target that this host cannot route to is reported as unchecked. */
    private void checked(ProxyTarget target, Optional<Checked> change) {
        Checked result = change.orElse(null);
        if (result == null || result.isLocalFault()) {
            checked.add(new Decision.Unchecked(target));
        } else if (result.status() != Status.UNKNOWN) {
            checked.add(new Decision.Checked(target, result.status() == Status.HEALTHY, result.error()));
        }
    }

    void send(State after) {
        Conditions now = after.conditions();
        List<Decision> decisions = new ArrayList<>(checked);
        if (after.desired().isPresent()) {
            Conditions.differing(before.circuits(), now.circuits()).forEach(key -> addCircuit(decisions, key, after));
            Conditions.differing(before.drains(), now.drains()).forEach(key -> addDrain(decisions, key, now));
        }
        Map<ProxyTarget, Optional<Boolean>> forced = new TreeMap<>();
        for (ProxyTarget target : Conditions.differing(before.forced(), now.forced())) {
            if (isConfigured(target, after)) {
                forced.put(target, Optional.ofNullable(now.forced().get(target)));
            }
        }
        Map<ProxyTarget, Long> counted = remaining;
        begin(now);
        if (!decisions.isEmpty()) {
            outbox.decided(decisions);
        }
        if (!forced.isEmpty()) {
            outbox.forced(forced);
        }
        if (!counted.isEmpty()) {
            outbox.counted(counted);
        }
    }

    private void addCircuit(List<Decision> decisions, ProxyTarget target, State after) {
        Circuit earlier = before.circuits().getOrDefault(target, Circuit.CLOSED);
        boolean wasHeld = earlier instanceof Circuit.Open open && open.held();
        if (after.circuit(target) instanceof Circuit.Open open) {
            boolean isNew = !(earlier instanceof Circuit.Open was) || was.since() != open.since();
            // Two causes of an open circuit are not reported to the peers. A local fault, such as a missing route, does
            // not affect them. A failed health check is sent to them separately, so that they can verify it.
            boolean isLocal = after.checks().localFaults().contains(target) || failedChecks.contains(target);
            if (open.held() ? isNew || !wasHeld : isNew && !isLocal) {
                decisions.add(new Decision.Opened(target, open.held(), open.why()));
            }
        } else if (after.circuit(target) instanceof Circuit.Closed && !(earlier instanceof Circuit.Closed)) {
            // Tell the peers that the circuit has closed. Skip this if it closed only because this node removed the
            // target or disabled the breaker.
            if (isConfigured(target, after) && (wasHeld || after.breaker(target).enabled())) {
                decisions.add(new Decision.Closed(target));
            }
        }
    }

    private void addDrain(List<Decision> decisions, ProxyTarget target, Conditions after) {
        Drain earlier = before.isDrained(target) ? before.drains().get(target) : null;
        Drain drain = after.drains().get(target);
        if (drain instanceof Drain.Draining(Drain.Course course)
                && (earlier == null || earlier.course().since() != course.since())) {
            decisions.add(new Decision.Drained(target, course.timeout()));
        } else if (drain instanceof Drain.Cancelled && earlier != null) {
            decisions.add(new Decision.Undrained(target));
        }
    }

    private static boolean isConfigured(ProxyTarget target, State state) {
        return !state.find(Optional.of(target.proxy()), target.endpoint()).isEmpty();
    }
}
