/**
 * Stores a node's runtime state in files for its next process: drains, forced health, detached interfaces, circuit
 * breakers, health and recovery. Reads this state from the engine and the cluster, and restores it at startup.
 */
package io.weir.node.state;
