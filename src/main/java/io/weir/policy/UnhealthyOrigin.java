package io.weir.policy;

import io.weir.model.WhenNoTarget;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Why a target counts as unhealthy although this node has not seen it fail. Such a target gets new connections only if
 * its group has no healthy target left.
 */
public enum UnhealthyOrigin {
    /** There is no doubt: the target is either healthy, or has failed this node's own checks. */
    NONE,
    /** The target passed this node's last check, but a peer reports a failure, which may be the peer's own fault. */
    REPORTED,
    /** The target's first check has no result yet. */
    UNCHECKED;

    /**
     * If a group has no healthy target, makes the REPORTED targets usable again, or failing that the UNCHECKED targets.
     * With {@link WhenNoTarget#REJECT}, an unchecked target is never used, because it may be a database replica.
     *
     * @param doubts why each candidate counts as unhealthy, in the same order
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
