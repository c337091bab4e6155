/**
 * Helps to find out why a client cannot connect, by predicting how a connection would be handled and by tracing
 * packets. The data path makes the predictions, and this package only explains them. It depends on the model, the
 * engine's snapshots and the statistics.
 */
package io.weir.stats.diagnosis;
