/**
 * Helps to find out why a client cannot connect. This package asks the data path how it would handle a connection, and
 * explains the answer to the operator. It also traces packets. It depends on the model, the engine's snapshots and the
 * statistics.
 */
package io.weir.stats.diagnosis;
