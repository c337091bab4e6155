// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.host.LinkName;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.Takeover.Step;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MapIds;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Flow;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Base class for tests in which a new process takes over a running data path. It simulates crashes and restarts, and
 * checks for lost flows and leaked BPF objects.
 *
 * <p>The tests share one data path where possible, because loading the BPF programs takes seconds.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class TakeoverFixture {

    TrafficLab lab;
    ServerSocket server;
    final List<TrafficLab.Connection> connections = new ArrayList<>();
    private final Set<Integer> mapIds = new TreeSet<>();
    private final Set<Integer> programIds = new TreeSet<>();

    /** Thrown between two migration steps to simulate a crash of the process. */
    private static final class SimulatedCrash extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    @BeforeAll
    void makeLab() throws Exception {
        lab = new TrafficLab("to");
        server = lab.listen(TrafficLab.TARGET);
    }

    @AfterAll
    void cleanUp() throws Exception {
        closeConnections();
        server.close();
        lab.tearDown();
    }

    /** Detaches any data path from an earlier test, and attaches a new data path. */
    void start(XdpMode mode) throws Exception {
        detach();
        lab.inNamespace("lb", () -> lab.open(mode, TrafficLab.VIP, TrafficLab.TARGET))
                .close();
    }

    void detach() throws Exception {
        closeConnections();
        lab.inNamespace("lb", () -> Detach.everythingUnder(lab.pinPath()));
    }

    void closeConnections() throws IOException {
        for (TrafficLab.Connection connection : connections) {
            connection.close();
        }
        connections.clear();
    }

    int expiryPausedUntil() {
        try (BpfMap map = BpfMap.open(lab.pinPath().resolve(Abi.HASH).resolve(MapShape.SETTINGS));
                MappedArray memory = map.map()) {
            return memory.readInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset());
        }
    }

    /**
     * Runs a BPF map migration and simulates a crash. Each call crashes one step later than the previous call.
     *
     * @param crashSteps collects the steps tested so far
     * @return whether the migration crashed
     */
    boolean crashAtNextStep(List<Step> crashSteps, Settings settings) throws Exception {
        int crashIndex = crashSteps.size();
        // The real BPF programs are slow to load, so use them only if the migration gets far enough to run them.
        ObjectFiles files = crashIndex < Step.REPLACED.ordinal() ? StubPrograms.files() : ObjectFiles.bundled();
        List<Step> steps = new ArrayList<>();
        try {
            lab.inNamespace(
                            "lb",
                            () -> TrafficLab.reopen(settings, files, step -> {
                                steps.add(step);
                                if (steps.size() > crashIndex) {
                                    throw new SimulatedCrash();
                                }
                            }))
                    .close();
            return false;
        } catch (SimulatedCrash crash) {
            crashSteps.add(steps.getLast());
            return true;
        }
    }

    void restart(Settings settings, List<Step> crashSteps) throws Exception {
        String description = "killed after " + crashSteps;
        try (KernelDataplane dataplane = lab.inNamespace("lb", () -> TrafficLab.reopen(settings))) {
            exchange();
            assertThat(ConfirmedFlows.of(dataplane))
                    .as(description)
                    .extracting(Flow::client)
                    .extracting(Flow.Peer::port)
                    .containsExactlyInAnyOrderElementsOf(connections.stream()
                            .map(TrafficLab.Connection::clientPort)
                            .toList());
            assertThat(lab.inNamespace("lb", dataplane::read).hooks()).containsOnlyKeys("front", "back");
            assertThat(names(lab.pinPath())).as(description).containsExactlyInAnyOrder(Abi.HASH, "links");
            assertThat(names(lab.pinPath().resolve(Abi.HASH)))
                    .hasSize(Abi.maps().size());
            assertThat(dataplane.flowsOn(1)).as(description).isEqualTo(connections.size());
            assertThat(expiryPausedUntil()).as(description).isZero();
        }
        assertEgressCallsTheIngressProgram(description);
        Set<Integer> earlierMaps = Set.copyOf(mapIds);
        Set<Integer> earlierPrograms = Set.copyOf(programIds);
        mapIds.clear();
        programIds.clear();
        recordObjectIds();
        Set<Integer> usedMaps = Set.copyOf(mapIds);
        Set<Integer> usedPrograms = Set.copyOf(programIds);
        mapIds.addAll(earlierMaps);
        programIds.addAll(earlierPrograms);
        assertNoLeaks(usedMaps, usedPrograms);
    }

    /** Checks that each egress program tail-calls the ingress program of the same interface. */
    private void assertEgressCallsTheIngressProgram(String description) {
        Map<LinkName, Path> links = new PinDirectory(lab.pinPath()).links();
        for (String name : List.of("front", "back")) {
            try (BpfLink ingress = BpfLink.open(links.get(new LinkName(LinkName.Hook.INGRESS, name)));
                    BpfLink egress = BpfLink.open(links.get(new LinkName(LinkName.Hook.EGRESS, name)));
                    BpfProgram caller = BpfProgram.ofId(egress.info().programId());
                    BpfMap called = BpfMap.open(lab.pinPath().resolve(Abi.HASH).resolve(MapShape.TC_PROGRAM))) {
                assertThat(MapIds.usedBy(caller))
                        .as(description)
                        .contains(called.info().id());
                assertThat(called.get(0).get(JAVA_INT, 0))
                        .as(description)
                        .isEqualTo(ingress.info().programId());
            }
        }
    }

    void exchange() throws IOException {
        for (TrafficLab.Connection connection : connections) {
            connection.exchange(7);
        }
    }

    /** Records the ids of all pinned or attached BPF maps and programs, for a later leak check. */
    void recordObjectIds() {
        List<Path> pins = PinDirectory.children(lab.pinPath()).stream()
                .flatMap(directory -> PinDirectory.children(directory).stream())
                .toList();
        for (Path pin : pins) {
            if (pin.getParent().endsWith("links")) {
                try (BpfLink link = BpfLink.open(pin);
                        BpfProgram program = BpfProgram.ofId(link.info().programId())) {
                    programIds.add(link.info().programId());
                    for (int map : MapIds.usedBy(program)) {
                        mapIds.add(map);
                    }
                }
            } else {
                try (BpfMap map = BpfMap.open(pin)) {
                    mapIds.add(map.info().id());
                }
            }
        }
    }

    /** Asserts that no BPF map or program has leaked. It polls, because the kernel frees them asynchronously. */
    void assertNoLeaks(Set<Integer> usedMaps, Set<Integer> usedPrograms) {
        mapIds.removeAll(usedMaps);
        programIds.removeAll(usedPrograms);
        TrafficLab.await(() -> {
            mapIds.removeIf(id -> isFreed(() -> MapIds.open(id)));
            programIds.removeIf(id -> isFreed(() -> BpfProgram.ofId(id)));
            return mapIds.isEmpty() && programIds.isEmpty();
        });
        mapIds.addAll(usedMaps);
        programIds.addAll(usedPrograms);
    }

    private interface Opener {
        AutoCloseable open();
    }

    private static boolean isFreed(Opener opener) {
        try {
            opener.open().close();
            return false;
        } catch (KernelException notFound) {
            return true;
        } catch (Exception impossible) {
            throw new AssertionError(impossible);
        }
    }

    private static Set<String> names(Path directory) {
        return PinDirectory.children(directory).stream().map(PinDirectory::name).collect(Collectors.toSet());
    }
}
