// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.Endpoint;
import io.weir.testing.EdnFixtures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the cleanup after a health check program. The program starts three children: one in the same process group, one
 * in another process group, and a daemon in another session.
 */
class ProcessReaperTest {

    @TempDir
    Path directory;

    private final List<ProcessHandle> children = new ArrayList<>();
    private final HealthChecks checks = new HealthChecks(
            DsrCheckRouter.NONE,
            () -> Map.of("probe", List.of("/bin/sh", directory.resolve("probe").toString())));

    @BeforeEach
    void writeProgram() throws IOException {
        Files.writeString(directory.resolve("probe"), """
                cd "${0%/*}"
                child='echo $$ >$0.new; mv $0.new $0; exec sleep 60'
                sh -c "$child" plain &
                timeout 60 env -i sh -c "$child" group &
                (setsid sh -c "$child" daemon &)
                until [ -e end ]; do sleep 0.05; done
                """);
    }

    @AfterEach
    void close() {
        checks.close();
        children.forEach(ProcessHandle::destroyForcibly);
    }

    @Test
    void a_timeout_kills_all_children_of_the_check_program() throws Exception {
        assertThat(start(2000).get()).isInstanceOf(CheckResult.Failed.class);
        awaitExit(children);
    }

    @Test
    void shutdown_cancels_a_health_check_and_kills_its_child_processes() throws Exception {
        CompletableFuture<CheckResult> result = start(20_000);
        checks.close();
        awaitExit(children);
        assertThat(result.get()).isInstanceOf(CheckResult.NotMade.class);
    }

    @Test
    void only_daemon_processes_outlive_a_finished_health_check() throws Exception {
        CompletableFuture<CheckResult> result = start(20_000);
        Files.createFile(directory.resolve("end"));
        assertThat(result.get()).isInstanceOf(CheckResult.Passed.class);
        awaitExit(children.subList(0, 2));
        checks.close();
        assertThat(isRunning(children.getLast())).isTrue();
    }

    private CompletableFuture<CheckResult> start(int timeoutMs) throws IOException {
        CompletableFuture<CheckResult> result = checks.start(new Probe(
                Endpoint.of("127.0.0.1", 1),
                EdnFixtures.healthCheck(
                        ":type :command :command \"probe\" :interval-ms 30000 :timeout-ms " + timeoutMs)));
        for (String name : List.of("plain", "group", "daemon")) {
            Path file = directory.resolve(name);
            Await.until("the child " + name + " runs", () -> Files.exists(file));
            ProcessHandle.of(Long.parseLong(Files.readString(file).strip())).ifPresent(children::add);
        }
        return result;
    }

    private static void awaitExit(List<ProcessHandle> processes) {
        Await.until("the children have ended", () -> processes.stream().noneMatch(ProcessReaperTest::isRunning));
    }

    /**
     * Whether the process is running. isAlive() is also true for a zombie, so check that the process still has an
     * executable.
     */
    private static boolean isRunning(ProcessHandle process) {
        return process.info().command().isPresent();
    }
}
