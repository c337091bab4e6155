/**
 * Reads the flow table and its events, and changes flows by commands to the data path. Implements the interfaces
 * through which {@code io.weir.flow} reads this node's flows and stores the flows replicated from peers.
 */
package io.weir.dataplane.flows;
