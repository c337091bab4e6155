/**
 * The facts that the nodes of a cluster share: the health, circuits and drains of targets. The classes are state
 * machines without threads or sockets. Their input is time, frames and membership, and their output is frames and
 * events. Uses the model, the policies, the engine's events, and the frame parsing and absence timeout of {@code
 * io.weir.flow}.
 */
@org.jspecify.annotations.NullMarked
package io.weir.cluster.facts;
