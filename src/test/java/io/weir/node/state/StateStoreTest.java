package io.weir.node.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.Image;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Listen;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.MemoryDataplane;
import io.weir.testing.SettingsWithHealthChecks;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests {@link StateStore} across restarts. The simulated processes share an in-memory data path and the state files.
 */
class StateStoreTest {

    private static final StateFile.Origin RESTART = new StateFile.Origin("boot-1", "/etc/weir/weir.edn", true);
    private static final StateFile.Origin REBOOT = new StateFile.Origin("boot-2", "/etc/weir/weir.edn", false);
    private static final Settings WITH_HEALTH_CHECK = SettingsWithHealthChecks.of(HealthCheck.DEFAULT);

    /** A state file in format version 1. All future releases of Weir must be able to read it. */
    private static final String VERSION_1 = """
            weir-state 1
            boot boot-1
            configuration /etc/weir/weir.edn
            drain web 127.0.0.1:1 1000 30000 7 2 timeout 31000
            drain web 127.0.0.1:2 1000 30000 7 0 completed 2000
            drain web [fe80::1%eth0]:any 1000 30000 7 3 draining
            forced web 127.0.0.1:3 down
            circuit web 127.0.0.1:4 1000 12 held opened by the operator
            circuit web 127.0.0.1:5 50000 12 half-open 0.25
            interface eth1 detached
            peer lb-2
            inherited web 127.0.0.1:2
            shared-drain web 127.0.0.1:1 1000 0 lb-2 30000
            shared-forced web 127.0.0.1:3 1000 1 lb-1 down
            shared-circuit web 127.0.0.1:4 1000 2 lb-1 3 held opened by the operator
            shared-drain web 127.0.0.1:5 900 0 lb-2 30000 900 0 lb-2
            shared-forced web 127.0.0.1:5 1000 3 lb-1 auto
            health web 127.0.0.1:1 1000 down connection refused
            recovery web 127.0.0.1:2 1000
            end
            """;

    @TempDir
    Path directory;

    private MemoryDataplane dataplane = new MemoryDataplane();
    private final List<Node> nodes = new ArrayList<>();
    private long nowMs = 1_000_000;

    /** Simulates one Weir process. Creating the next process without closing this one simulates a crash. */
    private final class Node {

        final Engine engine =
                new Engine(dataplane, (CountedFlows) _ -> 0, TargetCounters.NONE, () -> nowMs, Outbox.NONE);
        final StateStore store;

        Node(StateFile.Origin origin, Desired desired) {
            nodes.forEach(previousNode -> previousNode.engine.close());
            nodes.add(this);
            store = new StateStore(stateFile(), healthFile(), origin, engine, Optional.empty());
            store.restore(desired, Optional.of(dataplane.read()).filter(_ -> store.isInherited()), _ -> List.of());
            engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2), "eth1", new Event.Link(3))));
            command(new Event.Apply(desired));
            store.start();
        }

        void command(Event.Command command) {
            CompletableFuture<Snapshot> result = engine.submit(command);
            engine.runOnce(nowMs);
            result.join();
            store.flush();
        }

        void reportHealth(int port, Status status) {
            engine.report(new Event.HealthChanged(Map.of(
                    target(port), Optional.of(new Result(status, status == Status.HEALTHY ? "" : "HTTP 500\nend")))));
            engine.runOnce(nowMs);
            store.flush();
        }

        void drain(int port) {
            command(new Event.StartDrain(Optional.empty(), target(port).endpoint(), Optional.empty()));
        }

        List<String> reasons() {
            return engine.snapshot().proxies().getFirst().targets().stream()
                    .map(target -> target.reason().text())
                    .toList();
        }
    }

    @AfterEach
    void close() {
        nodes.forEach(node -> node.engine.close());
        nodes.forEach(node -> node.store.close());
    }

    private Path stateFile() {
        return directory.resolve("lib/state");
    }

    private Path healthFile() {
        return directory.resolve("health");
    }

    private static ProxyTarget target(int port) {
        return new ProxyTarget("web", Endpoint.of("127.0.0.1", port));
    }

    private static Desired desired(Settings settings, int... ports) {
        Group group = new Group(IntStream.of(ports)
                .mapToObj(port -> Target.of(target(port).endpoint(), 10))
                .toList());
        Listen listen = new Listen(List.of("eth0", "eth1"), 80, Optional.empty(), Set.of(Protocol.TCP));
        return new Desired(
                List.of(new Proxy("web", listen, group, List.of(), List.of(), false, Optional.empty())), settings);
    }

    /**
     * Returns a configuration with ten targets on the ports 1 to 10.
     *
     * @param firstPorts replacements for the first ports; for example, 80 gives the ports 80, 2, 3, ..., 10
     */
    private static Desired tenTargets(Settings settings, int... firstPorts) {
        return desired(
                settings,
                IntStream.concat(IntStream.of(firstPorts), IntStream.rangeClosed(firstPorts.length + 1, 10))
                        .toArray());
    }

    private Node nodeWithAllStates() {
        Node node = new Node(RESTART, tenTargets(WITH_HEALTH_CHECK));
        IntStream.rangeClosed(1, 10)
                .forEach(port -> node.reportHealth(port, port == 4 || port == 5 ? Status.UNHEALTHY : Status.HEALTHY));
        node.drain(1);
        node.command(new Event.ForceHealth("web", target(2).endpoint(), Optional.of(false)));
        node.command(new Event.ForceCircuit(Optional.empty(), target(3).endpoint(), Event.CircuitAction.OPEN));
        node.reportHealth(5, Status.HEALTHY);
        node.command(new Event.SetAttached(List.of("eth1"), false));
        return node;
    }

    @Test
    void a_restart_restores_the_state_of_all_targets_without_changing_the_data_path() {
        nodeWithAllStates();
        Image before = dataplane.read();

        Node node = new Node(RESTART, tenTargets(WITH_HEALTH_CHECK));

        assertThat(dataplane.read()).isEqualTo(before);
        assertThat(node.reasons())
                .startsWith(
                        "drained",
                        "administratively down",
                        "circuit open: opened by the operator",
                        "unhealthy: HTTP 500 end",
                        "recovering 25 %");
        assertThat(before.hooks()).containsOnlyKeys("eth0");
    }

    @Test
    void a_reboot_keeps_manual_overrides_but_discards_health_check_results() throws IOException {
        nodeWithAllStates().store.close();
        Files.delete(healthFile());
        dataplane = new MemoryDataplane();

        Node node = new Node(REBOOT, tenTargets(WITH_HEALTH_CHECK));
        node.reportHealth(6, Status.HEALTHY);

        assertThat(node.reasons())
                .startsWith(
                        "drained",
                        "administratively down",
                        "circuit open: opened by the operator",
                        "unhealthy: not checked yet",
                        "unhealthy: not checked yet");
        assertThat(dataplane.read().hooks()).containsOnlyKeys("eth0");
    }

    @Test
    void a_restart_does_not_restore_obsolete_target_state() {
        Node first = nodeWithAllStates();
        first.command(new Event.Undrain(Optional.empty(), target(1).endpoint()));
        first.command(new Event.Apply(tenTargets(WITH_HEALTH_CHECK, 1, 20)));
        first.store.close();

        Node node = new Node(RESTART, tenTargets(Settings.DEFAULT));

        assertThat(node.engine.snapshot().conditions().drains()).isEmpty();
        assertThat(node.engine.snapshot().conditions().forced()).isEmpty();
        assertThat(node.engine.snapshot().conditions().health()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "boot-1, /etc/weir/other.edn, true, true",
        "boot-2, /etc/weir/other.edn, false, true",
        "boot-1, /etc/weir/weir.edn, false, true",
        "boot-1, /etc/weir/other.edn, false, false",
        "boot-1, '', false, false"
    })
    void a_drain_is_restored_only_by_the_weir_instance_that_saved_it(
            String bootId, String file, boolean isAdopted, boolean isRestored) {
        // Several Weir instances can share a host. An instance treats a state file as its own in any of these cases:
        // - It has taken over the running data path (isAdopted).
        // - The host has rebooted since the file was written.
        // - The state file names this instance's configuration file.
        new Node(RESTART, tenTargets(Settings.DEFAULT)).drain(1);

        Node node = new Node(new StateFile.Origin(bootId, file, isAdopted), tenTargets(Settings.DEFAULT));

        assertThat(node.engine.snapshot().conditions().isDrained(target(1))).isEqualTo(isRestored);
    }

    @Test
    void parsing_and_rewriting_a_state_file_in_format_version_1_gives_the_same_text() {
        StateLines format = new StateLines(500, 49_500);
        StoredState state = StoredState.empty();
        List<String> lines = VERSION_1.lines().toList();
        List<String> body = lines.subList(3, lines.size() - 1);

        body.forEach(line -> format.read(line, state));

        assertThat(format.write(state)).isEqualTo(body);
        assertThat(state.drains().get(target(1)))
                .isEqualTo(new Drain.TimedOut(new Drain.Course(500, Duration.ofSeconds(30), 7, 2, Set.of()), 30_500));
    }

    @Test
    void a_state_file_in_format_version_1_is_restored_completely() throws IOException {
        Files.createDirectories(stateFile().getParent());
        Files.writeString(stateFile(), VERSION_1);

        Node node = new Node(REBOOT, tenTargets(Settings.DEFAULT));

        assertThat(node.store.problem()).isEmpty();
        assertThat(node.reasons())
                .startsWith("drained", "drained", "administratively down", "circuit open: opened by the operator");
    }

    static Stream<Arguments> unreadableFiles() {
        return Stream.of(
                Arguments.of("", "it does not begin with 'weir-state 1'"),
                Arguments.of(VERSION_1.replace("weir-state 1", "weir-state 2"), "of a later version"),
                Arguments.of(VERSION_1.substring(0, VERSION_1.indexOf("forced")), "its end is missing"),
                Arguments.of(VERSION_1.replace(":3 down", ":3 sideways"), "line 7: 'sideways' is not one of up, down"),
                Arguments.of(VERSION_1.replace("eth1 detached", "eth1"), "line 10: it ends too early"));
    }

    @ParameterizedTest
    @MethodSource("unreadableFiles")
    void an_unreadable_state_file_is_moved_aside_and_reported(String text, String reason) throws IOException {
        Files.createDirectories(stateFile().getParent());
        Files.writeString(stateFile(), text);
        Path movedFile = directory.resolve("lib/state.unread");

        Node node = new Node(REBOOT, tenTargets(Settings.DEFAULT));
        assertThat(node.reasons()).containsOnly("as configured");
        node.drain(2);

        assertThat(node.store.problem().orElseThrow()).contains(reason, movedFile.toString());
        assertThat(movedFile).hasContent(text);
        assertThat(new Node(RESTART, tenTargets(Settings.DEFAULT))
                        .store
                        .problem()
                        .orElseThrow())
                .contains(movedFile.toString());
        Files.delete(movedFile);
        assertThat(node.store.problem()).isEmpty();
    }

    @Test
    void draining_works_even_if_the_state_file_is_unwritable() throws IOException {
        Files.writeString(stateFile().getParent(), "a file in the place of the directory");
        Node node = new Node(RESTART, tenTargets(Settings.DEFAULT));
        node.store.flush();
        assertThat(node.store.problem()).isEmpty();

        node.drain(1);
        assertThat(node.reasons()).startsWith("drained");
        assertThat(node.store.problem().orElseThrow()).startsWith("cannot write " + stateFile());

        Files.delete(stateFile().getParent());
        node.store.flush();
        assertThat(node.store.problem()).isEmpty();
        assertThat(stateFile()).content().contains("drain web 127.0.0.1:1 ");
    }

    @Test
    void target_state_is_recovered_from_the_bpf_maps_if_there_are_no_state_files() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
            int port = server.getLocalPort();
            Node previousNode = new Node(RESTART, tenTargets(WITH_HEALTH_CHECK, port));
            IntStream.rangeClosed(2, 10)
                    .forEach(other -> previousNode.reportHealth(other, other == 2 ? Status.UNHEALTHY : Status.HEALTHY));
            previousNode.drain(port);
            previousNode.store.close();
            Files.delete(stateFile());
            Files.delete(healthFile());

            Node node = new Node(RESTART, tenTargets(WITH_HEALTH_CHECK, port, 2, 30));

            assertThat(node.reasons())
                    .startsWith(
                            "drained",
                            "unhealthy: connection refused",
                            "unhealthy: not checked yet",
                            "took over from drained and unhealthy targets");
            node.store.flush();
            StoredState stored = new StateFile(stateFile(), RESTART, new StateLines(0, Long.MAX_VALUE)).read();
            assertThat(stored.drains()).containsOnlyKeys(target(port));
            assertThat(stored.shareable().drains())
                    .as("guessed drains are not sent to peers")
                    .isEmpty();
        }
    }
}
