/**
 * Saves a node's runtime state to files, and restores it at startup. The state comes from the engine and the cluster:
 * drains, forced health, check results, recovery times, circuit breakers and detached interfaces.
 */
package io.weir.node.state;
