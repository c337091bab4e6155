/**
 * Stores a node's runtime state in files for its next process: drains, forced health, detached interfaces, circuits,
 * health and recovery. Reads the engine's state and the cluster's facts, and restores both at a start.
 */
package io.weir.node.state;
