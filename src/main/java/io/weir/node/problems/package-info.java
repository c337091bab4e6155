/**
 * Finds the problems of a running node, and keeps the list that the status, readiness, log and metrics show. Reads the
 * engine's snapshots, the counters and the host, and changes none of them.
 */
package io.weir.node.problems;
