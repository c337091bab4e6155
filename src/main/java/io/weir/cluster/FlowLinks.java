package io.weir.cluster;

import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.Identity;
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
    private Optional<Replication> replication = Optional.empty();
    private volatile Optional<PersistenceExchange> persistence = Optional.empty();

    /** The link to one peer process. {@code up} is the link state that was last reported to {@link Replication}. */
    private static final class Route {
        private final PeerAddress address;
        private Optional<OutgoingLink> link = Optional.empty();
        private boolean up;
        private boolean closed;

        Route(PeerAddress address) {
            this.address = address;
        }
    }

    FlowLinks(Links links) {
        this.links = links;
    }

    /** Starts flow replication with all current and future cluster members. */
    synchronized void replicate(Replication listener) {
        replication = Optional.of(listener);
        routes.forEach(this::dial);
    }

    void share(PersistenceExchange exchange) {
        persistence = Optional.of(exchange);
    }

    /** Opens a link to a node that joined or restarted. */
    synchronized void to(NodeId node, PeerAddress address) {
        end(node);
        Route route = new Route(address);
        routes.put(node, route);
        if (replication.isPresent()) {
            dial(node, route);
        }
    }

    private void dial(NodeId node, Route route) {
        route.link = Optional.of(
                links.keep(DialTarget.node(node, route.address), LinkKind.FLOWS, new OutgoingLink.Listener() {
                    @Override
                    public void up(Identity peer) {
                        isUp(node, route, peer);
                    }

                    @Override
                    public void down() {
                        isDown(node, route);
                    }
                }));
    }

    private synchronized void isUp(NodeId node, Route route, Identity peer) {
        if (!route.closed && peer.node().equals(node)) {
            route.up = true;
            Link link = new Link(node, route, holds(peer), peer.readsCloseFlags());
            replication.ifPresent(listener -> listener.up(link));
            persistence.filter(_ -> peer.holdsPersistence()).ifPresent(exchange -> exchange.up(node, link::offer));
        }
    }

    private static FlowKind holds(Identity peer) {
        if (peer.holdsDirect()) {
            return peer.holdsCrossFamily() ? FlowKind.CROSS_FAMILY : FlowKind.DIRECT;
        }
        return peer.holdsSources() ? FlowKind.TRANSLATED : peer.holdsSplices() ? FlowKind.SPLICED : FlowKind.PLAIN;
    }

    private synchronized void isDown(NodeId node, Route route) {
        if (route.up) {
            route.up = false;
            replication.ifPresent(listener -> listener.down(node));
            persistence.ifPresent(exchange -> exchange.down(node));
        }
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
            route.closed = true;
            isDown(node, route);
            route.link.ifPresent(links::release);
        });
    }

    void frame(NodeId peer, byte[] frame) {
        if (PersistenceFrames.isPersistenceFrame(frame)) {
            persistence.ifPresent(exchange -> exchange.receive(frame));
            return;
        }
        Optional<Replication> listener;
        synchronized (this) {
            listener = replication;
        }
        listener.ifPresent(there -> there.frame(peer, frame));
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
