package io.weir.cluster.facts;

import io.weir.model.NodeId;
import io.weir.policy.Decision;

/** A target's conflicting health check results on this node and on a peer. */
public record Disagreement(Decision.Checked local, NodeId peer, Decision.Checked remote) {

    public String text(String peerName) {
        return "nodes disagree on target " + local.target()
                + ": it is " + describe(local) + " here and " + describe(remote) + " on " + peerName
                + "; each node follows its own checks. Check the routes and firewalls between the target and "
                + (local.healthy() ? peerName : "this node");
    }

    private static String describe(Decision.Checked result) {
        return result.healthy() ? "healthy" : "unhealthy (" + result.error() + ")";
    }
}
