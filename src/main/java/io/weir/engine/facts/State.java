package io.weir.engine.facts;

import io.weir.engine.Conditions;
import io.weir.engine.HealthStatus;
import io.weir.engine.RefusedException;
import io.weir.engine.image.MapLimits;
import io.weir.model.CircuitBreaker;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack;
import io.weir.policy.Recovery;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The engine's complete state. A newly started engine has no configuration and no interfaces yet.
 *
 * @param desired the configuration, including all runtime changes
 * @param overrides the interfaces that the operator attached (true) or detached (false)
 * @param adjustments the weight changes that result from the targets' health, drains and circuit breakers
 */
public record State(
        Optional<Desired> desired,
        Map<String, Boolean> overrides,
        Observed observed,
        Conditions conditions,
        Map<ProxyTarget, Adjustment> adjustments,
        PeerFacts peers,
        CheckResults checks,
        Map<String, Steering> steering) {

    /** The maximum number of targets, including the targets of flows replicated from peers. */
    public static final int TARGET_CAPACITY = MapLimits.WEIR_TARGETS;

    public static final State INITIAL = new State(
            Optional.empty(),
            Map.of(),
            Observed.EMPTY,
            Conditions.NONE,
            Map.of(),
            PeerFacts.NONE,
            CheckResults.NONE,
            Map.of());

    public State {
        overrides = Map.copyOf(overrides);
    }

    static State of(Event.Restored restored, Observed observed) {
        Conditions conditions = restored.conditions();
        Map<ProxyTarget, PeerFacts.SharedDrain> drains = new HashMap<>();
        restored.drains().forEach((target, fact) -> {
            if (conditions.isDrained(target)) {
                drains.put(target, new PeerFacts.SharedDrain(fact, Map.of()));
            }
        });
        PeerFacts peers = new PeerFacts(DrainPeers.allAlive(restored.drainPeers()), restored.circuits(), drains);
        CheckResults checks = new CheckResults(conditions.health(), Set.of(), Map.of());
        return new State(
                Optional.empty(), restored.overrides(), observed, conditions, Map.of(), peers, checks, Map.of());
    }

    /** Returns what peers should know about the targets. Local faults, such as a missing route, are left out. */
    public Conditions shareableConditions() {
        Map<ProxyTarget, HealthStatus> health = new HashMap<>(conditions.health());
        health.keySet().removeAll(checks.localFaults());
        return conditions.withHealth(health);
    }

    public boolean isComplete() {
        return desired.isPresent() && links().isPresent();
    }

    Desired requireDesired() {
        return desired.orElseThrow(() ->
                new RefusedException(RefusedException.Reason.NOT_CONFIGURED, "no configuration has been applied yet"));
    }

    public Settings settings() {
        return requireDesired().settings();
    }

    public List<Proxy> proxies() {
        return desired.map(Desired::proxies).orElse(List.of());
    }

    public Duration recoveryStep() {
        return settings().control().health().recoveryStep();
    }

    public List<ProxyTarget> find(Optional<String> proxy, Endpoint endpoint) {
        return proxies().stream()
                .filter(candidate -> proxy.isEmpty() || proxy.get().equals(candidate.name()))
                .filter(candidate -> observed.endpoints(candidate).anyMatch(endpoint::equals))
                .map(candidate -> new ProxyTarget(candidate.name(), endpoint))
                .toList();
    }

    Map<String, CircuitBreaker> breakers() {
        return proxies().stream().collect(Collectors.toMap(Proxy::name, proxy -> proxy.circuitBreaker(settings())));
    }

    public Circuit circuit(ProxyTarget target) {
        return conditions.circuits().getOrDefault(target, Circuit.CLOSED);
    }

    public CircuitBreaker breaker(ProxyTarget target) {
        return requireDesired().proxies().stream()
                .filter(proxy -> proxy.name().equals(target.proxy()))
                .findFirst()
                .map(proxy -> proxy.circuitBreaker(settings()))
                .orElse(CircuitBreaker.DEFAULT);
    }

    public Adjustment adjustment(ProxyTarget target) {
        return adjustments.getOrDefault(target, Adjustment.NONE);
    }

    public Optional<Map<String, Event.Link>> links() {
        return observed.links();
    }

    public boolean hasLink(String name) {
        return linkIndex(name) != 0;
    }

    public int linkIndex(String name) {
        return links().orElse(Map.of()).get(name) instanceof Event.Link link ? link.index() : 0;
    }

    public boolean isDetachedByOperator(String interfaceName) {
        return !overrides.getOrDefault(interfaceName, true);
    }

    /** Whether any peer last reported connections to this draining target. */
    public boolean hasPeerConnections(ProxyTarget target) {
        return peers.remaining(target) > 0;
    }

    /** The peers that a drain waits for. A drain is complete only when they too have no connections to the target. */
    public Set<NodeId> drainPeers() {
        return peers.drainPeers().awaited();
    }

    public State with(Desired value) {
        State changed = withConfig(value);
        Set<String> checked = checkedProxies(value);
        Set<String> unchecked = desired.map(State::checkedProxies).orElseGet(HashSet::new);
        unchecked.removeAll(checked);
        if (!unchecked.isEmpty()) {
            changed = changed.with(changed.checks.filter(target ->
                    !unchecked.contains(target.proxy()) || !checks.hasStatus(target, HealthTrack.Status.UNKNOWN)));
        }
        if (checked.isEmpty()) {
            return changed;
        }
        Set<ProxyTarget> added = desired.map(before -> ConfiguredTargets.removed(value, before, observed))
                .orElseGet(() -> ConfiguredTargets.of(value, observed));
        return HealthFold.withUnchecked(changed, added);
    }

    private State withConfig(Desired value) {
        State changed =
                new State(Optional.of(value), overrides, observed, conditions, adjustments, peers, checks, steering);
        if (desired.isEmpty() || hasNoTargetState()) {
            return changed.withConfiguredTargetsOnly();
        }
        Set<ProxyTarget> removed = ConfiguredTargets.removed(desired.get(), value, observed);
        return removed.isEmpty() ? changed : changed.withTargets(target -> !removed.contains(target));
    }

    public State with(Observed value) {
        State changed = new State(desired, overrides, value, conditions, adjustments, peers, checks, steering);
        if (value.names() == observed.names() && value.former() == observed.former()) {
            return changed;
        }
        Set<ProxyTarget> added = new HashSet<>();
        desired.filter(config -> !checkedProxies(config).isEmpty()).ifPresent(config -> {
            added.addAll(ConfiguredTargets.of(config, value));
            added.removeAll(ConfiguredTargets.of(config, observed));
        });
        return HealthFold.withUnchecked(changed.withConfiguredTargetsOnly(), added);
    }

    State with(CheckResults value) {
        return new State(desired, overrides, observed, conditions, adjustments, peers, value, steering);
    }

    State withOverrides(List<String> interfaces, boolean attached) {
        Map<String, Boolean> changed = new HashMap<>(overrides);
        interfaces.forEach(name -> changed.put(name, attached));
        return new State(desired, changed, observed, conditions, adjustments, peers, checks, steering);
    }

    State withSteering(String proxy, Steering value) {
        Map<String, Steering> changed = new HashMap<>(steering);
        changed.put(proxy, value);
        changed.remove(proxy, Steering.NONE);
        return new State(desired, overrides, observed, conditions, adjustments, peers, checks, Map.copyOf(changed));
    }

    public State with(Conditions value) {
        return new State(desired, overrides, observed, value, adjustments, peers, checks, steering);
    }

    State withDrains(Map<ProxyTarget, Drain> drains) {
        return with(conditions.withDrains(drains));
    }

    State with(PeerFacts value) {
        return new State(desired, overrides, observed, conditions, adjustments, value, checks, steering);
    }

    /** Recomputes the weights that depend on time, such as those of slow start. */
    public State at(long now) {
        if (desired.isEmpty() || hasNoTargetState() && adjustments.isEmpty()) {
            return this;
        }
        Map<ProxyTarget, Long> recovering = new HashMap<>(conditions.backSince());
        boolean anyRecovered =
                recovering.values().removeIf(since -> Recovery.percent(since, recoveryStep(), now) == 100);
        Conditions upToDate = anyRecovered ? conditions.withBackSince(recovering) : conditions;
        Map<ProxyTarget, Adjustment> current = Adjustment.all(with(upToDate), now);
        Map<ProxyTarget, Adjustment> next = current.equals(adjustments) ? adjustments : current;
        return new State(desired, overrides, observed, upToDate, next, peers, checks, steering);
    }

    /** Returns those targets that are missing from the configuration. */
    public Set<ProxyTarget> unconfigured(Set<ProxyTarget> targets) {
        return desired.map(config -> ConfiguredTargets.missing(targets, config, observed))
                .orElse(Set.of());
    }

    State withConfiguredTargetsOnly() {
        if (hasNoTargetState() && peers.isEmpty() || desired.isEmpty()) {
            return this;
        }
        Set<ProxyTarget> present = ConfiguredTargets.of(desired.get(), observed);
        return withTargets(present::contains);
    }

    private State withTargets(Predicate<ProxyTarget> keep) {
        Conditions filtered = conditions
                .withHealth(StateMaps.filter(conditions.health(), keep))
                .withForced(StateMaps.filter(conditions.forced(), keep))
                .withCircuits(StateMaps.filter(conditions.circuits(), keep))
                .withDrains(StateMaps.filter(conditions.drains(), keep))
                .withBackSince(StateMaps.filter(conditions.backSince(), keep));
        return with(filtered).with(peers.filter(keep)).with(checks.filter(keep));
    }

    private boolean hasNoTargetState() {
        return checks.isEmpty()
                && conditions.health().isEmpty()
                && conditions.forced().isEmpty()
                && conditions.circuits().isEmpty()
                && conditions.drains().isEmpty()
                && conditions.backSince().isEmpty();
    }

    public static Set<String> checkedProxies(Desired desired) {
        return desired.proxies().stream()
                .filter(proxy -> proxy.isChecked(desired.settings()))
                .map(Proxy::name)
                .collect(Collectors.toCollection(HashSet::new));
    }
}
