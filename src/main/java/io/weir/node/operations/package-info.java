/**
 * Implements the Java API on a running node: converts calls into engine commands, and reads the snapshots, the health
 * checks, the flow table and the data path's counters. Programs see only the interfaces in {@code api}.
 */
package io.weir.node.operations;
