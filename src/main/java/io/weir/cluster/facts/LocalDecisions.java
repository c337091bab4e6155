package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridClock;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Circuit;
import io.weir.policy.SharedFact.Drain;
import io.weir.policy.SharedFact.Health;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Converts this node's decisions about targets (check results, circuit changes, drains) to timestamped facts that can
 * be sent to peers. Decisions that would change nothing are dropped. Also remembers the latest check results.
 */
final class LocalDecisions {

    static final Duration MAX_TIMEOUT = Duration.ofDays(365);

    private final NodeId self;
    private HybridClock clock;

    private final Map<ProxyTarget, Decision.Checked> ownChecks = new HashMap<>();

    LocalDecisions(NodeId self) {
        this.self = self;
        this.clock = HybridClock.of(self);
    }

    void advanceClock(HybridTime time, long wall) {
        clock = clock.heard(time, wall);
    }

    /** Returns a "no longer checked" notice for each target that this node has checked and that is now removed. */
    List<Decision> withdrawn(Predicate<ProxyTarget> gone) {
        return ownChecks.keySet().stream()
                .filter(gone)
                .sorted()
                .<Decision>map(Decision.Unchecked::new)
                .toList();
    }

    /**
     * Converts a local change, such as a check result or a drain, to the target state to send to peers. Returns empty
     * if there is nothing to send.
     *
     * @param current the target's current state in the cluster
     * @param reportsHealthy whether to send a successful check of a target that has no health report in the cluster yet
     */
    Optional<SharedFact> toFact(
            Decision decision,
            Optional<SharedFact> current,
            BiPredicate<Health, ProxyTarget> isTrusted,
            boolean reportsHealthy,
            long wall) {
        return switch (decision) {
            case Decision.Checked checked -> {
                Optional<Decision.Checked> before = Optional.ofNullable(ownChecks.put(checked.target(), checked));
                if (checked.healthy() && current.isEmpty()) {
                    yield reportsHealthy ? Optional.of(healthy(wall)) : Optional.empty();
                }
                yield isWorthSharing(checked, before, current.map(Health.class::cast), isTrusted)
                        ? Optional.of(stamp(decision, current, wall))
                        : Optional.empty();
            }
            case Decision.Unchecked unchecked -> {
                ownChecks.remove(unchecked.target());
                yield current.map(Health.class::cast)
                        .filter(known -> !known.healthy() && !isTrusted.test(known, unchecked.target()))
                        .map(_ -> stamp(decision, current, wall));
            }
            case Decision.Closed _ ->
                current.map(Circuit.class::cast).filter(Circuit::open).map(_ -> stamp(decision, current, wall));
            case Decision.Undrained _ ->
                current.map(Drain.class::cast).filter(Drain::isDrained).map(_ -> stamp(decision, current, wall));
            case Decision.Opened _, Decision.Drained _ -> Optional.of(stamp(decision, current, wall));
        };
    }

    /**
     * Whether to send a check result to peers. A failure is sent unless this node has already reported the same error.
     * A success is sent only if the cluster has an "unhealthy" report for the target, and only in these cases:
     *
     * <ul>
     * <li>The report is not trusted. A trusted report comes from an operator, or from a live node that still checks the
     * target.
     * <li>This node's previous check failed, so this node has seen the target recover.
     * </ul>
     *
     * <p>As a result, a newly started node cannot overrule a live peer with its first check.
     */
    private boolean isWorthSharing(
            Decision.Checked checked,
            Optional<Decision.Checked> before,
            Optional<Health> current,
            BiPredicate<Health, ProxyTarget> isTrusted) {
        if (!checked.healthy()) {
            return current.filter(known -> !known.healthy()
                            && known.node().equals(self)
                            && known.error().equals(FactWriter.shortened(checked.error())))
                    .isEmpty();
        }
        return current.filter(known -> !known.healthy())
                .filter(known -> !isTrusted.test(known, checked.target())
                        || before.isPresent() && !before.get().healthy())
                .isPresent();
    }

    /**
     * Creates a "healthy" report for a target that no node has reported on yet. The report is marked as provisional
     * ({@code upheld} is false), because a peer's check may have failed at the same moment. If so, that peer responds
     * to the provisional report by sending its failure again.
     */
    private Health healthy(long wall) {
        clock = clock.ticked(wall);
        return new Health(true, "", false, clock.time());
    }

    /** Returns this node's check results for the targets that have no health report in the cluster yet. */
    List<Decision> unreported(FactStore store) {
        return ownChecks.values().stream()
                .filter(found -> store.get(new FactKey(found.target(), SharedFact.Kind.HEALTH))
                        .isEmpty())
                .sorted(Comparator.comparing(Decision.Checked::target))
                .<Decision>map(found -> found)
                .toList();
    }

    void clear() {
        ownChecks.clear();
    }

    Optional<Decision.Checked> result(ProxyTarget target) {
        return Optional.ofNullable(ownChecks.get(target));
    }

    Stream<Decision.Checked> results() {
        return ownChecks.values().stream();
    }

    /** Converts an operator's health override to a fact for the peers, timestamped later than {@code current}. */
    SharedFact stampForced(Optional<Boolean> healthy, Optional<SharedFact> current, long wall) {
        clock = clock.ticked(wall);
        return new SharedFact.Forced(healthy, clock.after(current.map(SharedFact::at)));
    }

    /**
     * Converts a local change, such as a check result or a drain, to the target state to send to peers.
     *
     * @param current the target's state in the cluster. The new state gets a later timestamp, so that it replaces
     *     {@code current}
     */
    SharedFact stamp(Decision decision, Optional<SharedFact> current, long wall) {
        clock = clock.ticked(wall);
        HybridTime at = clock.after(current.map(SharedFact::at));
        return switch (decision) {
            case Decision.Checked checked -> new Health(checked.healthy(), FactWriter.shortened(checked.error()), at);
            case Decision.Unchecked _ -> new Health(true, "", false, at);
            case Decision.Opened opened ->
                new Circuit(epoch(current, 1), true, opened.held(), FactWriter.shortened(opened.why()), at);
            case Decision.Closed _ -> new Circuit(1 + epoch(current, 0), false, false, "", at);
            case Decision.Drained drained ->
                new Drain(at, timeout(drained), current.map(Drain.class::cast).flatMap(Drain::undone));
            case Decision.Undrained _ -> {
                Optional<Drain> known = current.map(Drain.class::cast);
                HybridTime began = known.map(Drain::began).orElse(at);
                yield new Drain(began, known.map(Drain::timeout).orElse(Duration.ZERO), Optional.of(began));
            }
        };
    }

    /** Like {@link #stamp}, but for an operator's command. Marks a health status as set by hand. */
    SharedFact stampManual(Decision decision, Optional<SharedFact> current, long wall) {
        SharedFact fact = stamp(decision, current, wall);
        return fact instanceof Health health && health.upheld() ? health.saidByHand() : fact;
    }

    private static long epoch(Optional<SharedFact> current, long otherwise) {
        return current.map(Circuit.class::cast).map(Circuit::epoch).orElse(otherwise);
    }

    static Duration timeout(Decision.Drained drained) {
        return drained.timeout().compareTo(MAX_TIMEOUT) > 0 ? MAX_TIMEOUT : drained.timeout();
    }

    /**
     * Discards this node's successful check results for targets that a peer reports as failed, so that an old result
     * cannot overrule the peer. Returns the targets whose result was discarded.
     */
    Set<ProxyTarget> forgetHealthy(Set<ProxyTarget> unhealthy) {
        Set<ProxyTarget> doubted = new HashSet<>(unhealthy);
        doubted.removeIf(target ->
                !ownChecks.containsKey(target) || !ownChecks.get(target).healthy());
        ownChecks.keySet().removeAll(doubted);
        return doubted;
    }

    /**
     * Returns this node's failed checks that contradict a provisional "healthy" report in {@code facts}. These failures
     * must be sent to the peers again. A report is provisional if its {@code upheld} flag is false.
     */
    List<Decision> contradictions(Map<FactKey, SharedFact> facts) {
        List<Decision> contradictions = new ArrayList<>();
        facts.forEach((key, fact) -> {
            Decision.Checked found = ownChecks.get(key.target());
            if (fact instanceof Health health && !health.upheld() && found != null && !found.healthy()) {
                contradictions.add(found);
            }
        });
        return contradictions;
    }
}
