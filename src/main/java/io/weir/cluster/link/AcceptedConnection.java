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
    private static final long LAST_FRAME_SECONDS = 10;

    AcceptedConnection(SocketChannel channel, Session session, LinkContext context) {
        this(channel, session, context, new CountDownLatch(1));
    }

    void serve() {
        try {
            int limit = session.kind().frameBytes();
            Optional<EncryptedFrame> frame;
            while ((frame = session.reader().next(limit)).isPresent()) {
                handle(frame.get());
            }
        } catch (RefusedLinkException refused) {
            context.refusals().add(refused.refusal(), name());
        } catch (IOException broken) {
            LOG.debug("cluster: the {} link of {} broke: {}", session.kind(), name(), broken.getMessage());
        } catch (IllegalArgumentException malformed) {
            LOG.debug("cluster: a frame from {} is malformed", name(), malformed);
            context.refusals().add(LinkRefusal.MALFORMED, name());
        } catch (RuntimeException bug) {
            LOG.error("cluster: failed to handle a frame from {}", name(), bug);
        } finally {
            end();
            ended.countDown();
        }
    }

    private void handle(EncryptedFrame frame) throws IOException {
        switch (frame.type()) {
            case DATA -> {
                if (context.handler().accepts(session.kind(), session.peer())) {
                    context.handler().frame(session.kind(), session.peer(), frame.content());
                } else {
                    context.refusals().add(LinkRefusal.UNWANTED, name());
                }
            }
            case ASK -> session.writer().send(EncryptedFrame.ANSWER);
            case IDENTITY, ANSWER -> throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }

    private String name() {
        return session.peer().describe();
    }

    void end() {
        Dialer.closeQuietly(channel);
    }

    void endAndWait() {
        end();
        Interrupts.await(() -> {
            if (!ended.await(LAST_FRAME_SECONDS, TimeUnit.SECONDS)) {
                LOG.warn("cluster: a frame from {} is still being handled after {} s", name(), LAST_FRAME_SECONDS);
            }
        });
    }
}
