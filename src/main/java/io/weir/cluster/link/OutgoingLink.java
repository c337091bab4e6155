package io.weir.cluster.link;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends frames to one peer without blocking the caller. If the connection breaks, the link drops its queued frames and
 * reconnects.
 *
 * <p>The link pings the peer, because TCP takes minutes to notice a crash.
 */
public final class OutgoingLink implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(OutgoingLink.class);

    static final long TIMEOUT_MILLIS = 3000;

    /** How long an idle link waits for a frame. The value is arbitrary, because the wait runs in a loop. */
    private static final long IDLE_WAIT_MILLIS = TimeUnit.DAYS.toMillis(1);

    private static final long KEEPALIVE_MILLIS = 500;
    private static final long MIN_BACKOFF_MILLIS = 100;
    private static final long MAX_BACKOFF_MILLIS = 2000;

    /** Receives changes of the connection's state, always from the same thread. */
    public interface Listener {
        default void up(Identity peer) {}

        /** The connection broke. Queued frames and frames in flight may have been lost. */
        default void down() {}
    }

    private final DialTarget destination;
    private final LinkKind kind;
    private final boolean persistent;
    private final Dialer dialer;
    private final Listener listener;
    private final FrameQueue queue;
    private final Thread thread;
    private volatile boolean closed;
    private volatile boolean reconnecting;
    private volatile boolean up;
    private volatile Optional<DialedConnection> current = Optional.empty();
    private volatile long lastUsedNanos = System.nanoTime();
    private volatile Optional<String> failure = Optional.empty();
    private volatile boolean unavailable;
    private UUID peerBootId = new UUID(0, 0);

    /** @param persistent true to stay connected, false to connect on demand */
    OutgoingLink(DialTarget destination, LinkKind kind, boolean persistent, Dialer dialer, Listener listener) {
        this.destination = destination;
        this.kind = kind;
        this.persistent = persistent;
        this.dialer = dialer;
        this.listener = listener;
        this.queue = new FrameQueue(kind.queueBytes());
        Thread.Builder builder =
                kind.usesPlatformThreads() ? Thread.ofPlatform().daemon() : Thread.ofVirtual();
        this.thread =
                builder.name("weir-link-" + kind + "-" + destination.address()).start(this::run);
    }

    public boolean offer(byte[] frame) {
        if (frame.length > kind.maxFrameBytes()) {
            throw new IllegalArgumentException(
                    "a frame of " + frame.length + " bytes; the limit for " + kind + " is " + kind.maxFrameBytes());
        }
        lastUsedNanos = System.nanoTime();
        return !closed && (up || !persistent) && queue.offer(frame);
    }

    Optional<Session> session() {
        return current.map(DialedConnection::session);
    }

    /** Returns the last connection error; empty if the link is up or has never tried to connect. */
    Optional<String> failure() {
        return failure;
    }

    /**
     * Whether the last connection attempt failed: TCP did not connect, the handshake was rejected, or the connection
     * closed during the handshake. A handshake timeout does not count.
     */
    boolean isUnavailable() {
        return unavailable;
    }

    boolean isIdle(long millis) {
        return queue.isEmpty() && System.nanoTime() - lastUsedNanos > TimeUnit.MILLISECONDS.toNanos(millis);
    }

    /** Replaces the connection with one that uses the current keys, without losing frames. */
    void reconnect() {
        reconnecting = true;
        queue.wakeUp();
    }

    void closeIfUnresponsive() {
        current.filter(outgoing -> outgoing.isUnresponsive(TIMEOUT_MILLIS)).ifPresent(DialedConnection::close);
    }

    private void run() {
        long backoff = MIN_BACKOFF_MILLIS;
        try {
            while (!closed) {
                if (!persistent && !queue.await(IDLE_WAIT_MILLIS)) {
                    continue;
                }
                boolean connected = false;
                try {
                    connected = connect();
                } catch (RuntimeException bug) {
                    String peer = dialer.nameOf(destination);
                    LOG.error("cluster: reopening the {} link to {} after an internal error", kind, peer, bug);
                }
                backoff = connected ? MIN_BACKOFF_MILLIS : Math.min(2 * backoff, MAX_BACKOFF_MILLIS);
                if (!closed) {
                    Thread.sleep(persistent ? backoff : MIN_BACKOFF_MILLIS);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            down();
        }
    }

    /**
     * Connects, and sends frames until the connection breaks. Reconnects if the cluster keys change. Returns false if
     * no connection was established.
     */
    private boolean connect() throws InterruptedException {
        boolean connected = false;
        long timeoutAt = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(Dialer.HANDSHAKE_TIMEOUT_MILLIS);
        AtomicBoolean accepted = new AtomicBoolean();
        Runnable onAccepted = () -> {
            accepted.set(true);
            unavailable = false;
        };
        try {
            do {
                reconnecting = false;
                try (DialedConnection outgoing = dialer.dial(destination, kind, onAccepted)) {
                    current = Optional.of(outgoing);
                    failure = Optional.empty();
                    connected = true;
                    up(outgoing.session().peer());
                    sendLoop(outgoing);
                }
            } while (reconnecting && !closed);
        } catch (IOException e) {
            if (!closed) {
                String reason = Dialer.describe(e);
                failure = Optional.of(reason);
                // Treat the peer as unavailable if the connection closes during the handshake. That happens when a TCP
                // proxy sits in front of a dead peer. A handshake timeout does not count: the peer may just be slow.
                boolean closedEarly = !connected && System.nanoTime() - timeoutAt < 0;
                unavailable = !accepted.get() || closedEarly || Dialer.isRejection(e);
                LOG.debug("cluster: no {} link to {}: {}", kind, dialer.nameOf(destination), reason);
            }
        } finally {
            current = Optional.empty();
            down();
        }
        return connected;
    }

    private void sendLoop(DialedConnection outgoing) throws IOException, InterruptedException {
        while (!closed && !reconnecting) {
            Optional<byte[]> frame = queue.take(KEEPALIVE_MILLIS);
            if (frame.isPresent()) {
                outgoing.write(frame.get());
            }
            if (frame.isEmpty() || queue.isEmpty()) {
                outgoing.flushWithKeepalive(KEEPALIVE_MILLIS);
            }
        }
        outgoing.finish(TIMEOUT_MILLIS);
    }

    private void up(Identity peer) {
        if (up && !peer.bootId().equals(peerBootId)) {
            down();
        }
        if (!up) {
            up = true;
            peerBootId = peer.bootId();
            listener.up(peer);
        }
    }

    private void down() {
        boolean wasUp = up;
        up = false;
        queue.clear();
        if (wasUp) {
            listener.down();
        }
    }

    @Override
    public void close() {
        closed = true;
        queue.wakeUp();
        current.ifPresent(DialedConnection::close);
        thread.interrupt();
    }

    private static final class FrameQueue {

        /** The estimated overhead per frame, in bytes. Without it, empty frames would never fill the queue. */
        private static final int OVERHEAD = 32;

        private final int capacity;
        private final Deque<byte[]> frames = new ArrayDeque<>();
        private int bytes;
        private boolean woken;

        FrameQueue(int capacity) {
            this.capacity = capacity;
        }

        /** Queues a frame, or returns false if it does not fit. An empty queue accepts a frame of any size. */
        synchronized boolean offer(byte[] frame) {
            int size = frame.length + OVERHEAD;
            if (bytes > 0 && bytes + size > capacity) {
                return false;
            }
            frames.addLast(frame);
            bytes += size;
            notifyAll();
            return true;
        }

        synchronized Optional<byte[]> take(long millis) throws InterruptedException {
            if (!await(millis)) {
                return Optional.empty();
            }
            byte[] frame = frames.removeFirst();
            bytes -= frame.length + OVERHEAD;
            return Optional.of(frame);
        }

        synchronized boolean await(long millis) throws InterruptedException {
            long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
            while (frames.isEmpty() && !woken && deadline - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
            woken = false;
            return !frames.isEmpty();
        }

        synchronized void wakeUp() {
            woken = true;
            notifyAll();
        }

        synchronized void clear() {
            frames.clear();
            bytes = 0;
        }

        synchronized boolean isEmpty() {
            return frames.isEmpty();
        }
    }
}
