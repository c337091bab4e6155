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
final class Talk {

    /** The interval between two requests of a busy connection. */
    private static final long BEAT = TimeUnit.MILLISECONDS.toNanos(Wire.BEAT_MILLIS);

    /** The timeout after which an answer is overdue. It allows for several TCP retransmissions. */
    private static final long BEHIND = TimeUnit.SECONDS.toNanos(4);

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
    record Room(Selector selector, Wheel wheel, ByteBuffer buffer) {}

    private final Room room;
    private final Kind kind;
    private final long started;
    private final SocketChannel channel;
    private final long stream;
    private final Bytes toServer;
    private final Bytes toClient;
    private long sent;
    private long received;
    private long established;
    private long asked;
    private long heard;
    private long longest;
    private Optional<String> failure = Optional.empty();
    private boolean ended;

    private Talk(Room room, Kind kind, long stream, SocketChannel channel, long now) {
        this.room = room;
        this.kind = kind;
        this.stream = stream;
        this.toServer = Bytes.toServer(stream);
        this.toClient = Bytes.toClient(stream);
        this.channel = channel;
        this.started = now;
    }

    static Talk open(Room room, Kind kind, long stream, InetSocketAddress from, InetSocketAddress vip, long now) {
        try {
            SocketChannel channel = SocketChannel.open();
            channel.configureBlocking(false);
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            channel.setOption(StandardSocketOptions.SO_REUSEADDR, true);
            Talk talk = new Talk(room, kind, stream, channel, now);
            try {
                channel.bind(from);
                channel.register(room.selector(), SelectionKey.OP_CONNECT, talk);
                channel.connect(vip);
            } catch (IOException refused) {
                talk.fail(refused.getMessage());
            }
            return talk;
        } catch (IOException failed) {
            throw new IllegalStateException("cannot open a socket: " + failed.getMessage(), failed);
        }
    }

    void ready(SelectionKey key, long now) {
        try {
            if (key.isConnectable()) {
                if (channel.finishConnect()) {
                    key.interestOps(SelectionKey.OP_READ);
                    established = now;
                    heard = now;
                    send(Wire.hello(kind == Kind.PUSH, stream));
                    if (kind != Kind.PUSH) {
                        ask(now);
                    }
                }
            } else {
                read(now);
            }
        } catch (IOException gone) {
            fail(gone.getMessage());
        }
    }

    /** Sends a request, unless another is pending or the connection has ended. */
    void ask(long now) {
        if (ended || asked != 0) {
            return;
        }
        try {
            asked = now;
            send(toServer.at(sent, Wire.REQUEST));
            sent += Wire.REQUEST;
        } catch (IOException gone) {
            fail(gone.getMessage());
        }
    }

    private void send(ByteBuffer bytes) throws IOException {
        channel.write(bytes);
        if (bytes.hasRemaining()) {
            throw new IOException("the send buffer is full, although no request is pending");
        }
    }

    private void read(long now) throws IOException {
        ByteBuffer buffer = room.buffer().clear();
        int count = channel.read(buffer);
        if (count < 0) {
            fail("closed by the server");
        } else if (count > 0) {
            if (!toClient.are(received, buffer.flip())) {
                fail("wrong bytes at or after offset " + received);
                return;
            }
            received += count;
            heard(now);
        }
    }

    private void heard(long now) {
        if (kind == Kind.PUSH) {
            longest = Math.max(longest, now - heard - BEAT);
        } else if (asked != 0 && received % Wire.RESPONSE == 0) {
            longest = Math.max(longest, now - asked);
            asked = 0;
            if (kind == Kind.BUSY) {
                room.wheel().at(now + BEAT, this::ask);
            }
        }
        heard = now;
    }

    private void fail(String why) {
        if (!ended) {
            failure = Optional.of(why);
            end();
        }
    }

    void end() {
        ended = true;
        try {
            channel.close();
        } catch (IOException gone) {
            // Ignore the error: the channel counts as closed even if close() fails.
        }
    }

    boolean hasEnded() {
        return ended;
    }

    /** Starts to measure stalls. */
    void mark() {
        longest = 0;
    }

    /**
     * Whether this connection is open but stalled.
     *
     * <ul>
     * <li>A {@link Kind#PUSH} connection is stalled if it has received nothing for longer than {@link #BEHIND}.
     * <li>Any other connection is stalled if it has received nothing after the time {@code since}, or if a
     *     response takes longer than {@link #BEHIND}.
     * </ul>
     */
    boolean isBehind(long since, long now) {
        if (ended) {
            return false;
        }
        return kind == Kind.PUSH ? now - heard > BEHIND : heard <= since || asked != 0 && now - asked > BEHIND;
    }

    boolean isEstablished() {
        return established != 0 && !ended;
    }

    /** Whether the connection has received its first answer or has ended. */
    boolean isSettled() {
        return isEstablished() && received > 0 && (asked == 0 || received >= Wire.RESPONSE) || hasEnded();
    }

    Kind kind() {
        return kind;
    }

    long started() {
        return started;
    }

    /** When the connection was established; 0 if it is not established. */
    long established() {
        return established;
    }

    long longest() {
        return longest;
    }

    /** Why the connection broke; empty if it did not. */
    Optional<String> failure() {
        return failure;
    }
}
