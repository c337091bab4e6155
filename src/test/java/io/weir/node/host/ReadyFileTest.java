package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.weir.engine.Conditions;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.lab.Await;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class ReadyFileTest {

    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirready-" + ProcessHandle.current().pid());
    private volatile Optional<XdpMode> attachMode = Optional.of(XdpMode.NATIVE);
    private volatile Optional<String> syncProblem = Optional.of("it draws connections of lb-2");
    private volatile Optional<String> forwardingProblem = Optional.empty();

    @AfterEach
    void removeReadyFile() {
        RuntimeFile.READY.of(pinPath).remove();
    }

    @Test
    void a_synchronized_node_stays_ready_across_a_process_restart() {
        try (ReadyFile _ =
                new ReadyFile(pinPath, this::snapshot, () -> syncProblem, () -> forwardingProblem, _ -> false)) {
            awaitText("not-ready it draws connections of lb-2");
            syncProblem = Optional.empty();
            awaitText("ready");
            syncProblem = Optional.of("lb-2 is new");
        }
        assertThat(text()).isEqualTo("ready");
        try (ReadyFile _ =
                new ReadyFile(pinPath, this::snapshot, () -> syncProblem, () -> forwardingProblem, _ -> false)) {
            assertThat(text()).isEqualTo("ready");
        }
        RuntimeFile.READY.of(pinPath).remove();
        try (ReadyFile _ =
                new ReadyFile(pinPath, this::snapshot, () -> syncProblem, () -> forwardingProblem, _ -> false)) {
            awaitText("not-ready lb-2 is new");
        }
    }

    @Test
    void readiness_is_checked_when_the_copy_of_the_flows_ends_and_not_before() {
        Semaphore copyEnded = new Semaphore(0);
        AtomicInteger polls = new AtomicInteger();
        Supplier<Optional<String>> source = () -> {
            polls.incrementAndGet();
            return syncProblem;
        };
        ReadyFile.FlowCopy copy = _ -> {
            copyEnded.acquire();
            return true;
        };
        try (ReadyFile _ = new ReadyFile(pinPath, this::snapshot, source, () -> forwardingProblem, copy)) {
            Await.until("the poller waits for the copy", copyEnded::hasQueuedThreads);
            assertThat(polls).hasValue(1);
            syncProblem = Optional.empty();
            copyEnded.release();
            awaitText("ready");

            // After the first sync, a running copy must not delay the news that the node cannot forward.
            forwardingProblem = Optional.of("forwarding is off");
            awaitText("not-ready forwarding is off");
        }
    }

    @Test
    void a_node_is_not_ready_while_detached_or_unable_to_forward() {
        syncProblem = Optional.empty();
        try (ReadyFile _ =
                new ReadyFile(pinPath, this::snapshot, () -> syncProblem, () -> forwardingProblem, _ -> false)) {
            awaitText("ready");
            attachMode = Optional.empty();
            awaitText("not-ready the data path is not attached to eth0: because");
            attachMode = Optional.of(XdpMode.TC);
            awaitText("ready");
            forwardingProblem = Optional.of("forwarding is off");
            awaitText("not-ready forwarding is off");
            forwardingProblem = Optional.empty();
            awaitText("ready");
        }
    }

    @Test
    void the_ready_file_is_left_unchanged_while_readiness_cannot_be_determined() {
        AtomicBoolean isFailing = new AtomicBoolean();
        AtomicInteger polls = new AtomicInteger();
        Supplier<Optional<String>> source = () -> {
            if (isFailing.get()) {
                polls.incrementAndGet();
                throw new IllegalStateException("nobody knows");
            }
            return syncProblem;
        };
        try (ReadyFile _ = new ReadyFile(pinPath, this::snapshot, source, () -> forwardingProblem, _ -> false)) {
            awaitText("not-ready it draws connections of lb-2");
            isFailing.set(true);
            Await.until("two polls have failed", () -> polls.get() >= 2);
            assertThat(text()).isEqualTo("not-ready it draws connections of lb-2");
            syncProblem = Optional.empty();
            isFailing.set(false);
            awaitText("ready");
        }
    }

    @Test
    void a_readiness_change_is_logged_only_once_even_if_the_ready_file_is_unwritable() throws IOException {
        Path blocker = Files.createDirectories(RuntimeFile.READY.path(pinPath));
        Logger logger = (Logger) LoggerFactory.getLogger(ReadyFile.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        try (ReadyFile file =
                new ReadyFile(pinPath, this::snapshot, () -> syncProblem, () -> forwardingProblem, _ -> false)) {
            file.update();
            forwardingProblem = Optional.of("forwarding is off");
            file.update();
            Files.delete(blocker);
            file.update();
            assertThat(text()).isEqualTo("not-ready forwarding is off");
        } finally {
            logger.detachAppender(log);
        }
        assertThat(log.list)
                .map(ILoggingEvent::getFormattedMessage)
                .containsExactly(
                        "this host is not ready for the VIPs: it draws connections of lb-2",
                        "this host is not ready for the VIPs: forwarding is off");
    }

    private Snapshot snapshot() {
        HookStatus hook = new HookStatus("eth0", Set.of(Purpose.LISTEN), 2, attachMode, "because");
        return new Snapshot(
                1,
                true,
                Optional.of(Settings.DEFAULT),
                List.of(),
                List.of(hook),
                Map.of(),
                Map.of(),
                new Conditions(Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of(), Map.of()),
                Optional.empty(),
                0,
                0);
    }

    private void awaitText(String text) {
        Await.until("the file contains " + text, () -> text().equals(text));
    }

    private String text() {
        try {
            return Files.readString(RuntimeFile.READY.path(pinPath)).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
