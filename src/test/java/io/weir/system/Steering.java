// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

/** The mechanism (VRRP or BGP) that directs the clients' packets to the load balancer nodes in a system test. */
interface Steering {

    /** A node that gets clients' packets. */
    Node active();

    /** Whether traffic is spread over all nodes. If so, a node that joins gets some of the existing connections. */
    boolean usesAllNodes();

    /** Lets a ready node receive traffic. Waits until the node is a VRRP backup, or its BGP routes are installed. */
    void join(Node node);

    /** Waits until the other nodes have taken over the traffic of a node that went into standby or was unplugged. */
    void leave(Node node);
}
