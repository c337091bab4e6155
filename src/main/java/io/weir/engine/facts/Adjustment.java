package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.model.CircuitBreaker;
import io.weir.model.ProxyTarget;
import io.weir.policy.Candidate;
import io.weir.policy.Cause;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.Exclusion;
import io.weir.policy.HealthTrack.Status;
import io.weir.policy.Recovery;
import io.weir.policy.UnhealthyOrigin;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;

/**
 * The conditions that reduce a target's traffic. For example, an unhealthy target is excluded, and a recovering target
 * gets only part of its configured share.
 *
 * @param keepsUdpFlows whether existing UDP flows stay on the target during a drain
 */
public record Adjustment(
        List<Exclusion> exclusions,
        OptionalDouble halfOpenShare,
        int recoveryPercent,
        boolean keepsUdpFlows,
        UnhealthyOrigin origin) {

    public static final Adjustment NONE =
            new Adjustment(List.of(), OptionalDouble.empty(), 100, false, UnhealthyOrigin.NONE);

    private static final Exclusion UNCHECKED = Exclusion.unhealthy("not checked yet");

    /** Whether the target has failed this node's checks, or the operator has declared it down. */
    public boolean hasFailed() {
        return exclusions.stream()
                .map(Exclusion::cause)
                .anyMatch(cause -> cause == Cause.ADMINISTRATIVELY_DOWN
                        || cause == Cause.UNHEALTHY && origin == UnhealthyOrigin.NONE);
    }

    public Candidate applyTo(Candidate candidate) {
        Candidate result = candidate.recovering(recoveryPercent);
        for (Exclusion exclusion : exclusions) {
            result = result.excluded(exclusion);
        }
        return halfOpenShare.isPresent() ? result.halfOpen(halfOpenShare.getAsDouble()) : result;
    }

    /** Returns the weight adjustment of each target. Targets that need no adjustment are omitted. */
    static Map<ProxyTarget, Adjustment> all(State state, long now) {
        Conditions conditions = state.conditions();
        Set<ProxyTarget> adjusted = StateMaps.keys(state.checks().local(), result -> result.status() == Status.UNKNOWN);
        adjusted.addAll(StateMaps.unhealthy(conditions));
        adjusted.addAll(conditions.forced().keySet());
        adjusted.addAll(StateMaps.keys(conditions.circuits(), circuit -> !(circuit instanceof Circuit.Closed)));
        adjusted.addAll(conditions.drains().keySet());
        adjusted.addAll(conditions.backSince().keySet());
        if (adjusted.isEmpty()) {
            return Map.of();
        }
        Map<String, CircuitBreaker> breakers = state.breakers();
        Map<ProxyTarget, Adjustment> adjustments = new HashMap<>();
        for (ProxyTarget target : adjusted) {
            if (breakers.get(target.proxy()) instanceof CircuitBreaker breaker) {
                adjustments.put(target, of(target, state, breaker, now));
            }
        }
        adjustments.values().removeIf(NONE::equals);
        return Map.copyOf(adjustments);
    }

    private static Adjustment of(ProxyTarget target, State state, CircuitBreaker breaker, long now) {
        Conditions conditions = state.conditions();
        Candidate candidate = state.circuit(target).applied(Candidate.of(1), breaker, now);
        Drain drain = conditions.drains().get(target);
        if (drain != null && drain.withholdsWeight()) {
            candidate = candidate.excluded(drain.isFailover() ? Exclusion.FAILED_OVER : Exclusion.DRAINED);
        }
        Boolean forced = conditions.forced().get(target);
        HealthStatus health = conditions.health().get(target);
        if (forced != null && !forced) {
            candidate = candidate.excluded(Exclusion.ADMINISTRATIVELY_DOWN);
        } else if (forced == null && health != null && health.status() == Status.UNHEALTHY) {
            candidate = candidate.excluded(Exclusion.unhealthy(state.checks().errorText(target, health)));
        }
        UnhealthyOrigin origin = forced == null ? state.checks().origin(target) : UnhealthyOrigin.NONE;
        candidate = origin == UnhealthyOrigin.UNCHECKED ? candidate.excluded(UNCHECKED) : candidate;
        List<Exclusion> exclusions = candidate.exclusions();
        boolean keepsUdpFlows = drain instanceof Drain.Draining && exclusions.equals(List.of(Exclusion.DRAINED));
        Long since = conditions.backSince().get(target);
        int percent = since == null ? 100 : Recovery.percent(since, state.recoveryStep(), now);
        return new Adjustment(exclusions, candidate.halfOpenShare(), percent, keepsUdpFlows, origin);
    }
}
