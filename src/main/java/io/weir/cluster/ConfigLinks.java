// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.link.Identity;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.model.NodeId;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/** The links over which nodes compare and share configurations. Older Weir versions do not support these links. */
public final class ConfigLinks {

    private final Membership membership;
    private final Map<NodeId, Boolean> supportsConfig = new ConcurrentHashMap<>();
    private volatile CompletableFuture<BiConsumer<NodeId, ConfigFrame>> receiver =
            CompletableFuture.completedFuture((_, _) -> {});

    ConfigLinks(Membership membership) {
        this.membership = membership;
    }

    void onHandshake(Identity peer) {
        supportsConfig.put(peer.node(), peer.acceptsConfigLinks());
    }

    void receive(NodeId peer, byte[] frame) {
        ConfigFrame.read(frame).ifPresent(content -> receiver.join().accept(peer, content));
    }

    /** Makes the links' reader threads wait until {@link #onFrame} is called, instead of dropping their frames. */
    public void holdFrames() {
        receiver = new CompletableFuture<>();
    }

    void dropHeldFrames() {
        receiver.complete((_, _) -> {});
    }

    public void onFrame(BiConsumer<NodeId, ConfigFrame> consumer) {
        if (!receiver.complete(consumer)) {
            receiver = CompletableFuture.completedFuture(consumer);
        }
    }

    public Set<NodeId> peers() {
        Set<NodeId> peers = membership.peers();
        peers.removeIf(peer -> !supportsConfig.getOrDefault(peer, true));
        return peers;
    }

    /** Never blocks. Returns false if the frame is dropped. */
    public boolean send(NodeId peer, ConfigFrame content) {
        byte[] frame = content.bytes();
        return supportsConfig.getOrDefault(peer, false)
                && frame.length <= LinkKind.CONFIG.maxFrameBytes()
                && membership.send(peer, LinkKind.CONFIG, frame);
    }
}
