package io.weir.policy;

import io.weir.model.WhenNoTarget;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Why a target counts as unhealthy although this node has not seen it fail. Such a target gets new connections only if
 * its group has no healthy target left.
 */
public enum UnhealthyOrigin {
    /** Not applicable: the target is either healthy or known to have failed. */
    NONE,
    /** The target passed this node's last check, but a peer reports it as failed. The peer itself may be at fault. */
    REPORTED,
    /** The target's first health check has not finished yet. */
    UNCHECKED;

    /**
     * If a group has no healthy target, readmits targets that may still work. The first choice is targets that passed
     * this node's health check but failed a peer's. The second choice is targets that have not been checked yet.
     *
     * @param doubts why each candidate counts as unhealthy, in the order of the candidates
     * @param whenNoTarget if REJECT, unchecked targets stay excluded; one could be a standby database, for example
     */
    public static List<Candidate> readmitted(
            List<Candidate> candidates, List<UnhealthyOrigin> doubts, WhenNoTarget whenNoTarget) {
        List<Candidate> group = REPORTED.readmit(candidates, doubts);
        return whenNoTarget == WhenNoTarget.REJECT ? group : UNCHECKED.readmit(group, doubts);
    }

    private List<Candidate> readmit(List<Candidate> candidates, List<UnhealthyOrigin> doubts) {
        if (!doubts.contains(this) || candidates.stream().anyMatch(Candidate::isSound)) {
            return candidates;
        }
        return IntStream.range(0, candidates.size())
                .mapToObj(i -> doubts.get(i) == this ? candidates.get(i).without(Cause.UNHEALTHY) : candidates.get(i))
                .toList();
    }
}
