package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.NotifySocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemdNotifierTest {

    @Test
    void the_notifier_sends_ready_then_status_then_stopping() {
        List<String> sent = new CopyOnWriteArrayList<>();
        AtomicReference<String> status = new AtomicReference<>("1 proxy");
        AtomicBoolean isHealthy = new AtomicBoolean(true);
        try (SystemdNotifier _ = new SystemdNotifier(sent::add, sent::add, status::get, isHealthy::get)) {
            assertThat(sent).containsExactly("READY=1\nSTATUS=1 proxy");
            status.set("2 proxies");
            Await.until("the new status is sent", () -> sent.contains("WATCHDOG=1\nSTATUS=2 proxies"));
        }
        assertThat(sent).last().isEqualTo("STOPPING=1");
    }

    @Test
    void watchdog_messages_continue_after_the_status_supplier_throws() {
        List<String> sent = new CopyOnWriteArrayList<>();
        Iterator<String> statuses = List.of("1 proxy", "", "2 proxies").iterator();
        AtomicReference<String> last = new AtomicReference<>("");
        try (SystemdNotifier _ = new SystemdNotifier(
                sent::add,
                sent::add,
                () -> {
                    last.set(statuses.hasNext() ? statuses.next() : last.get());
                    if (last.get().isEmpty()) {
                        throw new IllegalStateException("not now");
                    }
                    return last.get();
                },
                () -> true)) {
            Await.until("a watchdog message follows", () -> sent.contains("WATCHDOG=1\nSTATUS=2 proxies"));
        }
    }

    @Test
    void a_multi_line_utf_8_notification_arrives_unchanged(@TempDir Path directory) throws Exception {
        Path socket = directory.resolve("notify");
        Path received = directory.resolve("received");
        Process receiver = new ProcessBuilder("socat", "-u", "UNIX-RECVFROM:" + socket, "CREATE:" + received).start();
        try {
            Await.until("the socket exists", () -> Files.exists(socket));
            NotifySocket.send(socket.toString(), "READY=1\nSTATUS=büro");
            receiver.waitFor();
            assertThat(Files.readString(received)).isEqualTo("READY=1\nSTATUS=büro");
        } finally {
            receiver.destroy();
        }
    }

    @Test
    void a_new_status_is_sent_only_once() {
        List<String> sent = new CopyOnWriteArrayList<>();
        AtomicReference<String> status = new AtomicReference<>("no proxy");
        try (SystemdNotifier notifier = new SystemdNotifier(sent::add, sent::add, status::get, () -> false)) {
            status.set("1 proxy");
            notifier.refresh();
            notifier.refresh();
            assertThat(sent).containsExactly("READY=1\nSTATUS=no proxy", "STATUS=1 proxy");
        }
    }

    @Test
    void a_status_update_is_sent_with_the_next_message_if_the_systemd_socket_is_full() {
        List<String> sent = new CopyOnWriteArrayList<>();
        AtomicReference<String> status = new AtomicReference<>("no proxy");
        Consumer<String> fullSocket = _ -> {
            throw new KernelException("sending", Errno.EAGAIN);
        };
        try (SystemdNotifier notifier = new SystemdNotifier(sent::add, fullSocket, status::get, () -> false)) {
            status.set("1 proxy");
            notifier.refresh();
        }
        assertThat(sent).containsExactly("READY=1\nSTATUS=no proxy", "STOPPING=1\nSTATUS=1 proxy");
    }

    @Test
    void a_status_refresh_returns_even_if_the_systemd_socket_is_blocked() {
        Semaphore socketCapacity = new Semaphore(1);
        SystemdNotifier notifier = new SystemdNotifier(
                _ -> socketCapacity.acquireUninterruptibly(), _ -> {}, () -> "1 proxy", () -> false);
        Thread.ofPlatform().start(notifier::close);
        try {
            Await.until("the second message is stuck", socketCapacity::hasQueuedThreads);
            Thread refresh = Thread.ofPlatform().start(notifier::refresh);
            Await.until("the refresh has returned", () -> !refresh.isAlive());
        } finally {
            socketCapacity.release();
        }
    }
}
