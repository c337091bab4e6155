package io.weir.policy;

import io.weir.model.WhenNoTarget;
import java.util.List;
import java.util.stream.IntStream;

/** The evidence for a target's "unhealthy" status. With weak evidence, the target can still serve as a last resort. */
public enum UnhealthyOrigin {
    /** The normal case: the target's health status is not in doubt. */
    NONE,
    /** The target passed this node's last check, but a peer reports it as failed. The peer itself may be at fault. */
    REPORTED,
    /** The target's first health check has not finished yet. */
    UNCHECKED;

    /**
     * If a group has no healthy target, falls back to targets that may still work. The first choice is targets that
     * only a peer reports as failed. The second choice is targets that have not been checked yet.
     *
     * @param origins why each candidate counts as unhealthy, in the order of the candidates
     * @param whenNoTarget with REJECT, unchecked targets are never used, because one of them could be a standby
     *     database that must not get clients
     */
    public static List<Candidate> readmitted(
            List<Candidate> candidates, List<UnhealthyOrigin> origins, WhenNoTarget whenNoTarget) {
        List<Candidate> group = REPORTED.readmit(candidates, origins);
        return whenNoTarget == WhenNoTarget.REJECT ? group : UNCHECKED.readmit(group, origins);
    }

    private List<Candidate> readmit(List<Candidate> candidates, List<UnhealthyOrigin> origins) {
        if (!origins.contains(this) || candidates.stream().anyMatch(Candidate::isAvailable)) {
            return candidates;
        }
        return IntStream.range(0, candidates.size())
                .mapToObj(i -> origins.get(i) == this ? candidates.get(i).without(Cause.UNHEALTHY) : candidates.get(i))
                .toList();
    }
}
