/**
 * Prometheus metrics: their names, labels and text formats, and the server that publishes them. The values come from
 * the engine's snapshots and the data path's counters, which are read without blocking. This package may depend on the
 * model, the policies, the engine, the statistics, and the cluster status of the Java API.
 */
package io.weir.admin.metrics;
