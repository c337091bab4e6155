// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import io.weir.config.ConfigFile;
import io.weir.engine.DataplaneException;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.image.Write;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.lab.Await;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.node.checks.TargetProbes;
import io.weir.node.discovery.NoSources;
import io.weir.node.operations.EngineOperations;
import io.weir.node.operations.PendingApply;
import io.weir.policy.HealthTrack;
import io.weir.probe.DsrCheckRouter;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the start of a node that joins its cluster early. A fake data path holds back each attach like the verifier. */
class InitialConfigurationTest {

    /** Completes with true if the kernel accepts the programs. */
    private final CompletableFuture<Boolean> verifier =
            new CompletableFuture<Boolean>().orTimeout(30, TimeUnit.SECONDS);

    private final MemoryDataplane dataplane = new MemoryDataplane();
    private final Engine engine = new Engine(dataplane, (CountedFlows) _ -> 0, TargetCounters.NONE, Outbox.NONE);
    private final TargetProbes probes = new TargetProbes(
            engine, _ -> new CompletableFuture<>(), Optional.empty(), NoSources.of(engine), DsrCheckRouter.NONE);
    private final InitialConfiguration initial =
            new InitialConfiguration(engine, new EngineOperations(engine, probes, () -> {}), probes, () -> {
                if (!verifier.join()) {
                    throw new DataplaneException("the verifier refused a program", 0);
                }
            });
    private ServerSocket server;
    private Endpoint target;

    @BeforeEach
    void start() throws IOException {
        server = new ServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1"));
        target = Endpoint.of("127.0.0.1", server.getLocalPort());
        dataplane.failsWrite = write -> write instanceof Write.Attach && !verifier.join();
        engine.start().report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
    }

    @AfterEach
    void stop() throws IOException {
        verifier.complete(false);
        probes.close();
        engine.close();
        server.close();
    }

    @Test
    void the_proxies_and_targets_are_known_during_the_verification() {
        apply("eth0", () -> {
            Snapshot early = engine.snapshot();
            assertThat(early.proxyNames()).containsValue("web");
            assertThat(early.targets()).containsValue(target);
            assertThat(early.synchronised()).isFalse();
            assertThat(dataplane.writes).anyMatch(Write.PutService.class::isInstance);
        });

        assertThat(engine.snapshot().synchronised()).isTrue();
        assertThat(engine.snapshot().hooks().getFirst().attached()).isPresent();
    }

    @Test
    void health_checks_start_only_when_the_programs_are_attached() {
        ProxyTarget checked = new ProxyTarget("web", target);

        // checkNow() reads the latest snapshot first, so an empty result is not just a late background task.
        apply("eth0", () -> assertThat(probes.checkNow(checked)).isEmpty());
        probes.awaitFirstChecks();

        assertThat(engine.state().checks().status(checked)).isEqualTo(HealthTrack.Status.HEALTHY);
    }

    @Test
    void a_program_that_the_verifier_refuses_fails_the_start() {
        assertThatThrownBy(() -> apply("eth0", () -> verifier.complete(false)))
                .hasMessage("the verifier refused a program");
    }

    @Test
    void the_task_is_skipped_if_the_listeners_interface_is_missing() {
        verifier.complete(true);

        assertThatThrownBy(() -> apply("eth77", () -> fail("the task must not run")))
                .hasMessage("cannot listen on eth77: there is no interface of this name");
    }

    @Test
    void the_task_is_skipped_if_only_the_reply_interface_can_be_attached() {
        // The attach waits until the start has decided against the task, or until the task has failed the test.
        Thread starter = Thread.currentThread();
        dataplane.failsWrite = write -> {
            if (write instanceof Write.Attach) {
                Await.until("the start waits for the attach", () -> verifier.isDone() || awaitsAttach(starter));
                verifier.complete(true);
            }
            return false;
        };

        assertThatThrownBy(() -> apply("eth77", ":reply-interfaces [\"eth0\"]", () -> fail("the task must not run")))
                .hasMessage("cannot listen on eth77: there is no interface of this name");
        assertThat(dataplane.writes).anyMatch(Write.Attach.class::isInstance);
    }

    private static boolean awaitsAttach(Thread thread) {
        return Arrays.stream(thread.getStackTrace())
                .anyMatch(frame -> frame.getClassName().equals(PendingApply.class.getName())
                        && frame.getMethodName().equals("await"));
    }

    private void apply(String interfaceName, Runnable duringVerification) {
        apply(interfaceName, "", duringVerification);
    }

    /** Starts with one proxy. The verifier finishes after the task, and accepts the programs unless the task objects. */
    private void apply(String interfaceName, String settings, Runnable duringVerification) {
        Desired desired = ConfigFile.parse("""
                {:proxies [{:name "web" :listen {:interfaces ["%s"] :port 80} :default-target "%s"}]
                 :settings {:health-check-enabled true %s}}""".formatted(interfaceName, target, settings), "config.edn");
        probes.start(desired, Set.of());
        initial.apply(desired, () -> {
            try {
                duringVerification.run();
            } finally {
                verifier.complete(true);
            }
        });
    }
}
