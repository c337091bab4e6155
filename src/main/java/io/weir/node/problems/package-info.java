/**
 * Finds what is wrong on a running node, and keeps the list that the status, the readiness, the log and the metrics
 * show. It reads the engine's snapshots, the counters and the host, and changes none of them.
 */
package io.weir.node.problems;
