package io.weir.cluster.link;

import io.weir.model.Interrupts;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A connection that a peer has opened to this node. Received frames are passed to the {@link LinkHandler}. */
record AcceptedConnection(SocketChannel channel, Session session, LinkContext context, CountDownLatch ended) {

    private static final Logger LOG = LoggerFactory.getLogger(AcceptedConnection.class);
    private static final long CLOSE_WAIT_SEC = 10;

    AcceptedConnection(SocketChannel channel, Session session, LinkContext context) {
        this(channel, session, context, new CountDownLatch(1));
    }

    void serve() {
        try {
            int limit = session.kind().maxFrameBytes();
            Optional<EncryptedFrame> frame;
            while ((frame = session.reader().next(limit)).isPresent()) {
                handle(frame.get());
            }
        } catch (RefusedLinkException refused) {
            context.refusals().add(refused.refusal(), peerName());
        } catch (IOException e) {
            LOG.debug("cluster: the {} link of {} broke: {}", session.kind(), peerName(), e.getMessage());
        } catch (IllegalArgumentException malformed) {
            LOG.debug("cluster: a frame from {} is malformed", peerName(), malformed);
            context.refusals().add(LinkRefusal.MALFORMED, peerName());
        } catch (RuntimeException bug) {
            LOG.error("cluster: failed to handle a frame from {}", peerName(), bug);
        } finally {
            close();
            ended.countDown();
        }
    }

    private void handle(EncryptedFrame frame) throws IOException {
        switch (frame.type()) {
            case DATA -> {
                if (context.handler().accepts(session.kind(), session.peer())) {
                    context.handler().onFrame(session.kind(), session.peer(), frame.content());
                } else {
                    context.refusals().add(LinkRefusal.UNWANTED, peerName());
                }
            }
            case ASK -> session.writer().send(EncryptedFrame.ANSWER);
            case IDENTITY, ANSWER -> throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }

    private String peerName() {
        return session.peer().describe();
    }

    void close() {
        Dialer.closeQuietly(channel);
    }

    void closeAndWait() {
        close();
        Interrupts.await(() -> {
            if (!ended.await(CLOSE_WAIT_SEC, TimeUnit.SECONDS)) {
                LOG.warn("cluster: a frame from {} is still being handled after {} s", peerName(), CLOSE_WAIT_SEC);
            }
        });
    }
}
