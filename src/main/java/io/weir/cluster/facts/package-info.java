/**
 * Shares the health, circuit and drain state of targets between the nodes of a cluster. Each such value is called a
 * fact. The classes are state machines without threads or sockets. They receive the time, frames and membership
 * changes, and emit frames and events. The package depends on the model, the policies and the engine's events. It also
 * uses {@code io.weir.flow} to parse frames and to get the timeout for absent nodes.
 */
@org.jspecify.annotations.NullMarked
package io.weir.cluster.facts;
