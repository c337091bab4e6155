package io.weir.cluster.link;

import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.nio.channels.ServerSocketChannel;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** All encrypted connections of a node, incoming and outgoing, on one port. */
public final class Links implements AutoCloseable {

    private static final long MAINTENANCE_MILLIS = 500;
    private static final long IDLE_MILLIS = TimeUnit.MINUTES.toMillis(2);
    static final int BACKLOG = 256;

    private final AtomicReference<LinkSecurity> security;
    private final LinkRefusals refusals = new LinkRefusals();
    private final PendingHandshakes pending = new PendingHandshakes();
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(
            1, Thread.ofPlatform().daemon().name("weir-links").factory(), new ThreadPoolExecutor.DiscardPolicy());
    private final ServerSocketChannel server;
    private final Acceptor acceptor;
    private final Dialer dialer;
    private final Map<LinkKey, OutgoingLink> onDemand = new ConcurrentHashMap<>();
    private final List<OutgoingLink> persistent = new CopyOnWriteArrayList<>();
    private volatile boolean closed;

    private record LinkKey(DialTarget destination, LinkKind kind) {}

    /**
     * Opens the listening port. Connections are accepted only after {@link #start} is called.
     *
     * @param bind the address to listen on and to connect from; may be the wildcard address of its family
     * @param self called for each connection to get this node's identity, which includes its current uptime
     */
    public Links(IpAddress bind, int port, LinkSecurity security, Supplier<Identity> self, LinkHandler handler)
            throws IOException {
        this.security = new AtomicReference<>(security);
        this.server = listen(bind, port);
        LinkContext context =
                new LinkContext(self, this.security::get, handler, refusals, pending, timer, new SecureRandom());
        this.acceptor = new Acceptor(server, context);
        this.dialer = new Dialer(bind, context);
        timer.setRemoveOnCancelPolicy(true);
        timer.scheduleWithFixedDelay(this::maintain, MAINTENANCE_MILLIS, MAINTENANCE_MILLIS, TimeUnit.MILLISECONDS);
    }

    public Invitations invitations() {
        return acceptor.invitations;
    }

    public LinkSecurity security() {
        return Objects.requireNonNull(security.get());
    }

    public void start() {
        acceptor.open();
    }

    /** Uses an IPv4-only socket for an IPv4 address, because Java's default socket could accept IPv6 clients too. */
    private static ServerSocketChannel listen(IpAddress bind, int port) throws IOException {
        ServerSocketChannel server = ServerSocketChannel.open(
                bind.family() == IpAddress.Family.V4 ? StandardProtocolFamily.INET : StandardProtocolFamily.INET6);
        try {
            server.setOption(StandardSocketOptions.SO_REUSEADDR, true);
            server.bind(new InetSocketAddress(bind.toInetAddress(), port), BACKLOG);
            return server;
        } catch (IOException e) {
            server.close();
            throw e;
        }
    }

    public int port() throws IOException {
        return ((InetSocketAddress) server.getLocalAddress()).getPort();
    }

    public boolean send(DialTarget destination, LinkKind kind, byte[] frame) {
        LinkKey key = new LinkKey(destination, kind);
        return !closed && onDemand.computeIfAbsent(key, this::connectOnDemand).offer(frame);
    }

    private OutgoingLink connectOnDemand(LinkKey key) {
        return new OutgoingLink(key.destination, key.kind, false, dialer, new OutgoingLink.Listener() {});
    }

    /** Opens a link that reconnects until {@link #release} is called. */
    public OutgoingLink openPersistent(DialTarget destination, LinkKind kind, OutgoingLink.Listener listener) {
        OutgoingLink link = new OutgoingLink(destination, kind, true, dialer, listener);
        persistent.add(link);
        return link;
    }

    public void release(OutgoingLink link) {
        persistent.remove(link);
        link.close();
    }

    /**
     * Changes the keys and security requirements. Incoming connections that are no longer allowed are closed. Outgoing
     * connections are reopened and keep their queued frames, unless the peer does not meet the new requirements.
     */
    public void setSecurity(LinkSecurity next) {
        LinkSecurity old = security.getAndSet(next);
        if (!next.isSameAs(old)) {
            outgoingLinks().forEach(OutgoingLink::reconnect);
            acceptor.closeIf(session -> !next.allows(session));
        }
    }

    public Set<NodeId> withoutForwardSecrecy() {
        return Stream.concat(acceptor.sessions(), outgoingLinks().flatMap(link -> link.session().stream()))
                .filter(Session::lacksForwardSecrecy)
                .map(session -> session.peer().node())
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Disconnects from a dead node. Links created by {@link #openPersistent} are kept. */
    public void forget(UUID bootId, PeerAddress address) {
        acceptor.closeIf(session -> session.peer().bootId().equals(bootId));
        closeOnDemand((key, _) -> key.destination().address().equals(address));
    }

    /** Returns why the last connection attempt failed; empty if it succeeded or there was no recent attempt. */
    public Optional<String> failure(PeerAddress address) {
        return controlLink(address).flatMap(OutgoingLink::failure);
    }

    /** True if the peer is known to be unreachable or has rejected us. False if it is merely slow. */
    public boolean isUnavailable(PeerAddress address) {
        return controlLink(address).filter(OutgoingLink::isUnavailable).isPresent();
    }

    private Optional<OutgoingLink> controlLink(PeerAddress address) {
        return Optional.ofNullable(onDemand.get(new LinkKey(DialTarget.at(address), LinkKind.CONTROL)));
    }

    public long refusalCount(LinkRefusal refusal) {
        return refusals.count(refusal);
    }

    int pendingCount() {
        return pending.size();
    }

    private Stream<OutgoingLink> outgoingLinks() {
        return Stream.concat(onDemand.values().stream(), persistent.stream());
    }

    private void maintain() {
        outgoingLinks().forEach(OutgoingLink::closeIfUnresponsive);
        closeOnDemand((_, link) -> link.isIdle(IDLE_MILLIS));
    }

    private void closeOnDemand(BiPredicate<LinkKey, OutgoingLink> isUnused) {
        onDemand.forEach((key, link) -> {
            if (isUnused.test(key, link) && onDemand.remove(key, link)) {
                link.close();
            }
        });
    }

    @Override
    public void close() {
        closed = true;
        acceptor.close();
        outgoingLinks().forEach(OutgoingLink::close);
        timer.shutdownNow();
        pending.close();
    }
}
