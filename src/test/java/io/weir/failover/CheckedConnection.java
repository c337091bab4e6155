package io.weir.failover;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** One connection of the {@link CheckingClient}. Only the client's thread may use this object. */
final class CheckedConnection {

    /** The interval between two requests of a busy connection. */
    private static final long REQUEST_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(DrillProtocol.INTERVAL_MILLIS);

    /** A connection is stalled if it waits longer than this for data. This allows for several TCP retransmissions. */
    private static final long STALL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(4);

    /** The traffic pattern of a test connection. */
    enum Kind {
        /** The connection sends requests at regular intervals. */
        BUSY,
        /** The connection sends one request, and then stays idle until it is checked at the end of a measurement. */
        IDLE,
        /** The connection only receives data, which the server sends at a fixed interval. */
        PUSH,
        /** A short-lived connection that sends one request. The client opens such connections continuously. */
        YOUNG
    }

    /** The resources that all connections share. */
    record Context(Selector selector, DrillTimerWheel wheel, ByteBuffer buffer) {}

    private final Context context;
    private final Kind kind;
    private final long startedAt;
    private final SocketChannel channel;
    private final long streamId;
    private final PayloadPattern toServer;
    private final PayloadPattern toClient;
    private long bytesSent;
    private long bytesReceived;
    private long establishedAt;
    private long requestSentAt;
    private long lastReceivedAt;
    private long longestStallNanos;
    private Optional<String> failure = Optional.empty();
    private boolean closed;

    private CheckedConnection(Context context, Kind kind, long streamId, SocketChannel channel, long now) {
        this.context = context;
        this.kind = kind;
        this.streamId = streamId;
        this.toServer = PayloadPattern.toServer(streamId);
        this.toClient = PayloadPattern.toClient(streamId);
        this.channel = channel;
        this.startedAt = now;
    }

    static CheckedConnection open(
            Context context, Kind kind, long streamId, InetSocketAddress from, InetSocketAddress vip, long now) {
        try {
            SocketChannel channel = SocketChannel.open();
            channel.configureBlocking(false);
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
            CheckedConnection connection = new CheckedConnection(context, kind, streamId, channel, now);
            try {
                channel.bind(from);
                channel.register(context.selector(), SelectionKey.OP_CONNECT, connection);
                channel.connect(vip);
            } catch (IOException e) {
                connection.fail(e.getMessage());
            }
            return connection;
        } catch (IOException failed) {
            throw new IllegalStateException("cannot open a socket: " + failed.getMessage(), failed);
        }
    }

    void handleKey(SelectionKey key, long now) {
        try {
            if (key.isConnectable()) {
                if (channel.finishConnect()) {
                    key.interestOps(SelectionKey.OP_READ);
                    establishedAt = now;
                    lastReceivedAt = now;
                    send(DrillProtocol.hello(kind == Kind.PUSH, streamId));
                    if (kind != Kind.PUSH) {
                        sendRequest(now);
                    }
                }
            } else {
                read(now);
            }
        } catch (IOException e) {
            fail(e.getMessage());
        }
    }

    /** Sends a request, unless another is pending or the connection has ended. */
    void sendRequest(long now) {
        if (closed || requestSentAt != 0) {
            return;
        }
        try {
            requestSentAt = now;
            send(toServer.slice(bytesSent, DrillProtocol.REQUEST_BYTES));
            bytesSent += DrillProtocol.REQUEST_BYTES;
        } catch (IOException e) {
            fail(e.getMessage());
        }
    }

    private void send(ByteBuffer bytes) throws IOException {
        channel.write(bytes);
        if (bytes.hasRemaining()) {
            throw new IOException("the send buffer is full, although no request is pending");
        }
    }

    private void read(long now) throws IOException {
        ByteBuffer buffer = context.buffer().clear();
        int count = channel.read(buffer);
        if (count < 0) {
            fail("closed by the server");
        } else if (count > 0) {
            if (!toClient.matches(bytesReceived, buffer.flip())) {
                fail("wrong bytes at or after offset " + bytesReceived);
                return;
            }
            bytesReceived += count;
            onData(now);
        }
    }

    private void onData(long now) {
        if (kind == Kind.PUSH) {
            longestStallNanos = Math.max(longestStallNanos, now - lastReceivedAt - REQUEST_INTERVAL_NANOS);
        } else if (requestSentAt != 0 && bytesReceived % DrillProtocol.RESPONSE_BYTES == 0) {
            longestStallNanos = Math.max(longestStallNanos, now - requestSentAt);
            requestSentAt = 0;
            if (kind == Kind.BUSY) {
                context.wheel().schedule(now + REQUEST_INTERVAL_NANOS, this::sendRequest);
            }
        }
        lastReceivedAt = now;
    }

    private void fail(String cause) {
        if (!closed) {
            failure = Optional.of(cause);
            close();
        }
    }

    void close() {
        closed = true;
        try {
            channel.close();
        } catch (IOException e) {
            // Ignore the error: the channel counts as closed even if close() fails.
        }
    }

    boolean isClosed() {
        return closed;
    }

    /** Starts to measure stalls. */
    void resetLongestStall() {
        longestStallNanos = 0;
    }

    /** Whether this connection is open but has stopped receiving data. */
    boolean isStalled(long since, long now) {
        if (closed) {
            return false;
        }
        return kind == Kind.PUSH
                ? now - lastReceivedAt > STALL_TIMEOUT_NANOS
                : lastReceivedAt <= since || requestSentAt != 0 && now - requestSentAt > STALL_TIMEOUT_NANOS;
    }

    boolean isEstablished() {
        return establishedAt != 0 && !closed;
    }

    /** Whether the connection has received its first answer or has ended. */
    boolean isSettled() {
        return isEstablished()
                        && bytesReceived > 0
                        && (requestSentAt == 0 || bytesReceived >= DrillProtocol.RESPONSE_BYTES)
                || isClosed();
    }

    Kind kind() {
        return kind;
    }

    long startedAt() {
        return startedAt;
    }

    /** When the connection was established; 0 if it is not established. */
    long establishedAt() {
        return establishedAt;
    }

    long longestStallNanos() {
        return longestStallNanos;
    }

    /** Why the connection broke; empty if it did not. */
    Optional<String> failure() {
        return failure;
    }
}
