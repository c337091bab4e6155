// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

/** Directs the clients' packets to the nodes. */
interface Steering {

    /** A node that gets clients' packets. */
    Node active();

    /** Whether traffic is spread over all nodes. If so, a node that joins gets some of the existing connections. */
    boolean usesAllNodes();

    /** Lets a ready node receive traffic. Waits until the node is a VRRP backup, or its BGP routes are installed. */
    void join(Node node);

    /** Called when a node is in standby or disconnected. Waits until the other nodes have taken over its traffic. */
    void leave(Node node);
}
