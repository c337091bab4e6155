package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.Tally;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.image.TargetCounters.Reading;
import io.weir.engine.plan.Ids;
import io.weir.engine.plan.ImagePlan;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.Drain;
import io.weir.policy.Recovery;
import io.weir.policy.Sample;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Periodically reads the data path's counters, for circuit breakers and for targets that are being drained. */
final class PeriodicCounts {

    /** Circuit breakers need a reading at least every second. */
    private static final long CIRCUIT_INTERVAL_MS = 500;

    private final TargetCounters tallies;
    private final ActiveFlows activeFlows;
    private final Consumer<String> errors;
    private long circuitsAt = Long.MIN_VALUE;
    private long drainsAt = Long.MIN_VALUE;

    /** Maps each target's index to the previous reading of its circuit breaker counters. */
    private Map<Integer, Reading> previous = Map.of();

    PeriodicCounts(TargetCounters tallies, ActiveFlows activeFlows, Consumer<String> errors) {
        this.errors = errors;
        this.tallies = tallies;
        this.activeFlows = activeFlows;
    }

    /** Returns when the counters must be read next, or {@link Long#MAX_VALUE} if nothing needs them. */
    long nextAt(State state, long now) {
        if (state.desired().isEmpty()) {
            return Long.MAX_VALUE;
        }
        long next = Long.MAX_VALUE;
        if (wantsCircuits(state)) {
            next = circuitsAt;
        } else {
            previous = Map.of(); // discard old counts, in case a circuit breaker is enabled later
        }
        if (wantsDrains(state)) {
            next = Math.min(next, drainsAt);
        }
        Duration step = state.recoveryStep();
        for (long since : state.conditions().backSince().values()) {
            next = Math.min(next, Recovery.nextChange(since, step, now).orElse(now));
        }
        return next;
    }

    /** Reads the counters if a read is due. A failed read throws, and is retried after the next interval. */
    Optional<Event.Counted> due(State state, ImagePlan plan, long now) {
        boolean circuits = wantsCircuits(state) && circuitsAt <= now;
        boolean drains = wantsDrains(state) && drainsAt <= now;

        if (!circuits && !drains) {
            return Optional.empty();
        }
        circuitsAt = circuits ? now + CIRCUIT_INTERVAL_MS : circuitsAt;
        Duration drainInterval = state.settings().control().drains().checkInterval();
        drainsAt = drains ? now + drainInterval.toMillis() : drainsAt;
        Map<ProxyTarget, Long> remaining = drains ? remaining(state, plan.ids()) : Map.of();
        return circuits
                ? Optional.of(countForCircuits(plan, remaining))
                : Optional.of(new Event.Counted(state.conditions().tallies(), Map.of(), remaining));
    }

    /** Adds this node's connection counts to an event that starts a drain. Returns other events unchanged. */
    Event withConnections(Event event, State state, Ids ids) {
        return switch (event) {
            case Event.StartDrain drain -> drain.counting(connections(drain.proxy(), drain.target(), ids));
            case ClusterUpdate update -> {
                Map<ProxyTarget, Long> connections = new HashMap<>();
                update.drains().forEach((target, drain) -> {
                    if (drain.isDrained() && !state.conditions().isDrained(target)) {
                        connections.put(target, connectionsOrZero(target, ids));
                    }
                });
                yield update.counting(connections);
            }
            default -> event;
        };
    }

    /** Counts a target's connections. Returns 0 on a read error, so that a peer's drain request still takes effect. */
    private long connectionsOrZero(ProxyTarget target, Ids ids) {
        try {
            return connections(Optional.of(target.proxy()), target.endpoint(), ids)
                    .getOrDefault(target.proxy(), 0L);
        } catch (DataplaneException unreadable) {
            errors.accept(String.valueOf(unreadable.getMessage()));
            return 0;
        }
    }

    private Map<String, Long> connections(Optional<String> only, Endpoint target, Ids ids) {
        Map<Integer, Long> former = countsOfFormerProxies(ids);
        Map<String, Long> connections = new HashMap<>();
        ids.proxies().forEach((name, proxy) -> {
            if (only.isEmpty() || only.get().equals(name)) {
                connections.put(name, connections(proxy, target, ids, former));
            }
        });
        return connections;
    }

    /**
     * Counts, for each target, the connections whose proxy is unknown. Every drain of the target must wait for them.
     * They arise when a listener changes, because its proxy then gets a new id.
     */
    private Map<Integer, Long> countsOfFormerProxies(Ids ids) {
        return activeFlows.flowsOfOtherProxies(Set.copyOf(ids.proxies().values()));
    }

    private long connections(int proxy, Endpoint target, Ids ids, Map<Integer, Long> former) {
        return ids.targets().ids().get(target) instanceof Ids.TargetId id
                ? Math.max(0, activeFlows.flowsOn(proxy, id.index()) + former.getOrDefault(id.index(), 0L))
                : 0;
    }

    private Event.Counted countForCircuits(ImagePlan plan, Map<ProxyTarget, Long> remaining) {
        Map<Integer, Endpoint> targets = plan.ids().targets().endpoints();
        Map<Integer, Reading> readings = tallies.tallies(Set.copyOf(targets.keySet()));
        Map<Integer, String> names = plan.proxyNames();
        Map<Endpoint, Tally> totals = new HashMap<>();
        Map<ProxyTarget, Sample> samples = new HashMap<>();
        readings.forEach((index, reading) -> {
            Endpoint endpoint = Objects.requireNonNull(targets.get(index));
            totals.put(endpoint, reading.total());
            Reading before = previous.getOrDefault(index, reading);
            reading.byProxy().forEach((proxy, after) -> {
                if (names.get(proxy) instanceof String name) {
                    samples.put(new ProxyTarget(name, endpoint), increase(before.of(proxy), after));
                }
            });
        });
        previous = readings;
        return new Event.Counted(totals, samples, remaining);
    }

    /** Returns the counters' increase. Returns NONE if they were reset because a new target reused the index. */
    private static Sample increase(Tally before, Tally after) {
        if (after.syns() < before.syns() || after.handshakes() < before.handshakes()) {
            return Sample.NONE;
        }
        return Sample.of(
                after.syns() - before.syns(),
                after.handshakes() - before.handshakes(),
                Math.max(0, after.handshakeResets() - before.handshakeResets()),
                Math.max(0, after.handshakeTimeouts() - before.handshakeTimeouts()),
                Math.max(0, after.earlyResets() - before.earlyResets()),
                0);
    }

    private Map<ProxyTarget, Long> remaining(State state, Ids ids) {
        Map<Integer, Long> former = countsOfFormerProxies(ids);
        Map<ProxyTarget, Long> remaining = new HashMap<>();
        state.conditions().drains().forEach((target, drain) -> {
            Integer proxy = ids.proxies().get(target.proxy());
            if (isCounted(drain) && proxy != null) {
                remaining.put(target, connections(proxy, target.endpoint(), ids, former));
            }
        });
        return remaining;
    }

    private static boolean wantsCircuits(State state) {
        Predicate<Proxy> hasBreaker =
                proxy -> proxy.circuitBreaker(state.settings()).enabled();
        return !state.conditions().circuits().isEmpty()
                || state.proxies().stream().anyMatch(hasBreaker);
    }

    private static boolean wantsDrains(State state) {
        return state.conditions().drains().values().stream().anyMatch(PeriodicCounts::isCounted);
    }

    private static boolean isCounted(Drain drain) {
        return drain instanceof Drain.Draining
                || drain instanceof Drain.TimedOut && drain.course().current() > 0;
    }
}
