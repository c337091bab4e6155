package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.slf4j.LoggerFactory;

class LinkRefusalTest {

    @ParameterizedTest
    @EnumSource(LinkRefusal.class)
    void the_manual_explains_each_reason_for_refusing_a_cluster_connection(LinkRefusal refusal) throws IOException {
        String page = Files.readString(Path.of("docs/high-availability.md"));
        assertThat(page.substring(page.indexOf("## Refused connections")))
                .containsPattern("(?m)^\\|[^|]*`" + refusal.label() + "`[^|]*\\|");
    }

    @Test
    void the_log_names_a_peer_that_sends_an_invalid_keepalive_reply() throws Exception {
        Logger logger = (Logger) LoggerFactory.getLogger(LinkRefusals.class);
        BlockingQueue<String> lines = new LinkedBlockingQueue<>();
        AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
            @Override
            protected void append(ILoggingEvent event) {
                lines.add(event.getFormattedMessage());
            }
        };
        appender.start();
        logger.addAppender(appender);
        SessionPair pair = SessionPair.of(SessionPair.KEYRING_1, SessionPair.KEYRING_1);
        pair.server.writer().write(EncryptedFrame.ASK);
        try (var _ = new DialedConnection(SocketChannel.open(), pair.client, new LinkRefusals())) {
            assertThat(lines.poll(10, TimeUnit.SECONDS)).startsWith("cluster: called at 127.0.0.1:7946 does not use");
        } finally {
            logger.detachAppender(appender);
        }
    }
}
