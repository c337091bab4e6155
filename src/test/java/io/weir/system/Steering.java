// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

/** Directs the clients' packets to the nodes. */
interface Steering {

    /** A node that gets clients' packets. */
    Node active();

    /** Whether all nodes get traffic, so that a joining node takes over connections. */
    boolean usesAllNodes();

    /** Adds a node that has become ready. Returns once the node is a VRRP backup or has BGP routes. */
    void join(Node node);

    /** Called when a node is in standby or has lost its cables. Returns when the other nodes get its packets. */
    void leave(Node node);
}
