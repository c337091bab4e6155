package io.weir.cluster.link;

import io.weir.model.Interrupts;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts connections from peers. Each connection must complete its handshake within three seconds. */
final class Acceptor implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Acceptor.class);
    private static final long HANDSHAKE_TIMEOUT_MILLIS = 3000;
    private static final long ACCEPT_RETRY_MILLIS = 100;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

    private final ServerSocketChannel server;
    private final LinkContext context;
    private final RecentNonces nonces = new RecentNonces();
    final Invitations invitations = new Invitations();
    private final Map<LinkKey, AcceptedConnection> connections = new ConcurrentHashMap<>();
    private volatile Optional<Thread> acceptThread = Optional.empty();

    /** Each peer process may have only one incoming connection of each {@link LinkKind}. */
    private record LinkKey(UUID bootId, LinkKind kind) {}

    Acceptor(ServerSocketChannel server, LinkContext context) {
        this.server = server;
        this.context = context;
    }

    void open() {
        acceptThread = Optional.of(Thread.ofVirtual().name("weir-acceptor").start(this::run));
    }

    private void run() {
        acceptBacklog().forEach(channel -> register(channel, true));
        while (server.isOpen()) {
            try {
                register(server.accept(), false);
            } catch (ClosedChannelException closed) {
                return;
            } catch (IOException noDescriptors) {
                LOG.warn("cluster: cannot accept a connection: {}", noDescriptors.getMessage());
                Interrupts.await(() -> Thread.sleep(ACCEPT_RETRY_MILLIS));
            }
        }
    }

    /** Accepts the connections that arrived while this node was starting. Some may already be closed. */
    private List<SocketChannel> acceptBacklog() {
        List<SocketChannel> queued = new ArrayList<>();
        try {
            server.configureBlocking(false);
            try {
                SocketChannel next;
                while (queued.size() < Links.BACKLOG && (next = server.accept()) != null) {
                    queued.add(next);
                }
            } finally {
                server.configureBlocking(true);
            }
        } catch (IOException e) {
            LOG.debug("cluster: cannot accept the connections in the backlog: {}", e.getMessage());
        }
        return queued;
    }

    /** Registers a connection before starting its thread, so that pending handshakes stay in arrival order. */
    private void register(SocketChannel channel, boolean fromBacklog) {
        InetAddress from = channel.socket().getInetAddress();
        PendingHandshakes.Client client = context.pending().add(from, () -> Dialer.closeQuietly(channel));
        Thread.ofVirtual().name("weir-caller").start(() -> handle(channel, client, fromBacklog));
    }

    private void handle(SocketChannel channel, PendingHandshakes.Client client, boolean fromBacklog) {
        try {
            handshake(channel, client, fromBacklog).ifPresent(session -> serve(channel, session));
        } finally {
            Dialer.closeQuietly(channel);
        }
    }

    private Optional<Session> handshake(SocketChannel channel, PendingHandshakes.Client client, boolean fromBacklog) {
        String from = client.address.getHostAddress();
        ScheduledFuture<?> deadline = context.timer()
                .schedule(() -> client.reject(LinkRefusal.TIMED_OUT), HANDSHAKE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        try {
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            channel.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
            Session session = context.handshake(invitations.keys())
                    .accept(
                            nonces,
                            () -> context.pending().markVerified(client),
                            new BufferedInputStream(channel.socket().getInputStream(), Dialer.BUFFER_BYTES),
                            new BufferedOutputStream(channel.socket().getOutputStream(), Dialer.BUFFER_BYTES));
            if (!context.security().get().hasKeyOf(session)) {
                if (invitations.redeem(session)) {
                    LOG.info("cluster: {} has fetched the keys with an invitation", from);
                }
                return Optional.empty();
            }
            return Optional.of(context.admit(session, client.address));
        } catch (DeclinedLinkException declined) {
            LOG.debug("cluster: no connection with {}: {}", from, declined.getMessage());
        } catch (IOException e) {
            LinkRefusal cause = e instanceof RefusedLinkException refused ? refused.refusal() : LinkRefusal.TRUNCATED;
            LinkRefusal refusal = client.rejection().orElse(cause);
            if (fromBacklog && refusal == LinkRefusal.TRUNCATED) {
                LOG.debug("cluster: {} connected before this node was ready, and disconnected", from);
            } else {
                context.refusals().add(refusal, from);
            }
        } finally {
            deadline.cancel(false);
            context.pending().remove(client);
        }
        return Optional.empty();
    }

    private void serve(SocketChannel channel, Session session) {
        LinkKey key = new LinkKey(session.peer().bootId(), session.kind());
        AcceptedConnection incoming = new AcceptedConnection(channel, session, context);
        Optional.ofNullable(connections.put(key, incoming)).ifPresent(AcceptedConnection::closeAndWait);
        // The cluster key may have been removed during the handshake, so check it again.
        if (!context.security().get().allows(session)) {
            incoming.close();
        }
        try {
            if (session.kind().usesPlatformThreads()) {
                // Wait for the reader, because handle() closes the channel when this method returns.
                Interrupts.await(
                        Thread.ofPlatform().daemon().name("weir-link-reader").start(incoming::serve)::join);
            } else {
                incoming.serve();
            }
        } finally {
            connections.remove(key, incoming);
        }
    }

    void closeIf(Predicate<Session> isUnwanted) {
        connections.values().stream()
                .filter(incoming -> isUnwanted.test(incoming.session()))
                .forEach(AcceptedConnection::close);
    }

    Stream<Session> sessions() {
        return connections.values().stream().map(AcceptedConnection::session);
    }

    /** Closes the listener and its sessions, and waits for the port to be released. */
    @Override
    public void close() {
        Dialer.closeQuietly(server);
        connections.values().forEach(AcceptedConnection::close);
        acceptThread.ifPresent(thread -> Interrupts.await(() -> thread.join(CLOSE_TIMEOUT)));
    }
}
