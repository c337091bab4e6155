/**
 * Flow replication. Each node sends its flows to every peer, and the peers store them as shadows, so that any of them
 * can take over a flow at its next packet. Uses only the model. Reaches the kernel through {@link
 * io.weir.flow.OwnFlows} and {@link io.weir.flow.Shadows}, and peers through {@link io.weir.flow.PeerLink}.
 */
package io.weir.flow;
