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
    private final Map<NodeId, Route> routes = new HashMap<>();
    private volatile Optional<Replication> replication = Optional.empty();
    private volatile Optional<PersistenceExchange> persistence = Optional.empty();

    /** The link to one peer process. {@code isUp} is the link state last reported to {@link Replication}. */
    private final class Route implements OutgoingLink.Listener {
        private final NodeId node;
        private final PeerAddress address;
        private Optional<OutgoingLink> link = Optional.empty();
        private boolean up;

        Route(NodeId node, PeerAddress address) {
            this.node = node;
            this.address = address;
        }

        void dial() {
            link = Optional.of(links.keep(DialTarget.node(node, address), LinkKind.FLOWS, this));
        }

        @Override
        public void up(Identity peer) {
            synchronized (FlowLinks.this) {
                boolean isCurrent = equals(routes.get(node));
                if (isCurrent && peer.node().equals(node)) {
                    up = true;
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
                if (up) {
                    up = false;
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
        routes.values().forEach(Route::dial);
    }

    void share(PersistenceExchange exchange) {
        persistence = Optional.of(exchange);
    }

    synchronized void joined(NodeId node, PeerAddress address) {
        end(node);
        Route route = new Route(node, address);
        routes.put(node, route);
        if (replication.isPresent()) {
            route.dial();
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

    synchronized void left(NodeId node) {
        end(node);
        replication.ifPresent(listener -> listener.left(node));
    }

    synchronized void dead(NodeId node, Set<NodeId> survivors) {
        end(node);
        replication.ifPresent(listener -> listener.dead(node, survivors));
    }

    private void end(NodeId node) {
        Optional.ofNullable(routes.remove(node)).ifPresent(route -> {
            route.down();
            route.link.ifPresent(links::release);
        });
    }

    void frame(NodeId peer, byte[] frame) {
        if (PersistenceFrames.isPersistenceFrame(frame)) {
            persistence.ifPresent(exchange -> exchange.receive(frame));
        } else {
            replication.ifPresent(listener -> listener.frame(peer, frame));
        }
    }

    /** Adapts a connection to the {@link PeerLink} interface. Frames are refused while the connection is down. */
    private record Link(NodeId peer, Route route, FlowKind holds, boolean readsCloseFlags) implements PeerLink {
        @Override
        public boolean offer(byte[] frame) {
            return route.up && route.link.map(link -> link.offer(frame)).orElse(false);
        }
    }

    @Override
    public synchronized void close() {
        Set.copyOf(routes.keySet()).forEach(this::end);
    }
}
