/**
 * Shares the targets' health, circuit breaker and drain states ("facts") across the cluster. The classes are pure state
 * machines, without threads or sockets.
 */
@org.jspecify.annotations.NullMarked
package io.weir.cluster.facts;
