/**
 * Connects a node to its cluster: membership, shared target state, flow replication and configuration revisions.
 * Reports when the node has received its peers' state. The protocols are in {@code cluster} and {@code flow}.
 */
package io.weir.node.peers;
