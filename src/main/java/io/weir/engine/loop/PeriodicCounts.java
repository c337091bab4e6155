package io.weir.engine.loop;

import io.weir.engine.DataplaneException;
import io.weir.engine.Tally;
import io.weir.engine.facts.ClusterUpdate;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.engine.facts.StateMaps;
import io.weir.engine.image.ActiveFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.image.TargetCounters.Reading;
import io.weir.engine.plan.Ids;
import io.weir.engine.plan.ImagePlan;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.Recovery;
import io.weir.policy.Sample;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Periodically reads the data path's counters, for circuit breakers and for targets that are being drained. */
final class PeriodicCounts {

    /** How often to read the counters for circuit breakers, which need a new sample at least once a second. */
    private static final long CIRCUIT_INTERVAL_MS = 500;

    private final TargetCounters counters;
    private final ActiveFlows activeFlows;
    private final Consumer<String> errors;
    private final DrainHandovers handovers = new DrainHandovers();
    private final StaleHandshakes staleHandshakes = new StaleHandshakes();
    private long circuitsAt = Long.MIN_VALUE;
    private long drainsAt = Long.MIN_VALUE;

    /** Maps each target's index to the previous reading of its circuit breaker counters. */
    private Map<Integer, Reading> previous = Map.of();

    PeriodicCounts(TargetCounters counters, ActiveFlows activeFlows, Consumer<String> errors) {
        this.errors = errors;
        this.counters = counters;
        this.activeFlows = activeFlows;
    }

    /** Returns when the counters must be read next, or {@link Long#MAX_VALUE} if nothing needs them. */
    long nextAt(State state, long now) {
        if (state.desired().isEmpty()) {
            return Long.MAX_VALUE;
        }
        long next = Long.MAX_VALUE;
        if (usesBreakers(state)) {
            next = circuitsAt;
        } else {
            // Forget the last error counts, so that a circuit breaker starts from zero if it is enabled later.
            previous = Map.of();
            staleHandshakes.retain(Set.of());
        }
        Set<ProxyTarget> draining = draining(state);
        handovers.retain(draining);
        if (!draining.isEmpty()) {
            next = Math.min(next, drainsAt);
        }
        Duration step = state.recoveryStep();
        for (long since : state.conditions().backSince().values()) {
            next = Math.min(next, Recovery.nextChange(since, step, now).orElse(now));
        }
        return next;
    }

    /** Reads the counters if a read is due. A failed read throws, and is retried after the next interval. */
    Optional<Event.CountersRead> readIfDue(State state, ImagePlan plan, long now) {
        boolean circuitsDue = usesBreakers(state) && circuitsAt <= now;
        boolean drainsDue = !draining(state).isEmpty() && drainsAt <= now;

        if (!circuitsDue && !drainsDue) {
            return Optional.empty();
        }
        circuitsAt = circuitsDue ? now + CIRCUIT_INTERVAL_MS : circuitsAt;
        Duration drainInterval = state.settings().control().drains().checkInterval();
        drainsAt = drainsDue ? now + drainInterval.toMillis() : drainsAt;
        Map<ProxyTarget, Long> remaining = drainsDue ? remainingConnections(state, plan, drainInterval, now) : Map.of();
        return circuitsDue
                ? Optional.of(countForCircuits(state, plan, remaining))
                : Optional.of(new Event.CountersRead(state.conditions().tallies(), Map.of(), remaining));
    }

    private Map<ProxyTarget, Long> remainingConnections(State state, ImagePlan plan, Duration interval, long now) {
        Map<ProxyTarget, Long> remaining = new HashMap<>(connections(draining(state), plan.ids()));
        Set<ProxyTarget> moving =
                handovers.update(remaining, activeFlows.handovers(), state::hasPeerConnections, interval, now);
        if (!state.drainPeers().isEmpty()) {
            remaining.replaceAll((target, count) -> moving.contains(target) ? Math.max(1, count) : count);
        }
        // A target in an outdated Maglev table may still get new connections, so its drain must not complete yet.
        remaining.replaceAll((target, count) -> plan.postponed().contains(target) ? Math.max(1, count) : count);
        return remaining;
    }

    /** If the event starts draining any targets, returns this node's connection count for each of them. */
    Map<ProxyTarget, Long> initialCounts(Event event, State state, Ids ids) {
        if (event instanceof Event.StartDrain drain) {
            return initialCounts(state.find(drain.proxy(), drain.target()), ids);
        }
        if (event instanceof ClusterUpdate update) {
            try {
                return initialCounts(update.newDrains(state), ids);
            } catch (DataplaneException e) { // the drain can start without the counts
                errors.accept(String.valueOf(e.getMessage()));
            }
        }
        return Map.of();
    }

    private Map<ProxyTarget, Long> initialCounts(Collection<ProxyTarget> targets, Ids ids) {
        Map<ProxyTarget, Long> counts = connections(targets, ids);
        if (!counts.isEmpty()) {
            handovers.start(counts, activeFlows.handovers());
        }
        return counts;
    }

    /**
     * Counts each target's open connections, including those that still carry an obsolete proxy id. (A proxy may get a
     * new id when its listener changes.)
     */
    private Map<ProxyTarget, Long> connections(Collection<ProxyTarget> targets, Ids ids) {
        if (targets.isEmpty()) {
            return Map.of();
        }
        Map<Integer, Long> orphaned =
                activeFlows.flowsOfOtherProxies(Set.copyOf(ids.proxies().values()));
        Map<ProxyTarget, Long> connections = new HashMap<>();
        for (ProxyTarget target : targets) {
            if (ids.proxies().get(target.proxy()) instanceof Integer proxy) {
                Ids.TargetId id = ids.targets().ids().get(target.endpoint());
                long flows =
                        id == null ? 0 : activeFlows.flowsOn(proxy, id.index()) + orphaned.getOrDefault(id.index(), 0L);
                connections.put(target, Math.max(0, flows));
            }
        }
        return connections;
    }

    private Event.CountersRead countForCircuits(State state, ImagePlan plan, Map<ProxyTarget, Long> remaining) {
        Map<Integer, Endpoint> targets = plan.ids().targets().endpoints();
        Map<Integer, Reading> readings = counters.readCounters(Set.copyOf(targets.keySet()));
        Map<Integer, String> names = plan.proxyNames();
        Map<Endpoint, Tally> totals = new HashMap<>();
        Map<ProxyTarget, Sample> samples = new HashMap<>();
        readings.forEach((index, reading) -> {
            Endpoint endpoint = Objects.requireNonNull(targets.get(index));
            totals.put(endpoint, reading.total());
            Reading before = previous.getOrDefault(index, reading);
            // The counters are not read atomically. A handshake may have left this count, but not yet be a timeout.
            long halfOpen = Math.max(before.halfOpen(), reading.halfOpen());
            reading.byProxy().forEach((proxy, after) -> {
                if (names.get(proxy) instanceof String name) {
                    ProxyTarget target = new ProxyTarget(name, endpoint);
                    boolean isOpen = state.conditions().circuits().get(target) instanceof Circuit.Open;
                    long timeouts = Math.max(
                            0, after.handshakeTimeouts() - before.of(proxy).handshakeTimeouts());
                    long newTimeouts = staleHandshakes.update(target, isOpen, timeouts, halfOpen);
                    samples.put(target, increase(before.of(proxy), after, newTimeouts));
                }
            });
        });
        staleHandshakes.retain(samples.keySet());
        previous = readings;
        return new Event.CountersRead(totals, samples, remaining);
    }

    /**
     * Returns the increase of a target's counters. Returns NONE if the counters were reset, which happens when they are
     * reused for a new target.
     */
    private static Sample increase(Tally before, Tally after, long timeouts) {
        if (after.syns() < before.syns() || after.handshakes() < before.handshakes()) {
            return Sample.NONE;
        }
        return Sample.of(
                after.syns() - before.syns(),
                after.handshakes() - before.handshakes(),
                Math.max(0, after.handshakeResets() - before.handshakeResets()),
                timeouts,
                Math.max(0, after.earlyResets() - before.earlyResets()),
                0);
    }

    private static boolean usesBreakers(State state) {
        Predicate<Proxy> hasBreaker =
                proxy -> proxy.circuitBreaker(state.settings()).enabled();
        return !state.conditions().circuits().isEmpty()
                || state.proxies().stream().anyMatch(hasBreaker);
    }

    private static Set<ProxyTarget> draining(State state) {
        return StateMaps.keys(state.conditions().drains(), PeriodicCounts::isCounted);
    }

    private static boolean isCounted(Drain drain) {
        return drain instanceof Drain.Draining
                || drain instanceof Drain.TimedOut && drain.course().current() > 0;
    }
}
