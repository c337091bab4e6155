/**
 * Prometheus metrics: their names, labels and text formats, and the server that publishes them. Reading the engine's
 * snapshots and the data path's counters never blocks. This package may depend on the model, the policies, the engine,
 * the statistics, and the cluster status of the Java API.
 */
package io.weir.admin.metrics;
