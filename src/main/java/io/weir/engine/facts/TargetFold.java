package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.CircuitBreaker;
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
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Applies the events that concern individual targets: failed checks, counters, and the operator's commands. */
final class TargetFold {

    private TargetFold() {}

    static State addFailures(State state, Event.ChecksFailed failed, long now) {
        Map<String, CircuitBreaker> breakers = state.breakers();
        Map<ProxyTarget, Circuit> next = new HashMap<>();
        failed.targets().forEach((target, checks) -> {
            CircuitBreaker breaker = breakers.getOrDefault(target.proxy(), CircuitBreaker.DEFAULT);
            if (breaker.enabled()) {
                var sample = new Circuit.Event.Counted(new Sample(0, checks, checks));
                next.put(target, state.circuit(target).on(sample, breaker, now).state());
            }
        });
        return withCircuits(state, next, now);
    }

    static State addCounts(State state, Event.CountersRead counts, long now) {
        Set<String> withCircuits = state.conditions().circuits().keySet().stream()
                .map(ProxyTarget::proxy)
                .collect(Collectors.toSet());
        Map<ProxyTarget, Circuit> next = new HashMap<>();
        for (Proxy proxy : state.proxies()) {
            CircuitBreaker breaker = proxy.circuitBreaker(state.settings());
            if (breaker.enabled() || withCircuits.contains(proxy.name())) {
                state.observed().targets(proxy).forEach(target -> {
                    var sample = new Circuit.Event.Counted(counts.samples().getOrDefault(target, Sample.NONE));
                    Transition<Circuit> result = state.circuit(target).on(sample, breaker, now);
                    next.put(target, result.state());
                });
            }
        }
        Conditions conditions = withCircuits(state, next, now).conditions();
        Map<ProxyTarget, Drain> drains = new HashMap<>(conditions.drains());
        PeerFacts peers = state.peers();
        counts.remaining().forEach((target, local) -> {
            var total = new Drain.Event.Counted(local + peers.remaining(target), peers.uncounted(target));
            drains.computeIfPresent(target, (_, drain) -> drain.on(total, now).state());
        });
        return state.with(conditions.withDrains(drains).withTallies(counts.tallies()));
    }

    static State withCircuits(State state, Map<ProxyTarget, Circuit> next, long now) {
        Conditions conditions = state.conditions();
        Map<ProxyTarget, Circuit> circuits = new HashMap<>(conditions.circuits());
        Map<ProxyTarget, Long> slowStarts = new HashMap<>(conditions.backSince());
        next.forEach((target, after) -> {
            Circuit before = circuits.getOrDefault(target, Circuit.CLOSED);
            circuits.compute(target, (_, _) -> after.equals(Circuit.CLOSED) ? null : after);
            if (after instanceof Circuit.Closed && !(before instanceof Circuit.Closed)) {
                slowStarts.put(target, now);
            } else if (!(after instanceof Circuit.Closed) && !after.equals(before)) {
                slowStarts.remove(target);
            }
        });
        return state.with(conditions.withCircuits(circuits).withBackSince(slowStarts));
    }

    static State forceHealth(State state, Event.ForceHealth force) {
        Map<ProxyTarget, Boolean> forced = new HashMap<>(state.conditions().forced());
        for (ProxyTarget target : requireTargets(state, Optional.of(force.proxy()), force.target())) {
            force.healthy().ifPresentOrElse(healthy -> forced.put(target, healthy), () -> forced.remove(target));
        }
        return state.with(state.conditions().withForced(forced));
    }

    static State drain(State state, Event.StartDrain start, Map<ProxyTarget, Long> connections, long now) {
        List<ProxyTarget> targets = requireTargets(state, start.proxy(), start.target());
        Duration timeout =
                start.timeout().orElse(state.settings().control().drains().timeout());
        Map<ProxyTarget, Drain> before = state.conditions().drains();
        Map<ProxyTarget, Drain> started = transitions(targets, target -> {
            var event = new Drain.Event.Start(timeout, connections.getOrDefault(target, 0L), state.drainPeers());
            return startDrain(before.get(target), event, now);
        });
        // The connection counts that peers reported for an earlier drain do not apply to a new one.
        Map<ProxyTarget, Drain> after = StateMaps.merged(before, started);
        var counts = StateMaps.filter(state.peers().drains(), key -> Objects.equals(before.get(key), after.get(key)));
        return state.withDrains(after).with(state.peers().withDrains(counts));
    }

    static Transition<Drain> startDrain(@Nullable Drain previous, Drain.Event.Start start, long now) {
        return previous == null
                ? new Transition<>(Transition.Outcome.CHANGED, Drain.start(start, now), "drained by the operator")
                : previous.on(start, now);
    }

    static State undrain(State state, Event.Undrain undrain, long now) {
        List<ProxyTarget> targets = requireTargets(state, undrain.proxy(), undrain.target());
        Map<ProxyTarget, Drain> drains = state.conditions().drains();
        List<ProxyTarget> drained = targets.stream().filter(drains::containsKey).toList();
        try {
            if (drained.isEmpty()) {
                throw new RefusedException(Reason.NOT_NOW, text(targets.getFirst()) + " is not drained");
            }
            Map<ProxyTarget, Drain> cancelled = transitions(
                    drained,
                    target -> Objects.requireNonNull(drains.get(target)).on(new Drain.Event.Undrain(), now));
            return state.withDrains(StateMaps.merged(drains, cancelled));
        } catch (RefusedException refused) {
            for (ProxyTarget target : targets) {
                if (!state.conditions().forced().getOrDefault(target, true)) {
                    String command = "weir health " + target.proxy() + " " + target.endpoint() + " --force auto";
                    String message = refused.getMessage() + "; it is declared unhealthy: " + command;
                    throw new RefusedException(refused.reason(), message);
                }
            }
            throw refused;
        }
    }

    static State forceCircuit(State state, Event.ForceCircuit force, long now) {
        Map<ProxyTarget, Circuit> next = transitions(
                requireTargets(state, force.proxy(), force.target()),
                target -> state.circuit(target).on(force.action().event(), state.breaker(target), now));
        Conditions after = withCircuits(state, next, now).conditions();
        if (force.action() == Event.CircuitAction.RESET) { // a reset skips slow start
            after = after.withBackSince(StateMaps.filter(after.backSince(), target -> !next.containsKey(target)));
        }
        return state.with(after);
    }

    private static List<ProxyTarget> requireTargets(State state, Optional<String> proxy, Endpoint endpoint) {
        List<ProxyTarget> targets = state.find(proxy, endpoint);
        if (targets.isEmpty()) {
            List<Proxy> proxies = state.requireDesired().proxies();
            throw proxy.isPresent() && proxies.stream().map(Proxy::name).noneMatch(proxy.get()::equals)
                    ? RefusedException.unknownProxy(proxy.get())
                    : RefusedException.unknownTarget(proxy, endpoint);
        }
        return targets;
    }

    private static <S> Map<ProxyTarget, S> transitions(
            List<ProxyTarget> targets, Function<ProxyTarget, Transition<S>> command) {
        Map<ProxyTarget, S> states = new HashMap<>();
        List<String> refusals = new ArrayList<>();
        for (ProxyTarget target : targets) {
            Transition<S> result = command.apply(target);
            states.put(target, result.state());
            if (result.outcome() == Transition.Outcome.REFUSED) {
                refusals.add(text(target) + ": " + result.why());
            }
        }
        if (refusals.size() == targets.size()) {
            throw new RefusedException(Reason.NOT_NOW, String.join("; ", refusals));
        }
        return states;
    }

    private static String text(ProxyTarget target) {
        return target.endpoint() + " of proxy '" + target.proxy() + "'";
    }
}
