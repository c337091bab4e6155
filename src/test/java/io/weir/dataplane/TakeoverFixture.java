// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.AbiCheck;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.attach.Detach;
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
    final List<TrafficLab.Conversation> conversations = new ArrayList<>();
    private final Set<Integer> maps = new TreeSet<>();
    private final Set<Integer> programs = new TreeSet<>();

    /** Thrown between two migration steps to simulate a crash of the process. */
    private static final class Killed extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    @BeforeAll
    void makeLab() throws Exception {
        lab = new TrafficLab("to");
        server = lab.listen(TrafficLab.TARGET);
    }

    @AfterAll
    void cleanUp() throws Exception {
        closeConversations();
        server.close();
        lab.takeDown();
    }

    /** Detaches any data path from an earlier test, and attaches a new data path. */
    void start(XdpMode mode) throws Exception {
        detach();
        lab.inside("lb", () -> lab.open(mode, TrafficLab.VIP, TrafficLab.TARGET))
                .close();
    }

    void detach() throws Exception {
        closeConversations();
        lab.inside("lb", () -> Detach.everythingUnder(lab.pins()));
    }

    void closeConversations() throws IOException {
        for (TrafficLab.Conversation conversation : conversations) {
            conversation.close();
        }
        conversations.clear();
    }

    private int expiryPausedUntil() {
        try (BpfMap map = BpfMap.open(lab.pins().resolve(AbiCheck.hash()).resolve(MapShape.SETTINGS));
                MappedArray memory = map.map()) {
            return memory.readInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset());
        }
    }

    /**
     * Runs a BPF map migration, and simulates a crash partway through. Each call crashes one step later than the
     * previous call.
     *
     * @param earlier the steps at which previous calls crashed. This call adds its own step
     * @return false if the migration finished without a crash
     */
    boolean killAfter(List<Step> earlier, Settings settings) throws Exception {
        int wanted = earlier.size();
        // If the crash comes before Step.REPLACED, the new programs are never attached and forward nothing. Use stubs
        // in that case, because they load faster.
        ObjectFiles files = wanted < Step.REPLACED.ordinal() ? StubPrograms.files() : ObjectFiles.shipped();
        List<Step> steps = new ArrayList<>();
        try {
            lab.inside(
                            "lb",
                            () -> TrafficLab.reopen(settings, files, step -> {
                                steps.add(step);
                                if (steps.size() > wanted) {
                                    throw new Killed();
                                }
                            }))
                    .close();
            return false;
        } catch (Killed killed) {
            earlier.add(steps.getLast());
            return true;
        }
    }

    void restart(Settings settings, List<Step> killedAfter) throws Exception {
        String when = "killed after " + killedAfter;
        try (KernelDataplane dataplane = lab.inside("lb", () -> TrafficLab.reopen(settings))) {
            exchange();
            assertThat(ConfirmedFlows.of(dataplane))
                    .as(when)
                    .extracting(Flow::client)
                    .extracting(Flow.Peer::port)
                    .containsExactlyInAnyOrderElementsOf(conversations.stream()
                            .map(TrafficLab.Conversation::clientPort)
                            .toList());
            assertThat(lab.inside("lb", dataplane::read).hooks()).containsOnlyKeys("front", "back");
            assertThat(names(lab.pins())).as(when).containsExactlyInAnyOrder(AbiCheck.hash(), "links");
            assertThat(names(lab.pins().resolve(AbiCheck.hash())))
                    .hasSize(Abi.maps().size());
            assertThat(dataplane.flowsOn(1)).as(when).isEqualTo(conversations.size());
            assertThat(expiryPausedUntil()).as(when).isZero();
        }
        Set<Integer> earlierMaps = Set.copyOf(maps);
        Set<Integer> earlierPrograms = Set.copyOf(programs);
        maps.clear();
        programs.clear();
        note();
        Set<Integer> usedMaps = Set.copyOf(maps);
        Set<Integer> usedPrograms = Set.copyOf(programs);
        maps.addAll(earlierMaps);
        programs.addAll(earlierPrograms);
        assertNoneIsLeft(usedMaps, usedPrograms);
    }

    void exchange() throws IOException {
        for (TrafficLab.Conversation conversation : conversations) {
            conversation.exchange(7);
        }
    }

    /** Records the ids of all pinned or attached BPF maps and programs, for a later leak check. */
    void note() {
        List<Path> pins = PinDirectory.children(lab.pins()).stream()
                .flatMap(directory -> PinDirectory.children(directory).stream())
                .toList();
        for (Path pin : pins) {
            if (pin.getParent().endsWith("links")) {
                try (BpfLink link = BpfLink.open(pin);
                        BpfProgram program = BpfProgram.ofId(link.info().programId())) {
                    programs.add(link.info().programId());
                    for (int map : MapIds.usedBy(program)) {
                        maps.add(map);
                    }
                }
            } else {
                try (BpfMap map = BpfMap.open(pin)) {
                    maps.add(map.info().id());
                }
            }
        }
    }

    /** Asserts that no BPF map or program has leaked. It polls, because the kernel frees them asynchronously. */
    void assertNoneIsLeft(Set<Integer> usedMaps, Set<Integer> usedPrograms) {
        maps.removeAll(usedMaps);
        programs.removeAll(usedPrograms);
        TrafficLab.await(() -> {
            maps.removeIf(id -> isGone(() -> MapIds.open(id)));
            programs.removeIf(id -> isGone(() -> BpfProgram.ofId(id)));
            return maps.isEmpty() && programs.isEmpty();
        });
        maps.addAll(usedMaps);
        programs.addAll(usedPrograms);
    }

    private interface Opening {
        AutoCloseable open();
    }

    private static boolean isGone(Opening opening) {
        try {
            opening.open().close();
            return false;
        } catch (KernelException gone) {
            return true;
        } catch (Exception impossible) {
            throw new AssertionError(impossible);
        }
    }

    private static Set<String> names(Path directory) {
        return PinDirectory.children(directory).stream().map(PinDirectory::name).collect(Collectors.toSet());
    }
}
