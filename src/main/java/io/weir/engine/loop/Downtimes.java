// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.Downtime;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateMaps;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/** Adds up each target's {@link Downtime}. Only the engine's thread updates it; any thread can read it. */
final class Downtimes {

    private record Period(boolean isDown, long changedAt, long priorDowntimeMs) {

        long totalMs(long now) {
            return priorDowntimeMs + (isDown ? now - changedAt : 0);
        }
    }

    private final LongSupplier clock;

    /** Contains only the targets that have been down. */
    private final Map<ProxyTarget, Period> periods = new ConcurrentHashMap<>();

    /** @param clock the engine's clock, in milliseconds */
    Downtimes(LongSupplier clock) {
        this.clock = clock;
    }

    Downtime of(ProxyTarget target) {
        Period period = periods.get(target);
        if (period == null) {
            return Downtime.NONE;
        }
        long now = clock.getAsLong();
        return new Downtime(period.isDown(), period.totalMs(now), Optional.of(now - period.changedAt()));
    }

    /** Updates the targets' downtimes after a state change. Compares the states' maps by reference, for speed. */
    void update(State before, State after) {
        Conditions previous = before.conditions();
        Conditions conditions = after.conditions();
        if (previous.health() != conditions.health()
                || previous.forced() != conditions.forced()
                || previous.circuits() != conditions.circuits()) {
            recordChanges(downTargets(conditions));
        }
        boolean mayHaveRemovals =
                before.desired().orElse(null) != after.desired().orElse(null) || before.observed() != after.observed();
        // Forget the downtimes of removed targets. Finding those targets is slow, so do the cheap tests first.
        if (mayHaveRemovals && !conditions.health().keySet().containsAll(periods.keySet())) {
            after.unconfigured(periods.keySet()).forEach(periods::remove);
        }
    }

    private void recordChanges(Set<ProxyTarget> down) {
        long now = clock.getAsLong();
        periods.replaceAll((target, period) -> period.isDown() == down.contains(target)
                ? period
                : new Period(!period.isDown(), now, period.totalMs(now)));
        down.forEach(target -> periods.putIfAbsent(target, new Period(true, now, 0)));
    }

    private static Set<ProxyTarget> downTargets(Conditions conditions) {
        Set<ProxyTarget> down = StateMaps.unhealthy(conditions);
        down.removeAll(conditions.forced().keySet());
        down.addAll(StateMaps.keys(conditions.forced(), isUp -> !isUp));
        down.addAll(StateMaps.keys(conditions.circuits(), circuit -> circuit instanceof Circuit.Open));
        return down;
    }
}
