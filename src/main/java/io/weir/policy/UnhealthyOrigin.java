package io.weir.policy;

import io.weir.model.WhenNoTarget;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Why a target counts as unhealthy although this node has not seen it fail. Such a target gets new connections only if
 * its group has no healthy target left.
 */
public enum UnhealthyOrigin {
    /** The target is healthy, or has failed this node's own checks. */
    NONE,
    /** The target passed this node's last check, but a peer reports a failure, which may be the peer's own fault. */
    REPORTED,
    /** The target's first check has no result yet. */
    UNCHECKED;

    /**
     * If a group has no healthy target, readmits the REPORTED targets, or else the UNCHECKED ones. A proxy that
     * rejects clients never uses an unchecked target, which may be a database replica.
     *
     * @param doubts the origin for each candidate, in the same order
     */
    public static List<Candidate> readmitted(
            List<Candidate> candidates, List<UnhealthyOrigin> doubts, WhenNoTarget whenNoTarget) {
        List<Candidate> group = REPORTED.readmit(candidates, doubts);
        return whenNoTarget == WhenNoTarget.REJECT ? group : UNCHECKED.readmit(group, doubts);
    }

    private List<Candidate> readmit(List<Candidate> candidates, List<UnhealthyOrigin> doubts) {
        return !doubts.contains(this) || candidates.stream().anyMatch(Candidate::isSound)
                ? candidates
                : IntStream.range(0, candidates.size())
                        .mapToObj(i ->
                                doubts.get(i) == this ? candidates.get(i).without(Cause.UNHEALTHY) : candidates.get(i))
                        .toList();
    }
}
