/**
 * Shares the health, circuit and drain state of targets between the nodes of a cluster. Each such value is called a
 * fact. The classes are state machines without threads or sockets: they receive the time, frames and membership
 * changes, and they emit frames and events. The package depends on the model, the policies, the engine's events, and on
 * {@code io.weir.flow} for frame parsing and the timeout for absent nodes.
 */
@org.jspecify.annotations.NullMarked
package io.weir.cluster.facts;
