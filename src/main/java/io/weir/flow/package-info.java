/**
 * Flow replication. Each node sends its flows to every peer. The peers store them as replicas, so that
 * any peer can take over a flow at its next packet. This package depends only on the model. It accesses the kernel
 * through {@link io.weir.flow.OwnFlows} and {@link io.weir.flow.Replicas}, and peers through {@link
 * io.weir.flow.PeerLink}.
 */
package io.weir.flow;
