package io.weir.cluster.link;

import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * A connection that this node has opened to a peer. A background thread reads the peer's keepalive replies. Only one
 * thread may write to the connection.
 */
final class DialedConnection implements AutoCloseable {

    private final SocketChannel channel;
    private final Session session;
    private final LinkRefusals refusals;
    private final Thread replyReader;

    private boolean hasWrittenData;
    private volatile boolean awaitsKeepalive;
    private volatile long keepaliveSentAt = System.nanoTime();

    DialedConnection(SocketChannel channel, Session session, LinkRefusals refusals) {
        this.channel = channel;
        this.session = session;
        this.refusals = refusals;
        this.replyReader = Thread.ofVirtual().name("weir-link-answers").start(this::readReplies);
    }

    Session session() {
        return session;
    }

    void write(byte[] content) throws IOException {
        session.writer().write(EncryptedFrame.data(content));
        hasWrittenData = true;
    }

    void flushWithKeepalive(long keepaliveIntervalMillis) throws IOException {
        long now = System.nanoTime();
        if (hasWrittenData
                && !awaitsKeepalive
                && now - keepaliveSentAt >= TimeUnit.MILLISECONDS.toNanos(keepaliveIntervalMillis)) {
            session.writer().write(EncryptedFrame.ASK);
            keepaliveSentAt = now;
            awaitsKeepalive = true;
            hasWrittenData = false;
        }
        session.writer().flush();
        if (!replyReader.isAlive()) {
            throw new IOException("the peer has closed the connection");
        }
    }

    boolean isUnresponsive(long timeoutMillis) {
        return awaitsKeepalive && System.nanoTime() - keepaliveSentAt > TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    }

    /** Shuts down the output and waits until the peer has read everything. */
    void finish(long timeoutMillis) throws IOException, InterruptedException {
        session.writer().flush();
        channel.shutdownOutput();
        if (!replyReader.join(Duration.ofMillis(timeoutMillis))) {
            throw new IOException("the peer did not read all data");
        }
    }

    private void readReplies() {
        try {
            Optional<EncryptedFrame> frame;
            while ((frame = session.reader().next(0)).isPresent()) {
                LinkRefusal.MALFORMED.throwIf(frame.get().type() != EncryptedFrame.Type.ANSWER);
                awaitsKeepalive = false;
            }
        } catch (RefusedLinkException refused) {
            refusals.add(refused.refusal(), session.peer().describe());
            close();
        } catch (IOException e) {
            close();
        }
    }

    @Override
    public void close() {
        Dialer.closeQuietly(channel);
    }
}
