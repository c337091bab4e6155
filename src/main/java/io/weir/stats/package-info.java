/**
 * Connection statistics: the stream of flow events, the access log, target latencies, and the list of connections with
 * their totals. Reaches the kernel only through interfaces such as {@link io.weir.stats.EventSource}, {@link
 * io.weir.stats.TrackedFlows} and {@link io.weir.stats.DataPathCounts}.
 */
package io.weir.stats;
