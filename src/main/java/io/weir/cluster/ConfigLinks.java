// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.Identity;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.Links;
import io.weir.model.NodeId;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/** The links over which nodes compare and share configurations. Earlier versions do not support these links. */
public final class ConfigLinks {

    private final Membership membership;
    private final Links links;
    private final Map<NodeId, Boolean> supportsConfig = new ConcurrentHashMap<>();
    private volatile BiConsumer<NodeId, byte[]> receiver = (_, _) -> {};

    ConfigLinks(Membership membership, Links links) {
        this.membership = membership;
        this.links = links;
    }

    void met(Identity peer) {
        supportsConfig.put(peer.node(), peer.takesConfigLinks());
    }

    void frame(NodeId peer, byte[] frame) {
        receiver.accept(peer, frame);
    }

    /** @param consumer receives the frames, and throws IllegalArgumentException for a malformed one */
    public void onFrame(BiConsumer<NodeId, byte[]> consumer) {
        receiver = consumer;
    }

    /** The live peers, except those known to run a version without configuration links. */
    public Set<NodeId> peers() {
        Set<NodeId> peers = new TreeSet<>(membership.present());
        peers.removeIf(peer -> peer.equals(membership.self()) || !supportsConfig.getOrDefault(peer, true));
        return peers;
    }

    /** Never blocks. Returns false if the frame is dropped. */
    public boolean send(NodeId peer, byte[] frame) {
        return supportsConfig.getOrDefault(peer, false)
                && frame.length <= LinkKind.CONFIG.frameBytes()
                && membership
                        .addressOf(peer)
                        .map(there -> links.send(DialTarget.node(peer, there), LinkKind.CONFIG, frame))
                        .orElse(false);
    }

    /** See {@link io.weir.cluster.link.Invitations#offer}. */
    public String invite(byte[] welcome) {
        return links.invitations().offer(welcome);
    }
}
