package io.weir.policy;

import io.weir.model.WhenNoTarget;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Why a target counts as unhealthy although it has not failed this node's own checks. A REPORTED or UNCHECKED target
 * gets new connections only if its group has no healthy target left.
 */
public enum UnhealthyOrigin {
    /** The normal case: the target is healthy, or it has failed this node's own checks. */
    NONE,
    /** The target passed this node's last check, but a peer reports it as failed. The peer itself may be at fault. */
    REPORTED,
    /** The target's first check has no result yet. */
    UNCHECKED;

    /**
     * If a group has no healthy target, treats its REPORTED targets as healthy. If the group still has no healthy
     * target, does the same for its UNCHECKED targets. With {@link WhenNoTarget#REJECT}, UNCHECKED targets stay
     * unhealthy, because one of them may be unsuitable, such as a database replica instead of the primary.
     *
     * @param doubts why each candidate counts as unhealthy, in the order of the candidates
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
