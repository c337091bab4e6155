package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.CircuitBreaker;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.Sample;
import io.weir.policy.Transition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiFunction;

/** Applies the events that concern individual targets: failed checks, counters, and the operator's commands. */
final class TargetFold {

    private TargetFold() {}

    /** Counts failed health checks as errors for the circuit breakers. {@code state.desired()} must be present. */
    static Conditions failed(State state, Event.ChecksFailed failed, long now) {
        Conditions conditions = state.conditions();
        Desired desired = state.desired().orElseThrow();
        for (Proxy proxy : desired.proxies()) {
            CircuitBreaker breaker = proxy.circuitBreaker(desired.settings());
            for (Map.Entry<ProxyTarget, Long> entry : failed.targets().entrySet()) {
                if (breaker.enabled() && entry.getKey().proxy().equals(proxy.name())) {
                    Sample sample = Sample.of(0, 0, 0, 0, 0, entry.getValue());
                    conditions = counted(conditions, entry.getKey(), sample, breaker, now);
                }
            }
        }
        return conditions;
    }

    /** Updates circuit breakers and drains from the data path's counters. {@code state.desired()} must be present. */
    static Conditions counted(State state, Event.Counted counted, long now) {
        Conditions before = state.conditions();
        Desired desired = state.desired().orElseThrow();
        Conditions conditions = before;
        for (Proxy proxy : desired.proxies()) {
            CircuitBreaker breaker = proxy.circuitBreaker(desired.settings());
            if (breaker.enabled() || hasCircuits(before, proxy)) {
                for (Endpoint endpoint :
                        TargetEndpoints.endpoints(proxy, state.observed()).toList()) {
                    ProxyTarget target = new ProxyTarget(proxy.name(), endpoint);
                    Sample sample = counted.samples().getOrDefault(target, Sample.NONE);
                    conditions = counted(conditions, target, sample, breaker, now);
                }
            }
        }
        Map<ProxyTarget, Drain> drains = new HashMap<>(conditions.drains());
        counted.remaining()
                .forEach((target, remaining) -> drains.computeIfPresent(
                        target,
                        (key, drain) -> drain.on(withPeers(state.peers(), target, remaining), now)
                                .state()));
        return conditions.withDrains(drains).withTallies(counted.tallies());
    }

    private static Drain.Event.Counted withPeers(PeerFacts peers, ProxyTarget target, long here) {
        return new Drain.Event.Counted(here + peers.remaining(target), peers.uncounted(target));
    }

    private static boolean hasCircuits(Conditions conditions, Proxy proxy) {
        return conditions.circuits().keySet().stream()
                .anyMatch(target -> target.proxy().equals(proxy.name()));
    }

    private static Conditions counted(
            Conditions conditions, ProxyTarget target, Sample sample, CircuitBreaker breaker, long now) {
        Circuit before = conditions.circuits().getOrDefault(target, Circuit.CLOSED);
        return with(conditions, target, before.on(new Circuit.Event.Counted(sample), breaker, now), now);
    }

    /**
     * Applies a state change of a circuit breaker. When the circuit closes, the target begins slow start. A closed
     * circuit without errors is the default, so it is not stored.
     */
    static Conditions with(Conditions conditions, ProxyTarget target, Transition<Circuit> to, long now) {
        Circuit before = conditions.circuits().getOrDefault(target, Circuit.CLOSED);
        Circuit after = to.state();
        if (after.equals(before)) {
            return conditions;
        }
        Conditions changed = conditions.withCircuits(
                after.equals(Circuit.CLOSED)
                        ? ConditionCopies.minus(conditions.circuits(), target)
                        : ConditionCopies.plus(conditions.circuits(), target, after));
        boolean isClosed = after instanceof Circuit.Closed;
        if (isClosed && !(before instanceof Circuit.Closed)) {
            return changed.withBackSince(ConditionCopies.plus(changed.backSince(), target, now));
        }
        return isClosed ? changed : changed.withBackSince(ConditionCopies.minus(changed.backSince(), target));
    }

    static Conditions forced(State state, Event.ForceHealth force) {
        Map<ProxyTarget, Boolean> forced = new HashMap<>(state.conditions().forced());
        for (ProxyTarget target : found(state, Optional.of(force.proxy()), force.target())) {
            force.healthy().ifPresentOrElse(healthy -> forced.put(target, healthy), () -> forced.remove(target));
        }
        return state.conditions().withForced(forced);
    }

    static State drained(State state, Event.StartDrain start, long now) {
        List<ProxyTarget> targets = found(state, start.proxy(), start.target());
        Duration timeout = start.timeout()
                .orElse(state.requireDesired().settings().control().drains().timeout());
        Conditions conditions = drains(state, targets, (target, drain) -> {
            long connections = start.connections().getOrDefault(target.proxy(), 0L);
            Drain.Event.Start event =
                    new Drain.Event.Start(timeout, connections, state.peers().draining());
            return drain.map(known -> known.on(event, now))
                    .orElseGet(() -> new Transition<>(
                            Transition.Outcome.CHANGED, Drain.start(event, now), "drained by the operator"));
        });
        PeerFacts peers = state.peers();
        for (ProxyTarget target : targets) {
            boolean isAnother = !Objects.equals(
                    conditions.drains().get(target), state.conditions().drains().get(target));
            peers = isAnother ? peers.forgettingDrain(target) : peers;
        }
        return state.with(conditions).with(peers);
    }

    static Conditions undrained(State state, Event.Undrain undrain, long now) {
        List<ProxyTarget> targets = found(state, undrain.proxy(), undrain.target());
        List<ProxyTarget> drained = targets.stream()
                .filter(state.conditions().drains()::containsKey)
                .toList();
        try {
            return drains(
                    state,
                    drained.isEmpty() ? targets : drained,
                    (target, drain) -> drain.map(known -> known.on(new Drain.Event.Undrain(), now))
                            .orElseThrow(() -> new RefusedException(
                                    Reason.NOT_NOW,
                                    target.endpoint() + " of proxy '" + target.proxy() + "' is not drained")));
        } catch (RefusedException refused) {
            throw targets.stream()
                    .filter(target -> !state.conditions().forced().getOrDefault(target, true))
                    .findFirst()
                    .map(down -> new RefusedException(
                            refused.reason(),
                            refused.getMessage() + "; it is declared unhealthy: weir health " + down.proxy() + " "
                                    + down.endpoint() + " --force auto"))
                    .orElse(refused);
        }
    }

    private static Conditions drains(
            State state,
            List<ProxyTarget> targets,
            BiFunction<ProxyTarget, Optional<Drain>, Transition<Drain>> change) {
        Map<ProxyTarget, Drain> drains = new HashMap<>(state.conditions().drains());
        List<String> refusals = new ArrayList<>();
        for (ProxyTarget target : targets) {
            Transition<Drain> to = change.apply(target, Optional.ofNullable(drains.get(target)));
            note(refusals, target, to);
            drains.put(target, to.state());
        }
        requireAny(targets, refusals);
        return state.conditions().withDrains(drains);
    }

    static Conditions circuit(State state, Event.ForceCircuit force, long now) {
        List<ProxyTarget> targets = found(state, force.proxy(), force.target());
        List<String> refusals = new ArrayList<>();
        Conditions conditions = state.conditions();
        for (ProxyTarget target : targets) {

            Transition<Circuit> to = conditions
                    .circuits()
                    .getOrDefault(target, Circuit.CLOSED)
                    .on(force.action().event(), state.breaker(target), now);
            note(refusals, target, to);
            conditions = with(conditions, target, to, now);
            if (force.action() == Event.CircuitAction.RESET) { // a reset skips slow start
                conditions = conditions.withBackSince(ConditionCopies.minus(conditions.backSince(), target));
            }
        }
        requireAny(targets, refusals);
        return conditions;
    }

    private static List<ProxyTarget> found(State state, Optional<String> proxy, Endpoint endpoint) {
        Desired desired = state.requireDesired();
        List<ProxyTarget> targets = TargetEndpoints.find(desired, proxy, endpoint, state.observed());
        if (targets.isEmpty()) {
            boolean unknownProxy = proxy.isPresent()
                    && desired.proxies().stream()
                            .noneMatch(known -> known.name().equals(proxy.get()));
            throw unknownProxy
                    ? RefusedException.unknownProxy(proxy.get())
                    : RefusedException.unknownTarget(proxy, endpoint);
        }
        return targets;
    }

    private static void note(List<String> refusals, ProxyTarget target, Transition<?> to) {
        if (to.outcome() == Transition.Outcome.REFUSED) {
            refusals.add(target.endpoint() + " of proxy '" + target.proxy() + "': " + to.why());
        }
    }

    /** Throws if the command was refused in every proxy that has the target. */
    private static void requireAny(List<ProxyTarget> targets, List<String> refusals) {
        if (refusals.size() == targets.size()) {
            throw new RefusedException(Reason.NOT_NOW, String.join("; ", refusals));
        }
    }
}
