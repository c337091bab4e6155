package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Decision;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Finds the changes that this node must send to its peers. They concern health, circuit breakers and drains. */
public final class Decisions {

    private Decisions() {}

    /**
     * Converts check results to messages for peers. If this host has no route to a target, the message says that the
     * target was not checked.
     */
    public static List<Decision> of(Event.HealthChanged changed) {
        List<Decision> decisions = new ArrayList<>();
        changed.targets().forEach((target, result) -> {
            if (result.isEmpty() || result.get().isLocalFault()) {
                decisions.add(new Decision.Unchecked(target));
            } else if (result.get().status() != HealthTrack.Status.UNKNOWN) {
                decisions.add(new Decision.Checked(
                        target,
                        result.get().status() == HealthTrack.Status.HEALTHY,
                        result.get().error()));
            }
        });
        return decisions;
    }

    /**
     * Lists the changes that this node has made to circuit breakers and to the drain state of targets.
     *
     * @param before the state after applying the peers' updates, but before this node's own changes
     */
    public static List<Decision> between(Conditions before, State after) {
        Conditions now = after.conditions();
        if (before == now || after.desired().isEmpty()) {
            return List.of();
        }
        List<Decision> decisions = new ArrayList<>();
        for (ProxyTarget target : Conditions.differing(before.circuits(), now.circuits())) {
            Circuit was = before.circuits().getOrDefault(target, Circuit.CLOSED);
            Circuit is = now.circuits().getOrDefault(target, Circuit.CLOSED);
            circuit(target, was, is, after).ifPresent(decisions::add);
        }
        for (ProxyTarget target : Conditions.differing(before.drains(), now.drains())) {
            Optional<Drain> was = Optional.ofNullable(before.drains().get(target));
            Optional<Drain> is = Optional.ofNullable(now.drains().get(target));
            drain(target, was, is).ifPresent(decisions::add);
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
     * Returns the circuit breaker change to send to peers, if any. Two changes are not sent, because they concern only
     * this node:
     *
     * <ul>
     *   <li>The circuit opened because this host has no route to the target.
     *   <li>The circuit closed because the breaker was disabled or the target was removed.
     * </ul>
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

    private static Optional<Decision> drain(ProxyTarget target, Optional<Drain> before, Optional<Drain> after) {
        boolean was = before.map(Drain::withholdsWeight).orElse(false);
        boolean is = after.map(Drain::withholdsWeight).orElse(false);
        boolean begins = is
                && after.get() instanceof Drain.Draining
                && (!was
                        || before.get().course().since() != after.get().course().since());
        if (begins) {
            return Optional.of(new Decision.Drained(target, after.get().course().timeout()));
        }
        return was && !is && after.isPresent() ? Optional.of(new Decision.Undrained(target)) : Optional.empty();
    }
}
