/**
 * The engine's public output: snapshots of the node, the runtime state of targets, change notices, and refusals. These
 * types are part of the Java API, except for the utilities {@code Scheduler}, {@code CachedRead} and {@code NoticeLog}.
 * The engine itself is in the internal subpackages:
 * <ul>
 * <li>{@code loop}: the single thread that owns the state, its mailbox, and the writes to the data path
 * <li>{@code facts}: commands and observations, and how they change the state
 * <li>{@code plan}: computes the desired contents of the BPF maps from the state
 * <li>{@code image}: the contents of the BPF maps as immutable values, and the writes that change them
 * </ul>
 */
package io.weir.engine;
