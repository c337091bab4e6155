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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Converts this node's decisions about targets (check results, circuit changes, drains) to timestamped facts that can
 * be sent to peers. Decisions that would change nothing are dropped. Also remembers the latest check results.
 */
final class LocalDecisions {

    static final Duration MAX_TIMEOUT = Duration.ofDays(365);

    final NodeId self;
    private HybridClock clock;

    private final Map<ProxyTarget, Decision.Checked> lastResults = new HashMap<>();

    LocalDecisions(NodeId self) {
        this.self = self;
        this.clock = HybridClock.of(self);
    }

    void advanceClock(HybridTime time, long wallMs) {
        clock = clock.observe(time, wallMs);
    }

    List<Decision> withdrawals(Predicate<ProxyTarget> isRemoved) {
        return results(result -> isRemoved.test(result.target()))
                .<Decision>map(result -> new Decision.Unchecked(result.target()))
                .toList();
    }

    /**
     * Decides what to tell the peers about a local event, such as a drain. Returns empty if there is nothing new.
     *
     * @param reportsHealthy true to also announce healthy targets that no node has reported yet
     */
    Optional<SharedFact> toFact(
            Decision decision,
            Optional<SharedFact> current,
            BiPredicate<Health, ProxyTarget> isTrusted,
            boolean reportsHealthy,
            long wallMs) {
        if (decision instanceof Decision.Checked checked && checked.healthy() && current.isEmpty()) {
            lastResults.put(checked.target(), checked);
            // Our check has passed, and no node has reported on this target yet. Report it as healthy, but let any
            // node's failed check override that.
            return reportsHealthy ? Optional.of(new Health(true, "", false, tick(current, wallMs))) : Optional.empty();
        }
        SharedFact known = current.orElse(null);
        Health failure = known instanceof Health health && !health.healthy() ? health : null;
        boolean changesState = switch (decision) {
            case Decision.Checked checked -> recordCheck(checked, failure, isTrusted);
            case Decision.Unchecked unchecked -> {
                lastResults.remove(unchecked.target());
                yield failure != null && !isTrusted.test(failure, unchecked.target());
            }
            case Decision.Closed _ -> known instanceof Circuit circuit && circuit.open();
            case Decision.Undrained _ -> known instanceof Drain drain && drain.isDrained();
            case Decision.Opened _, Decision.Drained _ -> true;
        };
        return changesState ? Optional.of(stamp(decision, current, wallMs)) : Optional.empty();
    }

    /**
     * Stores a health check result, and returns whether to send it to the peers.
     *
     * <p>If a live peer reports a failure, a passing check is sent only if this node saw the failure too. The target
     * may be failing for that peer alone.
     *
     * @param failure the cluster's current failure report for the target, or null
     */
    private boolean recordCheck(
            Decision.Checked checked, @Nullable Health failure, BiPredicate<Health, ProxyTarget> isTrusted) {
        Decision.Checked before = lastResults.put(checked.target(), checked);
        if (failure == null) {
            return !checked.healthy();
        }
        if (checked.healthy()) {
            return !isTrusted.test(failure, checked.target()) || before != null && !before.healthy();
        }
        return !failure.node().equals(self) || !failure.error().equals(FactWriter.truncate(checked.error()));
    }

    List<Decision> unreported(FactStore store) {
        return results(result -> store.get(new FactKey(result.target(), SharedFact.Kind.HEALTH))
                        .isEmpty())
                .collect(Collectors.toList());
    }

    void clear() {
        lastResults.clear();
    }

    Optional<Decision.Checked> result(ProxyTarget target) {
        return Optional.ofNullable(lastResults.get(target));
    }

    Stream<Decision.Checked> results(Predicate<Decision.Checked> filter) {
        return lastResults.values().stream().filter(filter).sorted(Comparator.comparing(Decision.Checked::target));
    }

    SharedFact stampForced(Optional<Boolean> healthy, Optional<SharedFact> current, long wallMs) {
        return new SharedFact.Forced(healthy, tick(current, wallMs));
    }

    private HybridTime tick(Optional<SharedFact> current, long wallMs) {
        clock = clock.tick(wallMs);
        return clock.after(current.map(SharedFact::at));
    }

    private SharedFact stamp(Decision decision, Optional<SharedFact> current, long wallMs) {
        HybridTime at = tick(current, wallMs);
        return switch (decision) {
            case Decision.Checked checked -> new Health(checked.healthy(), FactWriter.truncate(checked.error()), at);
            case Decision.Unchecked _ -> new Health(true, "", false, at);
            case Decision.Opened opened ->
                new Circuit(epoch(current, 1), true, opened.held(), FactWriter.truncate(opened.why()), at);
            case Decision.Closed _ -> new Circuit(1 + epoch(current, 0), false, false, "", at);
            case Decision.Drained drained ->
                new Drain(at, timeout(drained), current.map(Drain.class::cast).flatMap(Drain::cancelled));
            case Decision.Undrained _ -> {
                Optional<Drain> known = current.map(Drain.class::cast);
                HybridTime began = known.map(Drain::startedAt).orElse(at);
                yield new Drain(began, known.map(Drain::timeout).orElse(Duration.ZERO), Optional.of(began));
            }
        };
    }

    SharedFact stampManual(Decision decision, Optional<SharedFact> current, long wallMs) {
        SharedFact fact = stamp(decision, current, wallMs);
        return fact instanceof Health health && health.verified() ? health.asManual() : fact;
    }

    private static long epoch(Optional<SharedFact> current, long fallback) {
        return current.map(Circuit.class::cast).map(Circuit::epoch).orElse(fallback);
    }

    static Duration timeout(Decision.Drained drained) {
        return drained.timeout().compareTo(MAX_TIMEOUT) > 0 ? MAX_TIMEOUT : drained.timeout();
    }

    /** Discards any "healthy" results for these targets. Returns the affected targets. */
    Set<ProxyTarget> forgetHealthy(Set<ProxyTarget> unhealthy) {
        Set<ProxyTarget> discarded = new HashSet<>(unhealthy);
        discarded.removeIf(target ->
                !lastResults.containsKey(target) || !lastResults.get(target).healthy());
        lastResults.keySet().removeAll(discarded);
        return discarded;
    }

    /**
     * Finds targets that fail this node's checks, although a peer has shared an unverified "healthy" status. Returns
     * the failed results, which must be sent again.
     */
    List<Decision> contradictions(Map<FactKey, SharedFact> facts) {
        List<Decision> contradictions = new ArrayList<>();
        facts.forEach((key, fact) -> {
            Decision.Checked result = lastResults.get(key.target());
            if (fact instanceof Health health && !health.verified() && result != null && !result.healthy()) {
                contradictions.add(result);
            }
        });
        return contradictions;
    }
}
