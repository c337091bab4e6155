package io.weir.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.node.host.RuntimeFile;
import io.weir.policy.VipRole;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VipWatchTest {

    @TempDir
    private Path directory;

    private Path fifo;
    private volatile Optional<Map<String, VipRole.Told>> inferredRoles = Optional.empty();
    private final List<String> changes = new CopyOnWriteArrayList<>();

    @BeforeEach
    void setFifoPath() {
        fifo = directory.resolve("run").resolve("vrrp");
    }

    @Test
    void vrrp_roles_are_updated_from_keepalived_messages_and_each_change_is_published() throws Exception {
        try (VipWatch watch = startWatch();
                FileChannel keepalived = openFifo()) {
            send(
                    keepalived,
                    "GROUP \"weir\" BACKUP 0",
                    "INSTANCE \"clients\" BACKUP 100",
                    "INSTANCE \"backends\" BACKUP 100");
            awaitRoles(watch, "{backends=backup, clients=backup}");
            send(keepalived, "INSTANCE \"clients\" MASTER 100", "INSTANCE \"clients\" MASTER_RX_LOWER_PRI 100");
            awaitRoles(watch, "{backends=backup, clients=master}");
            send(keepalived, "INSTANCE \"clients\" FAULT 100", "INSTANCE \"backends\" STOP 100");
            awaitRoles(watch, "{backends=stopped, clients=fault}");
        }
        assertThat(changes)
                .containsExactly(
                        "clients backup ",
                        "backends backup ",
                        "clients master was backup",
                        "clients fault was master",
                        "backends stopped was backup");
    }

    @Test
    void a_removed_vrrp_instance_is_forgotten_when_keepalived_restarts() throws Exception {
        try (VipWatch watch = startWatch();
                FileChannel keepalived = openFifo()) {
            send(keepalived, "INSTANCE \"VI_1\" MASTER 100", "INSTANCE \"VI_2\" BACKUP 100");
            send(keepalived, "INSTANCE \"VI_1\" STOP 100", "INSTANCE \"VI_2\" STOP 100");
            awaitRoles(watch, "{VI_1=stopped, VI_2=stopped}");
            send(keepalived, "INSTANCE \"clients\" BACKUP 100", "INSTANCE \"VI_2\" BACKUP 100");
            awaitRoles(watch, "{VI_2=backup, clients=backup}");
        }
    }

    @Test
    void malformed_lines_are_ignored_and_later_lines_are_processed() throws Exception {
        try (VipWatch watch = startWatch();
                FileChannel keepalived = openFifo()) {
            send(keepalived, "INSTANCE \"clients\" MASTER 100");
            awaitRoles(watch, "{clients=master}");
            byte[] randomBytes = new byte[20_000];
            new Random(1).nextBytes(randomBytes);
            keepalived.write(ByteBuffer.wrap(randomBytes));
            send(
                    keepalived,
                    "",
                    "INSTANCE \"clients\" SLEEPING 100",
                    "INSTANCE \"" + "x".repeat(100) + "\" MASTER 100",
                    "INSTANCE clients BACKUP",
                    "y".repeat(9_000),
                    "INSTANCE \"backends\" MASTER 100");
            awaitRoles(watch, "{backends=master, clients=master}");
        }
    }

    /** Simulates a restart of keepalived, which deletes its own notify FIFO when it stops. */
    @Test
    void a_recreated_FIFO_is_reopened() throws Exception {
        Files.createDirectories(fifo.getParent());
        Run.command("mkfifo", fifo.toString());
        try (VipWatch watch = startWatch()) {
            try (FileChannel keepalived = openFifo()) {
                send(keepalived, "INSTANCE \"clients\" MASTER 100", "INSTANCE \"clients\" STOP 100");
                awaitRoles(watch, "{clients=stopped}");
            }
            Files.delete(fifo);
            try (FileChannel keepalived = openFifo()) {
                send(keepalived, "INSTANCE \"clients\" BACKUP 100");
                awaitRoles(watch, "{clients=backup}");
            }
        }
    }

    @Test
    void vrrp_roles_survive_a_restart_and_include_changes_made_while_weir_was_down() throws Exception {
        try (FileChannel keepalived = openFifo()) {
            try (VipWatch watch = startWatch()) {
                send(keepalived, "INSTANCE \"clients\" BACKUP 100", "INSTANCE \"backends\" BACKUP 100");
                awaitRoles(watch, "{backends=backup, clients=backup}");
            }
            send(keepalived, "INSTANCE \"clients\" MASTER 100");
            try (VipWatch watch = startWatch()) {
                awaitRoles(watch, "{backends=backup, clients=master}");
            }
        }
    }

    @Test
    void a_keepalived_role_change_that_arrives_during_shutdown_is_not_lost() throws Exception {
        CountDownLatch firstChange = new CountDownLatch(1);
        CompletableFuture<Void> closeStarted = new CompletableFuture<>();
        VipWatch oldWatch = new VipWatch(RuntimeFile.ROLES.at(directory.resolve("record")), _ -> inferredRoles, _ -> {
            firstChange.countDown();
            closeStarted.join();
        });
        try (FileChannel keepalived = openFifo()) {
            oldWatch.listen(Optional.of(fifo));
            send(keepalived, "INSTANCE \"clients\" MASTER 100\nINSTANCE \"backends\" MASTER 100");
            firstChange.await();
            Thread closeThread = Thread.ofPlatform().start(oldWatch::close);
            Await.until("close() waits for the reader thread", () -> closeThread.getState() == Thread.State.WAITING);
            closeStarted.complete(null);
            closeThread.join();
            try (VipWatch watch = startWatch()) {
                awaitRoles(watch, "{backends=master, clients=master}");
            }
        }
    }

    @Test
    void a_regular_file_at_the_FIFO_path_is_not_overwritten() throws Exception {
        Files.createDirectories(fifo.getParent());
        Files.writeString(fifo, "mine");
        try (VipWatch watch = startWatch()) {
            assertThat(Files.readString(fifo)).isEqualTo("mine");
            Files.delete(fifo);
            try (FileChannel keepalived = openFifo()) {
                send(keepalived, "INSTANCE \"clients\" MASTER 100");
                awaitRoles(watch, "{clients=master}");
            }
        }
    }

    @Test
    void an_inferred_vrrp_role_is_saved_only_after_keepalived_confirms_it() throws Exception {
        // Until keepalived reports the VRRP role through its FIFO, Weir has to guess the role.
        inferredRoles = Optional.of(Map.of("clients", VipRole.Told.MASTER));
        try (VipWatch watch = startWatch();
                FileChannel keepalived = openFifo()) {
            awaitRoles(watch, "{clients=master}");
            assertThat(watch.problem()).get().asString().contains("writes nothing to " + fifo);
            assertThat(VipWatch.lastKnown(RuntimeFile.ROLES.at(directory.resolve("record"))))
                    .isEmpty();

            send(keepalived, "INSTANCE \"clients\" MASTER 100");
            Await.until(
                    "the report is stored",
                    () -> format(VipWatch.lastKnown(RuntimeFile.ROLES.at(directory.resolve("record"))))
                            .equals("{clients=master}"));
            assertThat(watch.problem()).isEmpty();
        }
    }

    @Test
    void stored_vrrp_roles_are_ignored_while_the_keepalived_FIFO_is_unreadable() throws Exception {
        VipWatch.store(RuntimeFile.ROLES.at(directory.resolve("record")), Map.of("clients", new VipRole.Master(0)));
        Files.createDirectories(fifo);
        try (VipWatch watch = startWatch()) {
            awaitRoles(watch, "{clients=stopped}");
            assertThat(watch.problem()).get().asString().contains("it is not a FIFO");
        }
    }

    private VipWatch startWatch() {
        VipWatch watch = new VipWatch(
                RuntimeFile.ROLES.at(directory.resolve("record")),
                _ -> inferredRoles,
                notice -> changes.add(notice.instance() + " " + notice.role().word() + " " + notice.why()));
        watch.listen(Optional.of(fifo));
        return watch;
    }

    /** Creates the FIFO if it does not exist, as keepalived does, and keeps it open for reading and writing. */
    private FileChannel openFifo() throws IOException {
        Files.createDirectories(fifo.getParent());
        Run.status("mkfifo", fifo.toString());
        return FileChannel.open(fifo, StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    private static void send(FileChannel keepalived, String... lines) throws IOException {
        for (String line : lines) {
            keepalived.write(ByteBuffer.wrap((line + "\n").getBytes(StandardCharsets.UTF_8)));
        }
    }

    private static void awaitRoles(VipWatch watch, String roles) {
        Await.until("the roles are " + roles, () -> format(watch.roles()).equals(roles));
    }

    private static String format(Map<String, VipRole> roles) {
        return roles.entrySet().stream()
                .map(entry -> entry.getKey() + "=" + entry.getValue().word())
                .collect(Collectors.joining(", ", "{", "}"));
    }
}
