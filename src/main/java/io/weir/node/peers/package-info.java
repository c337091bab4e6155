/**
 * Connects a node to its cluster: combines membership, shared facts, flow replication and revisions, and reports when
 * the node has received the state of its peers. The protocols are in {@code cluster} and {@code flow}.
 */
package io.weir.node.peers;
