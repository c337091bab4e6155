/**
 * The engine's public output: snapshots of the node, the conditions of its targets, change notices, and refusals. These
 * types are part of the Java API. The engine itself is in the internal subpackages:
 * <ul>
 * <li>{@code loop}: the single thread that owns the state, its mailbox, and the writes to the data path
 * <li>{@code facts}: commands and observations, and how they change the state
 * <li>{@code plan}: computes from the state the numbers, tables and image that the data path should have
 * <li>{@code image}: the contents of the data path as values, and the writes that turn one image into the next
 * </ul>
 */
package io.weir.engine;
