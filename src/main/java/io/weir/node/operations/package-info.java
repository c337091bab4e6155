/**
 * The Java API over a running node: turns calls into commands of the engine, and reads its snapshots, the checks, the flow table and
 * the data path's counters. Programs see only the interfaces in {@code api}.
 */
package io.weir.node.operations;
