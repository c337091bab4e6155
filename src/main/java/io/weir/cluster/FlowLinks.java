package io.weir.cluster;

import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.Identity;
import io.weir.cluster.link.Identity.Capability;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.OutgoingLink;
import io.weir.cluster.link.PeerAddress;
import io.weir.flow.FlowKind;
import io.weir.flow.PeerLink;
import io.weir.flow.Replication;
import io.weir.flow.persistence.PersistenceExchange;
import io.weir.flow.persistence.PersistenceFrames;
import io.weir.model.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Keeps a flow replication link open to each peer, and reports link events and frames to {@link Replication}. */
final class FlowLinks implements AutoCloseable {

    private final Links links;
    private final Map<NodeId, PeerState> peers = new HashMap<>();
    private volatile Optional<Replication> replication = Optional.empty();
    private volatile Optional<PersistenceExchange> persistence = Optional.empty();

    /** The link to one peer process. {@code isUp} is the link state last reported to {@link Replication}. */
    private final class PeerState implements OutgoingLink.Listener {
        private final NodeId node;
        private final PeerAddress address;
        private Optional<OutgoingLink> link = Optional.empty();
        private boolean isUp;

        PeerState(NodeId node, PeerAddress address) {
            this.node = node;
            this.address = address;
        }

        void dial() {
            link = Optional.of(links.openPersistent(DialTarget.node(node, address), LinkKind.FLOWS, this));
        }

        @Override
        public void up(Identity peer) {
            synchronized (FlowLinks.this) {
                boolean isCurrent = equals(peers.get(node));
                if (isCurrent && peer.node().equals(node)) {
                    isUp = true;
                    Link adapter = new Link(node, this, newestKindOf(peer), peer.has(Capability.CLOSE_FLAGS));
                    replication.ifPresent(listener -> listener.up(adapter));
                    if (peer.has(Capability.PERSISTENCE)) {
                        persistence.ifPresent(exchange -> exchange.up(node, adapter::offer));
                    }
                }
            }
        }

        @Override
        public void down() {
            synchronized (FlowLinks.this) {
                if (isUp) {
                    isUp = false;
                    replication.ifPresent(listener -> listener.down(node));
                    persistence.ifPresent(exchange -> exchange.down(node));
                }
            }
        }
    }

    FlowLinks(Links links) {
        this.links = links;
    }

    synchronized void replicate(Replication listener) {
        replication = Optional.of(listener);
        peers.values().forEach(PeerState::dial);
    }

    void share(PersistenceExchange exchange) {
        persistence = Optional.of(exchange);
    }

    synchronized void onJoin(NodeId node, PeerAddress address) {
        disconnect(node);
        PeerState state = new PeerState(node, address);
        peers.put(node, state);
        if (replication.isPresent()) {
            state.dial();
        }
    }

    private static FlowKind newestKindOf(Identity peer) {
        if (peer.has(Capability.DIRECT_RETURN)) {
            return peer.has(Capability.CROSS_FAMILY) ? FlowKind.CROSS_FAMILY : FlowKind.DIRECT;
        }
        if (peer.has(Capability.SOURCE_NAT)) {
            return FlowKind.TRANSLATED;
        }
        return peer.has(Capability.SPLICING) ? FlowKind.SPLICED : FlowKind.PLAIN;
    }

    synchronized void onLeave(NodeId node) {
        disconnect(node);
        replication.ifPresent(listener -> listener.left(node));
    }

    synchronized void onDead(NodeId node, Set<NodeId> survivors) {
        disconnect(node);
        replication.ifPresent(listener -> listener.dead(node, survivors));
    }

    private void disconnect(NodeId node) {
        Optional.ofNullable(peers.remove(node)).ifPresent(state -> {
            state.down();
            state.link.ifPresent(links::release);
        });
    }

    void receive(NodeId peer, byte[] frame) {
        if (PersistenceFrames.isPersistenceFrame(frame)) {
            persistence.ifPresent(exchange -> exchange.receive(frame));
        } else {
            replication.ifPresent(listener -> listener.frame(peer, frame));
        }
    }

    /** Adapts a connection to the {@link PeerLink} interface. Frames are refused while the connection is down. */
    private record Link(NodeId peer, PeerState state, FlowKind newestKind, boolean readsCloseFlags)
            implements PeerLink {
        @Override
        public boolean offer(byte[] frame) {
            return state.isUp && state.link.map(link -> link.offer(frame)).orElse(false);
        }
    }

    @Override
    public synchronized void close() {
        Set.copyOf(peers.keySet()).forEach(this::disconnect);
    }
}
