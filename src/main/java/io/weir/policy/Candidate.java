package io.weir.policy;

import io.weir.model.Target;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Stream;

/**
 * A target's configured weight, and the factors that adjust it.
 *
 * @param among how many addresses the target's host name has
 * @param exclusions why the target should get no traffic, main reason first
 * @param halfOpenShare scales the weight while the circuit breaker is half-open
 * @param recoveryPercent scales the weight during slow start
 * @param connectionsFactor scales the weight for least connections
 */
public record Candidate(
        int weight,
        int among,
        List<Exclusion> exclusions,
        OptionalDouble halfOpenShare,
        int recoveryPercent,
        double connectionsFactor) {

    public Candidate {
        require(weight >= 0 && weight <= Target.MAX_WEIGHT, "the weight must be 0 to " + Target.MAX_WEIGHT, weight);
        require(among >= 1, "a weight must be shared among 1 or more addresses", among);
        require(recoveryPercent >= 1 && recoveryPercent <= 100, "the recovery must be 1 to 100 %", recoveryPercent);
        double share = halfOpenShare.orElse(1);
        require(share >= 0 && share <= 1, "the half-open share must be 0 to 1", share);
        require(
                connectionsFactor > 0 && connectionsFactor <= 1_000_000,
                "the factor must be above 0 and at most a million",
                connectionsFactor);
        exclusions = exclusions.size() < 2
                ? List.copyOf(exclusions)
                : exclusions.stream()
                        .sorted(Comparator.comparing(Exclusion::cause))
                        .toList();
    }

    public static Candidate of(int weight) {
        return new Candidate(
                weight, 1, weight == 0 ? List.of(Exclusion.NO_WEIGHT) : List.of(), OptionalDouble.empty(), 100, 1);
    }

    /** Returns a copy whose weight is divided by the number of addresses that the target's host name has. */
    public Candidate sharedAmong(int addresses) {
        return addresses == among
                ? this
                : new Candidate(weight, addresses, exclusions, halfOpenShare, recoveryPercent, connectionsFactor);
    }

    public Candidate excluded(Exclusion exclusion) {
        return withExclusions(Stream.concat(exclusions.stream(), Stream.of(exclusion)));
    }

    Candidate without(Cause cause) {
        return withExclusions(exclusions.stream().filter(exclusion -> exclusion.cause() != cause));
    }

    private Candidate withExclusions(Stream<Exclusion> other) {
        return new Candidate(weight, among, other.toList(), halfOpenShare, recoveryPercent, connectionsFactor);
    }

    public Candidate halfOpen(double share) {
        return new Candidate(weight, among, exclusions, OptionalDouble.of(share), recoveryPercent, connectionsFactor);
    }

    public Candidate recovering(int percent) {
        return percent == recoveryPercent
                ? this
                : new Candidate(weight, among, exclusions, halfOpenShare, percent, connectionsFactor);
    }

    public Candidate leastConnections(double factor) {
        return factor == connectionsFactor
                ? this
                : new Candidate(weight, among, exclusions, halfOpenShare, recoveryPercent, factor);
    }

    /** The main reason why the target does not have its configured weight. */
    Optional<Cause> cause() {
        if (!exclusions.isEmpty()) {
            return Optional.of(exclusions.getFirst().cause());
        }
        if (halfOpenShare.isPresent()) {
            return Optional.of(Cause.HALF_OPEN);
        }
        return recoveryPercent < 100 ? Optional.of(Cause.RECOVERING) : Optional.empty();
    }

    /** Whether the target stays excluded even if all other targets fail. */
    boolean isHardExcluded() {
        return exclusions.stream().anyMatch(exclusion -> exclusion.cause().isHard());
    }

    boolean has(Cause cause) {
        return !exclusions.isEmpty() && exclusions.stream().anyMatch(exclusion -> exclusion.cause() == cause);
    }

    /** Whether the target is an unused backup or has weight 0. Such a target has no traffic to redistribute. */
    boolean isSpare() {
        return has(Cause.BACKUP) || has(Cause.NO_WEIGHT);
    }

    boolean isAvailable() {
        return exclusions.isEmpty() && halfOpenShare.isEmpty();
    }

    double weightPerAddress() {
        return (double) weight / among;
    }

    private static void require(boolean condition, String rule, Number actual) {
        if (!condition) {
            throw new IllegalArgumentException(rule + ", not " + actual);
        }
    }
}
