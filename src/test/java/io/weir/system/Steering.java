// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

/** The mechanism (VRRP or BGP) that directs the clients' packets to the load balancer nodes in a system test. */
interface Steering {

    /** Returns a node that currently receives client traffic. */
    Node activeNode();

    /** Whether traffic is spread over all nodes. If so, a node that joins gets some of the existing connections. */
    boolean usesAllNodes();

    /**
     * Makes a ready node available for traffic. With VRRP, the node becomes a backup. With BGP, this method waits until
     * the node's routes are installed.
     */
    void join(Node node);

    /** Waits until the other nodes have taken over this node's traffic. Call this after a standby or power failure. */
    void leave(Node node);
}
