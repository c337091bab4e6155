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
final class AcceptedConnection {

    private static final Logger LOG = LoggerFactory.getLogger(AcceptedConnection.class);
    private static final long LAST_FRAME_SECONDS = 10;

    private final SocketChannel channel;
    private final Session session;
    private final LinkHandler handler;
    private final LinkRefusals refusals;
    private final CountDownLatch ended = new CountDownLatch(1);

    AcceptedConnection(SocketChannel channel, Session session, LinkHandler handler, LinkRefusals refusals) {
        this.channel = channel;
        this.session = session;
        this.handler = handler;
        this.refusals = refusals;
    }

    Session session() {
        return session;
    }

    void serve() {
        try {
            Optional<EncryptedFrame> frame =
                    session.reader().next(session.kind().frameBytes());
            while (frame.isPresent()) {
                take(frame.get());
                frame = session.reader().next(session.kind().frameBytes());
            }
        } catch (RefusedLinkException refused) {
            refusals.add(refused.refusal(), name());
        } catch (IOException broken) {
            LOG.debug("cluster: the {} link of {} broke: {}", session.kind(), name(), broken.getMessage());
        } catch (IllegalArgumentException malformed) {
            LOG.debug("cluster: a frame from {} is malformed", name(), malformed);
            refusals.add(LinkRefusal.MALFORMED, name());
        } catch (RuntimeException bug) {
            LOG.error("cluster: failed to handle a frame from {}", name(), bug);
        } finally {
            end();
            ended.countDown();
        }
    }

    private void take(EncryptedFrame frame) throws IOException {
        switch (frame.type()) {
            case DATA -> {
                if (handler.accepts(session.kind(), session.peer())) {
                    handler.frame(session.kind(), session.peer(), frame.content());
                } else {
                    refusals.add(LinkRefusal.UNWANTED, name());
                }
            }
            case ASK -> {
                session.writer().write(EncryptedFrame.answer());
                session.writer().flush();
            }
            case IDENTITY, ANSWER -> throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }

    private String name() {
        return session.peer().name() + " at " + session.peer().address();
    }

    void end() {
        Dialer.closeQuietly(channel);
    }

    /** Closes the connection and waits until its last frame has been handled. */
    void endAndWait() {
        end();
        Interrupts.await(() -> {
            if (!ended.await(LAST_FRAME_SECONDS, TimeUnit.SECONDS)) {
                LOG.warn("cluster: a frame from {} is still being handled after {} s", name(), LAST_FRAME_SECONDS);
            }
        });
    }
}
