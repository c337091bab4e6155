// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import io.weir.engine.Conditions;
import io.weir.engine.Downtime;
import io.weir.engine.facts.State;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.HealthTrack.Status;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/** Adds up each target's {@link Downtime}. Only the engine's thread updates it; any thread can read it. */
final class Downtimes {

    /** @param earlierMs the downtime before {@code changedAt} */
    private record Period(boolean isDown, long changedAt, long earlierMs) {

        long totalMs(long now) {
            return earlierMs + (isDown ? now - changedAt : 0);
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

    /**
     * Records which targets went down or came up. Compares the parts of the two states with {@code !=}, which is a
     * cheap way to skip unrelated changes.
     */
    void update(State before, State after) {
        Conditions earlier = before.conditions();
        Conditions conditions = after.conditions();
        if (earlier.health() != conditions.health()
                || earlier.forced() != conditions.forced()
                || earlier.circuits() != conditions.circuits()) {
            recordChanges(downTargets(conditions));
        }
        boolean mayHaveRemovals =
                before.desired().orElse(null) != after.desired().orElse(null) || before.observed() != after.observed();
        // Forget the targets that were removed from the configuration. Finding them is slow, so a cheap test comes
        // first. A removed target loses its health result. If every target in "periods" still has a result, none of
        // them was removed.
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
        Set<ProxyTarget> down = new HashSet<>();
        conditions.health().forEach((target, health) -> {
            if (health.status() == Status.UNHEALTHY) {
                down.add(target);
            }
        });
        conditions.forced().forEach((target, isUp) -> {
            if (isUp) {
                down.remove(target);
            } else {
                down.add(target);
            }
        });
        conditions.circuits().forEach((target, circuit) -> {
            if (circuit instanceof Circuit.Open) {
                down.add(target);
            }
        });
        return down;
    }
}
