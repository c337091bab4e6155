/**
 * Shares the targets' health, circuit breaker and drain states ("facts") across the cluster. The classes are pure state
 * machines, without threads or sockets. They may depend on the model, the policies, the engine's events and {@code
 * io.weir.flow}.
 */
@org.jspecify.annotations.NullMarked
package io.weir.cluster.facts;
