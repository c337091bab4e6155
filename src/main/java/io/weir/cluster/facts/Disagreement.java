package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.policy.Decision;

/** A target's conflicting health check results on this node and on a peer. */
public record Disagreement(Decision.Checked here, NodeId peer, Decision.Checked there) {

    public String text(String peerName) {
        return "nodes disagree on target " + here.target()
                + ": it is " + describe(here) + " here and " + describe(there) + " on " + peerName
                + "; each node follows its own checks. Check the routes and firewalls between the target and "
                + (here.healthy() ? peerName : "this node");
    }

    private static String describe(Decision.Checked result) {
        return result.healthy() ? "healthy" : "unhealthy (" + result.error() + ")";
    }
}
