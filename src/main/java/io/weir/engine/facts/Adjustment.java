package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.model.CircuitBreaker;
import io.weir.model.Desired;
import io.weir.model.ProxyTarget;
import io.weir.policy.Candidate;
import io.weir.policy.Cause;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.Exclusion;
import io.weir.policy.HealthTrack;
import io.weir.policy.Recovery;
import io.weir.policy.UnhealthyOrigin;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;

/**
 * Describes how a target's health, circuit breaker and drain currently reduce its configured weight.
 *
 * @param halfOpenShare the fraction of its weight that the target gets while its circuit is half-open
 * @param recoveryPercent the percentage of its weight that the target gets during slow start; otherwise 100
 * @param keepsDatagrams whether the target keeps its existing UDP clients while it is drained
 * @param doubt REPORTED if the target counts as unhealthy only because a peer says so, UNCHECKED if it still awaits its
 *     first health check, and otherwise NONE
 */
public record Adjustment(
        List<Exclusion> exclusions,
        OptionalDouble halfOpenShare,
        int recoveryPercent,
        boolean keepsDatagrams,
        UnhealthyOrigin doubt) {

    public static final Adjustment NONE =
            new Adjustment(List.of(), OptionalDouble.empty(), 100, false, UnhealthyOrigin.NONE);

    private static final Exclusion UNCHECKED = Exclusion.unhealthy("not checked yet");

    public Adjustment {
        exclusions = List.copyOf(exclusions);
    }

    /** Whether the target has failed this node's checks, or the operator has declared it down. */
    public boolean hasFailed() {
        return exclusions.stream()
                .map(Exclusion::cause)
                .anyMatch(cause -> cause == Cause.ADMINISTRATIVELY_DOWN
                        || cause == Cause.UNHEALTHY && doubt == UnhealthyOrigin.NONE);
    }

    public Candidate applied(Candidate candidate) {
        Candidate result = candidate.recovering(recoveryPercent);
        for (Exclusion exclusion : exclusions) {
            result = result.excluded(exclusion);
        }
        return halfOpenShare.isPresent() ? result.halfOpen(halfOpenShare.getAsDouble()) : result;
    }

    /** Computes an adjustment for each target whose current weight differs from its configured weight. */
    static Map<ProxyTarget, Adjustment> all(Conditions conditions, CheckResults checks, Desired desired, long now) {
        Set<ProxyTarget> adjusted = ConditionCopies.adjusted(conditions);
        checks.own().forEach((target, result) -> {
            if (result.status() == HealthTrack.Status.UNKNOWN) {
                adjusted.add(target);
            }
        });
        if (adjusted.isEmpty()) {
            return Map.of();
        }
        Map<String, CircuitBreaker> breakers = TargetFold.breakers(desired);
        Map<ProxyTarget, Adjustment> all = new HashMap<>();
        for (ProxyTarget target : adjusted) {
            CircuitBreaker breaker = breakers.get(target.proxy());
            if (breaker != null) {
                UnhealthyOrigin doubt =
                        conditions.forced().containsKey(target) ? UnhealthyOrigin.NONE : checks.doubt(target);
                Candidate candidate = candidate(target, conditions, checks, breaker, desired, now);
                candidate = doubt == UnhealthyOrigin.UNCHECKED ? candidate.excluded(UNCHECKED) : candidate;
                List<Exclusion> exclusions = candidate.exclusions();
                boolean keepsDatagrams = conditions.drains().get(target) instanceof Drain.Draining
                        && exclusions.equals(List.of(Exclusion.DRAINED));
                Adjustment adjustment = new Adjustment(
                        exclusions, candidate.halfOpenShare(), candidate.recoveryPercent(), keepsDatagrams, doubt);
                if (!adjustment.equals(NONE)) {
                    all.put(target, adjustment);
                }
            }
        }
        return Map.copyOf(all);
    }

    private static Candidate candidate(
            ProxyTarget target,
            Conditions conditions,
            CheckResults checks,
            CircuitBreaker breaker,
            Desired desired,
            long now) {
        Candidate candidate = Candidate.of(1);
        Drain drain = conditions.drains().get(target);
        if (drain != null && drain.withholdsWeight()) {
            candidate = candidate.excluded(drain.isFailover() ? Exclusion.FAILED_OVER : Exclusion.DRAINED);
        }
        Optional<Boolean> forced = Optional.ofNullable(conditions.forced().get(target));
        Optional<HealthStatus> health = Optional.ofNullable(conditions.health().get(target));
        if (forced.isPresent() && !forced.get()) {
            candidate = candidate.excluded(Exclusion.ADMINISTRATIVELY_DOWN);
        } else if (forced.isEmpty() && health.isPresent() && health.get().status() == HealthTrack.Status.UNHEALTHY) {
            candidate = candidate.excluded(Exclusion.unhealthy(checks.text(target, health.get())));
        }
        candidate = conditions.circuits().getOrDefault(target, Circuit.CLOSED).applied(candidate, breaker, now);
        Long since = conditions.backSince().get(target);
        return since == null
                ? candidate
                : candidate.recovering(Recovery.percent(
                        since, desired.settings().control().health().recoveryStep(), now));
    }
}
