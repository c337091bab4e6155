package io.weir.engine;

import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.LeastConnections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The runtime state of targets. Times are in milliseconds on the engine's clock.
 *
 * @param forced health overrides: true is up, false is down
 * @param drains each target's latest drain, even if finished
 * @param backSince when slow start began
 * @param balances obsolete and always empty; least-connections balancing now runs in the data path
 * @param tallies each target's latest connection counters
 */
public record Conditions(
        Map<ProxyTarget, HealthStatus> health,
        Map<ProxyTarget, Boolean> forced,
        Map<ProxyTarget, Circuit> circuits,
        Map<ProxyTarget, Drain> drains,
        Map<ProxyTarget, Long> backSince,
        Map<GroupName, LeastConnections> balances,
        Map<Endpoint, Tally> tallies) {

    public static final Conditions NONE =
            new Conditions(Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of());

    public Conditions {
        health = Map.copyOf(health);
        forced = Map.copyOf(forced);
        circuits = Map.copyOf(circuits);
        drains = Map.copyOf(drains);
        backSince = Map.copyOf(backSince);
        balances = Map.copyOf(balances);
        tallies = Map.copyOf(tallies);
    }

    public boolean isDrained(ProxyTarget target) {
        return drains.get(target) instanceof Drain drain && drain.withholdsWeight();
    }

    public CircuitStatus circuit(ProxyTarget target) {
        return CircuitStatus.of(circuits.get(target));
    }

    /** The target's latest drain, even if it has finished. Empty if there was none. */
    public Optional<DrainStatus> drain(ProxyTarget target) {
        return Optional.ofNullable(drains.get(target)).map(drain -> DrainStatus.of(target, drain));
    }

    public Conditions withHealth(Map<ProxyTarget, HealthStatus> updated) {
        return new Conditions(updated, forced, circuits, drains, backSince, balances, tallies);
    }

    public Conditions withForced(Map<ProxyTarget, Boolean> updated) {
        return new Conditions(health, updated, circuits, drains, backSince, balances, tallies);
    }

    public Conditions withCircuits(Map<ProxyTarget, Circuit> updated) {
        return new Conditions(health, forced, updated, drains, backSince, balances, tallies);
    }

    public Conditions withDrains(Map<ProxyTarget, Drain> updated) {
        return new Conditions(health, forced, circuits, updated, backSince, balances, tallies);
    }

    public Conditions withBackSince(Map<ProxyTarget, Long> updated) {
        return new Conditions(health, forced, circuits, drains, updated, balances, tallies);
    }

    public Conditions withBalances(Map<GroupName, LeastConnections> updated) {
        return new Conditions(health, forced, circuits, drains, backSince, updated, tallies);
    }

    public Conditions withTallies(Map<Endpoint, Tally> updated) {
        return new Conditions(health, forced, circuits, drains, backSince, balances, updated);
    }

    public static <V> Iterable<ProxyTarget> differing(Map<ProxyTarget, V> before, Map<ProxyTarget, V> after) {
        if (before == after) {
            return List.of();
        }
        return Stream.concat(before.keySet().stream(), after.keySet().stream())
                .filter(target -> !Objects.equals(before.get(target), after.get(target)))
                .collect(Collectors.toCollection(TreeSet::new));
    }
}
