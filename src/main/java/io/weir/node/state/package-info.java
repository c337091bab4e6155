/**
 * What a node knows beyond its configuration, kept in files for its next process: drains, forced health, detached interfaces,
 * circuits, health and recovery. Reads the engine's state and the cluster's facts, and gives both back at a start.
 */
package io.weir.node.state;
