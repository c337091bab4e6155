package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Decision;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Finds the changes that this node must send to its peers. They concern health, circuit breakers and drains. */
public final class Decisions {

    private Decisions() {}

    /** Converts check results to messages for peers. A target that this host cannot route to counts as unchecked. */
    public static List<Decision> of(Event.HealthChanged changed) {
        List<Decision> decisions = new ArrayList<>();
        changed.targets().forEach((target, change) -> {
            Event.HealthChanged.Checked result = change.orElse(null);
            if (result == null || result.isLocalFault()) {
                decisions.add(new Decision.Unchecked(target));
            } else if (result.status() != Status.UNKNOWN) {
                decisions.add(new Decision.Checked(target, result.status() == Status.HEALTHY, result.error()));
            }
        });
        return decisions;
    }

    /** Lists this node's own changes to circuits and drains. {@code before} already includes the peers' updates. */
    public static List<Decision> between(Conditions before, State after) {
        Conditions now = after.conditions();
        if (before == now || after.desired().isEmpty()) {
            return List.of();
        }
        List<Decision> decisions = new ArrayList<>();
        for (ProxyTarget target : Conditions.differing(before.circuits(), now.circuits())) {
            Circuit earlier = before.circuits().getOrDefault(target, Circuit.CLOSED);
            circuit(target, earlier, after.circuit(target), after).ifPresent(decisions::add);
        }
        for (ProxyTarget target : Conditions.differing(before.drains(), now.drains())) {
            Drain earlier = before.isDrained(target) ? before.drains().get(target) : null;
            Drain drain = now.drains().get(target);
            if (drain instanceof Drain.Draining(Drain.Course course)
                    && (earlier == null || earlier.course().since() != course.since())) {
                decisions.add(new Decision.Drained(target, course.timeout()));
            } else if (drain instanceof Drain.Cancelled && earlier != null) {
                decisions.add(new Decision.Undrained(target));
            }
        }
        return decisions;
    }

    /** Returns the health overrides that the operator has changed. An empty value stands for a removed override. */
    public static Map<ProxyTarget, Optional<Boolean>> forced(Conditions before, State after) {
        Map<ProxyTarget, Boolean> now = after.conditions().forced();
        Map<ProxyTarget, Optional<Boolean>> changes = new TreeMap<>();
        for (ProxyTarget target : Conditions.differing(before.forced(), now)) {
            if (after.desired().isPresent() && isConfigured(target, after)) {
                changes.put(target, Optional.ofNullable(now.get(target)));
            }
        }
        return changes;
    }

    /**
     * Returns the circuit breaker change to send to peers, if any. Changes that concern only this node are not sent:
     * opening because this host has no route to the target, and closing because the breaker was disabled or the target
     * was removed.
     */
    private static Optional<Decision> circuit(ProxyTarget target, Circuit before, Circuit after, State state) {
        if (after instanceof Circuit.Open open) {
            boolean isNew =
                    !(before instanceof Circuit.Open was) || was.since() != open.since() || open.held() && !was.held();
            boolean isLocal = !open.held() && state.checks().localFaults().contains(target);
            return isNew && !isLocal
                    ? Optional.of(new Decision.Opened(target, open.held(), open.why()))
                    : Optional.empty();
        }
        boolean isHeld = before instanceof Circuit.Open open && open.held();
        boolean isClosed = after instanceof Circuit.Closed && !(before instanceof Circuit.Closed);
        return isClosed
                        && isConfigured(target, state)
                        && (isHeld || state.breaker(target).enabled())
                ? Optional.of(new Decision.Closed(target))
                : Optional.empty();
    }

    private static boolean isConfigured(ProxyTarget target, State state) {
        return !TargetEndpoints.find(
                        state.requireDesired(), Optional.of(target.proxy()), target.endpoint(), state.observed())
                .isEmpty();
    }
}
