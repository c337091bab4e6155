/**
 * Joins a node to its cluster: combines membership, shared facts and replicated flows, and reports when the node has
 * the state of its peers. The protocols are in {@code cluster} and {@code flow}.
 */
package io.weir.node.peers;
