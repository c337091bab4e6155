/**
 * Shares the targets' health, circuit breaker and drain states ("facts") between the nodes of a cluster. The classes
 * are state machines without threads or sockets. Their inputs are frames, membership changes and the current time.
 * Their outputs are frames and events. They depend on the model, the policies, the engine's events and {@code
 * io.weir.flow} (for frame parsing and the timeout for absent nodes).
 */
@org.jspecify.annotations.NullMarked
package io.weir.cluster.facts;
