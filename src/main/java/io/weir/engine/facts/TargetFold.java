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
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Collectors;

/** Applies the events that concern individual targets: failed checks, counters, and the operator's commands. */
final class TargetFold {

    private TargetFold() {}

    /** Counts failed health checks as errors for the circuit breakers. {@code state.desired()} must be present. */
    static Conditions failed(State state, Event.ChecksFailed failed, long now) {
        Map<String, CircuitBreaker> breakers = breakers(state.requireDesired());
        Map<ProxyTarget, Sample> samples = new HashMap<>();
        failed.targets().forEach((target, checks) -> samples.put(target, Sample.of(0, 0, 0, 0, 0, checks)));
        samples.keySet()
                .removeIf(target -> !breakers.getOrDefault(target.proxy(), CircuitBreaker.DEFAULT)
                        .enabled());
        return sampled(state, samples, now);
    }

    /** Updates circuit breakers and drains from the data path's counters. {@code state.desired()} must be present. */
    static Conditions counted(State state, Event.Counted counted, long now) {
        Desired desired = state.requireDesired();
        Set<String> withCircuits = state.conditions().circuits().keySet().stream()
                .map(ProxyTarget::proxy)
                .collect(Collectors.toSet());
        Map<ProxyTarget, Sample> samples = new HashMap<>();
        for (Proxy proxy : desired.proxies()) {
            if (proxy.circuitBreaker(desired.settings()).enabled() || withCircuits.contains(proxy.name())) {
                TargetEndpoints.endpoints(proxy, state.observed())
                        .map(endpoint -> new ProxyTarget(proxy.name(), endpoint))
                        .forEach(target -> samples.put(target, counted.samples().getOrDefault(target, Sample.NONE)));
            }
        }
        Conditions conditions = sampled(state, samples, now);
        Map<ProxyTarget, Drain> drains = new HashMap<>(conditions.drains());
        PeerFacts peers = state.peers();
        counted.remaining().forEach((target, here) -> {
            var total = new Drain.Event.Counted(here + peers.remaining(target), peers.uncounted(target));
            drains.computeIfPresent(target, (_, drain) -> drain.on(total, now).state());
        });
        return conditions.withDrains(drains).withTallies(counted.tallies());
    }

    static Map<String, CircuitBreaker> breakers(Desired desired) {
        return desired.proxies().stream()
                .collect(Collectors.toMap(Proxy::name, proxy -> proxy.circuitBreaker(desired.settings())));
    }

    private static Conditions sampled(State state, Map<ProxyTarget, Sample> samples, long now) {
        Map<String, CircuitBreaker> breakers = breakers(state.requireDesired());
        Map<ProxyTarget, Circuit> next = new HashMap<>();
        samples.forEach((target, sample) -> {
            Circuit circuit = state.conditions().circuits().getOrDefault(target, Circuit.CLOSED);
            CircuitBreaker breaker = breakers.getOrDefault(target.proxy(), CircuitBreaker.DEFAULT);
            Transition<Circuit> to = circuit.on(new Circuit.Event.Counted(sample), breaker, now);
            next.put(target, to.state());
        });
        return with(state.conditions(), next, now);
    }

    /**
     * Applies new states of circuit breakers. When a circuit closes, its target begins slow start. A closed
     * circuit without errors is the default, so it is not stored.
     */
    static Conditions with(Conditions conditions, Map<ProxyTarget, Circuit> next, long now) {
        Map<ProxyTarget, Circuit> circuits = new HashMap<>(conditions.circuits());
        Map<ProxyTarget, Long> backSince = new HashMap<>(conditions.backSince());
        next.forEach((target, after) -> {
            Circuit before = circuits.getOrDefault(target, Circuit.CLOSED);
            circuits.compute(target, (_, _) -> after.equals(Circuit.CLOSED) ? null : after);
            if (after instanceof Circuit.Closed && !(before instanceof Circuit.Closed)) {
                backSince.put(target, now);
            } else if (!(after instanceof Circuit.Closed) && !after.equals(before)) {
                backSince.remove(target);
            }
        });
        return conditions.withCircuits(circuits).withBackSince(backSince);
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
            conditions = with(conditions, Map.of(target, to.state()), now);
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

    /** Throws if the command was refused in every proxy that uses the target. */
    private static void requireAny(List<ProxyTarget> targets, List<String> refusals) {
        if (refusals.size() == targets.size()) {
            throw new RefusedException(Reason.NOT_NOW, String.join("; ", refusals));
        }
    }
}
