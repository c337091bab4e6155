package io.weir.policy;

import io.weir.model.Group;
import io.weir.model.WhenNoTarget;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Computes each target's share of a group's new connections, and explains why the target gets that share. */
public final class Weights {

    /** Fractional weights are scaled to add up to this value, which is precise enough for Maglev and fits in an int. */
    private static final double SCALED_SUM = 1 << 30;

    private Weights() {}

    public sealed interface Reason {

        /** A human-readable reason, without a full stop. */
        String text();

        record Configured() implements Reason {
            @Override
            public String text() {
                return "as configured";
            }
        }

        /** The target gets extra weight because other targets are unavailable. {@code from} lists the causes. */
        record Redistributed(Set<Cause> from) implements Reason {
            public Redistributed {
                from = Set.copyOf(from);
            }

            @Override
            public String text() {
                List<String> words =
                        from.stream().sorted().map(Cause::adjective).toList();
                String others = String.join(", ", words.subList(0, words.size() - 1));
                return "took over from " + (others.isEmpty() ? "" : others + " and ") + words.getLast() + " targets";
            }
        }

        /**
         * The target gets no new connections.
         *
         * @param isLast whether all targets of the group are excluded, so that no other target takes over
         * @param whenNoTarget what happens to new connections if all targets are excluded
         */
        record Excluded(Exclusion exclusion, boolean isLast, WhenNoTarget whenNoTarget) implements Reason {

            public Excluded(Exclusion exclusion, boolean isLast) {
                this(exclusion, isLast, WhenNoTarget.DROP);
            }

            @Override
            public String text() {
                String clients = whenNoTarget == WhenNoTarget.REJECT ? ", clients are refused" : "";
                return exclusion.text() + (isLast ? "; no target is left" + clients : "");
            }
        }

        /** All targets have failed, so the configured weights apply. Carries the cause of this target's own failure. */
        record AllFailed(Cause own) implements Reason {
            @Override
            public String text() {
                return "all targets failed: original weights (" + own.text() + ")";
            }
        }

        /**
         * The circuit is half-open, so the target's weight is multiplied by {@code share}. The share is 0 once enough
         * trial connections have started.
         */
        record HalfOpen(double share) implements Reason {
            @Override
            public String text() {
                return share == 0
                        ? "circuit half-open: trial connections under way"
                        : "circuit half-open: " + Math.max(1, Math.round(share * 100)) + " %";
            }
        }

        record Recovering(int percent) implements Reason {
            @Override
            public String text() {
                return "recovering " + percent + " %";
            }
        }

        record FewestConnections() implements Reason {
            @Override
            public String text() {
                return "least connections";
            }
        }
    }

    /**
     * A target's effective weight.
     *
     * @param weight the weight for display, on the same scale as the configured weights. It is rounded, so a very small
     *     weight is shown as 0
     * @param parts the precise relative weight, which is used to fill the Maglev table. It is 0 if the target gets no
     *     new connections
     */
    public record Effective(int weight, int parts, Reason reason) {}

    /**
     * Adjusts the configured weights for health, slow start and load. An unhealthy target normally gets 0, and the
     * others take over its share.
     *
     * @param whenNoTarget what to do if all targets have failed: use them anyway, or reject clients
     */
    public static List<Effective> effective(List<Candidate> candidates, WhenNoTarget whenNoTarget) {
        boolean rejects = whenNoTarget == WhenNoTarget.REJECT;
        boolean anyAvailable = candidates.stream().anyMatch(Candidate::isAvailable);
        double[] exact = new double[candidates.size()];
        // All Weir versions must round this sum the same way, so keep using DoubleSummaryStatistics.
        DoubleSummaryStatistics configured = new DoubleSummaryStatistics();
        for (int i = 0; i < exact.length; i++) {
            Candidate candidate = candidates.get(i);
            // If no target is available, fall back to the configured weights. A target with a half-open circuit breaker
            // counts as unavailable here, so that it is not flooded while it recovers.
            exact[i] = anyAvailable ? share(candidate) : lastResortShare(candidate, rejects);
            if (!candidate.isSpare()) {
                configured.accept(candidate.weightPerAddress());
            }
        }
        int[] parts = parts(exact);
        boolean anyLeft = Arrays.stream(parts).anyMatch(part -> part > 0);
        int total = (int) Math.round(configured.getSum());
        int[] shares = anyLeft ? shares(parts, total) : parts;
        Reason healthyReason = healthyReason(candidates);
        List<Effective> result = new ArrayList<>(parts.length);
        for (int i = 0; i < parts.length; i++) {
            Candidate candidate = candidates.get(i);
            Reason reason = anyAvailable || isUnusable(candidate, rejects)
                    ? reason(candidate, anyLeft, whenNoTarget, healthyReason)
                    : new Reason.AllFailed(candidate.cause().orElseThrow());
            result.add(new Effective(shares[i], parts[i], reason));
        }
        return List.copyOf(result);
    }

    /** Scales the weights for display, so that they add up to about {@code total}. */
    private static int[] shares(int[] parts, int total) {
        if (total >= 100 || parts.length > Group.MAX_PERCENT_TARGETS) {
            return Apportionment.of(parts, total);
        }
        // In a small group, round each weight separately, so that equal weights look equal. The sum may be a bit off.
        double sum = Arrays.stream(parts).asDoubleStream().sum();
        return Arrays.stream(parts)
                .map(part -> part == 0 ? 0 : (int) Math.max(1, Math.round(total * (part / sum))))
                .toArray();
    }

    private static double share(Candidate candidate) {
        return candidate.exclusions().isEmpty()
                ? candidate.weightPerAddress()
                        * (candidate.recoveryPercent() / 100.0)
                        * candidate.halfOpenShare().orElse(1)
                        * candidate.connectionsFactor()
                : 0;
    }

    private static double lastResortShare(Candidate candidate, boolean rejects) {
        return isUnusable(candidate, rejects) ? 0 : candidate.weightPerAddress();
    }

    private static boolean isUnusable(Candidate candidate, boolean rejects) {
        return rejects ? !candidate.exclusions().isEmpty() : candidate.isHardExcluded();
    }

    /**
     * Converts the weights to integers. Small whole numbers stay as they are, so that a healthy group keeps its
     * configured weights. Otherwise the weights are scaled to a total of {@code SCALED_SUM} to limit rounding errors.
     */
    private static int[] parts(double[] exact) {
        // All Weir versions must compute the same weights. Keep DoubleSummaryStatistics, as "+" rounds differently.
        DoubleSummaryStatistics stats = new DoubleSummaryStatistics();
        boolean areIntegers = true;
        for (double share : exact) {
            stats.accept(share);
            areIntegers &= share == (long) share;
        }
        double scale = areIntegers && stats.getSum() <= SCALED_SUM ? 1 : SCALED_SUM / stats.getSum();
        int[] parts = new int[exact.length];
        for (int i = 0; i < parts.length; i++) {
            parts[i] = exact[i] == 0 ? 0 : (int) Math.max(1, Math.round(exact[i] * scale));
        }
        return parts;
    }

    private static Reason reason(
            Candidate candidate, boolean anyLeft, WhenNoTarget whenNoTarget, Reason healthyReason) {
        Optional<Cause> cause = candidate.cause();
        if (cause.isEmpty()) {
            return healthyReason;
        }
        return switch (cause.get()) {
            case HALF_OPEN -> new Reason.HalfOpen(candidate.halfOpenShare().orElseThrow());
            case RECOVERING -> new Reason.Recovering(candidate.recoveryPercent());
            default -> new Reason.Excluded(candidate.exclusions().getFirst(), !anyLeft, whenNoTarget);
        };
    }

    /** Explains why the group's healthy targets have their current weights. */
    private static Reason healthyReason(List<Candidate> candidates) {
        Set<Cause> causes = EnumSet.noneOf(Cause.class);
        for (Candidate candidate : candidates) {
            if (candidate.connectionsFactor() != 1) {
                return new Reason.FewestConnections();
            }
            Optional<Cause> cause = candidate.cause();
            if (cause.isPresent() && !candidate.isSpare()) {
                causes.add(cause.get());
            }
        }
        return causes.isEmpty() ? new Reason.Configured() : new Reason.Redistributed(causes);
    }
}
