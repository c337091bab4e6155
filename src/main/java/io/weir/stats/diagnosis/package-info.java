/**
 * Answers "why can this client not connect?": what the data path would do with a connection, and what it does with its packets. The data
 * path decides; this package only puts its answers into words. It knows the model, the engine's snapshots and the statistics.
 */
package io.weir.stats.diagnosis;
