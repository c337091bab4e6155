package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.dataplane.abi.AbiCheck;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.Takeover.Step;
import io.weir.dataplane.upgrade.Takeover.Steps;
import io.weir.engine.DataplaneException;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MapIds;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Flow;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.stats.EventSource;
import io.weir.stats.RawEvent;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests crashes during a takeover, in which a new process migrates the running data path's flows to new BPF maps. */
@LabTest
class TakeoverTest {

    private static final Path OTHER_ABI = Path.of("0123456789ab");

    private final TrafficLab lab = new TrafficLab("to");
    private final List<TrafficLab.Conversation> conversations = new ArrayList<>();
    private final Set<Integer> maps = new TreeSet<>();
    private final Set<Integer> programs = new TreeSet<>();

    /** The reasons for which a starting process must copy the flows to new BPF maps. */
    enum Change {
        SIZE,
        ABI
    }

    /** Thrown between two migration steps to simulate a crash of the process. */
    private static final class Killed extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    @AfterEach
    void cleanUp() throws Exception {
        for (TrafficLab.Conversation conversation : conversations) {
            conversation.close();
        }
        lab.takeDown();
    }

    @ParameterizedTest(name = "another {0}, {1}")
    @CsvSource("ABI, NATIVE")
    void forwarding_continues_and_no_flow_is_lost_if_a_migration_crashes_after_any_step(Change change, XdpMode mode)
            throws Exception {
        killAfterEachStep(change, mode);
    }

    @ParameterizedTest(name = "another {0}, {1}")
    @CsvSource({"SIZE, TC", "SIZE, NATIVE", "ABI, TC"})
    @Tag("slow")
    void a_migration_survives_a_crash_after_any_step_in_tc_and_native_xdp_mode(Change change, XdpMode mode)
            throws Exception {
        killAfterEachStep(change, mode);
    }

    private void killAfterEachStep(Change change, XdpMode mode) throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(mode, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            List<Step> killedAfter = new ArrayList<>();
            for (boolean killed = true; killed; ) {
                note();
                Settings settings = prepare(change, killedAfter.size());
                killed = killAfter(killedAfter, settings);
                assertExpiryResumes();
                exchange();
                conversations.add(lab.new Conversation(server, TrafficLab.VIP));
                exchange();
                note();
                restart(settings, killedAfter);
            }
            assertThat(killedAfter).startsWith(Step.MADE, Step.COPIED, Step.ANNOUNCED, Step.REPLACED);
            assertThat(killedAfter).endsWith(Step.RETIRED, Step.ENFORCED, Step.TIDIED);
        }
        lab.inside("lb", () -> Detach.everythingUnder(lab.pins()));
        assertNoneIsLeft(Set.of(), Set.of());
    }

    @Test
    void a_restart_finishes_an_interrupted_map_migration_and_then_applies_a_new_connection_limit() throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            List<Step> killedAfter = new ArrayList<>(List.of(Step.MADE, Step.COPIED));
            killAfter(killedAfter, lab.settings().withMaxConnections(2000));
            assertThat(new PinDirectory(lab.pins()).sets().isInterrupted()).isTrue();

            Settings settings = lab.settings().withMaxConnections(3000);
            restart(settings, killedAfter);

            try (BpfMap flows = BpfMap.open(lab.pins().resolve(AbiCheck.hash()).resolve(MapShape.FLOWS))) {
                assertThat(Sizes.of(settings).of(MapShape.FLOWS))
                        .contains(flows.info().maxEntries());
            }
        }
    }

    @Test
    void a_flow_opened_during_an_upgrade_is_counted_and_expires_normally() throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(XdpMode.NATIVE, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            Settings settings = prepare(Change.ABI, 0);
            try (KernelDataplane dataplane =
                    lab.inside("lb", () -> TrafficLab.reopen(settings, step -> converseAfter(step, server)))) {
                exchange();
                assertThat(conversations).hasSize(3);
                assertThat(dataplane.counters().active(1)).isEqualTo(3);
                assertThat(dataplane.counters().expiry().flows()).isEqualTo(3);
                long slices = dataplane.counters().expiry().slices();
                TrafficLab.await(() -> dataplane.counters().expiry().slices() > slices);
                for (TrafficLab.Conversation conversation : conversations) {
                    conversation.hangUp();
                }
                TrafficLab.await(() -> dataplane.counters().expiry().flows() == 0);
                assertThat(dataplane.counters().active(1)).isZero();
                assertThat(ConfirmedFlows.of(dataplane)).isEmpty();
            }
        }
    }

    /** Opens a connection at two points of the migration: before the programs switch to the new maps, and after. */
    private void converseAfter(Step step, ServerSocket server) {
        if (step == Step.COPIED || step == Step.EXPIRY) {
            try {
                conversations.add(lab.new Conversation(server, TrafficLab.VIP));
                conversations.getLast().exchange(7);
            } catch (Exception failed) {
                throw new AssertionError("a conversation after " + step, failed);
            }
        }
    }

    @ParameterizedTest(name = "another {0}")
    @EnumSource(Change.class)
    void flows_that_end_during_a_migration_are_reported_once_and_leave_no_records(Change change) throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(XdpMode.NATIVE, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            for (int i = 0; i < 4; i++) {
                conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            }
            Settings settings = prepare(change, 0);
            Path before = lab.pins().resolve(change == Change.ABI ? OTHER_ABI.toString() : AbiCheck.hash());
            try (KernelDataplane dataplane =
                    lab.inside("lb", () -> TrafficLab.reopen(settings, step -> endAfter(step, server, before)))) {
                assertThat(conversations).hasSize(6);
                for (TrafficLab.Conversation conversation : conversations) {
                    conversation.hangUp();
                }
                TrafficLab.await(() -> records() == 0);
                assertThat(dataplane.counters().expiry().flows()).isZero();
                assertThat(dataplane.counters().active(1)).isZero();
                assertThat(dataplane.counters().open(1, 1)).isZero();
                List<RawEvent> events = new ArrayList<>();
                try (EventSource source = dataplane.events()) {
                    source.read(events::add, 100);
                }
                if (change == Change.ABI) {
                    // The end event of this connection was written to the old version's maps, which this test does not
                    // read.
                    conversations.remove(4);
                }
                assertThat(events)
                        .filteredOn(event -> event.what() instanceof RawEvent.End)
                        .extracting(event -> event.client().port())
                        .containsExactlyInAnyOrderElementsOf(conversations.stream()
                                .map(TrafficLab.Conversation::clientPort)
                                .toList());
            }
        }
    }

    /**
     * Called after each step of a migration to new BPF maps. After steps COPIED and EXPIRY, closes two connections: one
     * from before the migration, and one that is opened here. Then waits until both flows have timed out.
     */
    private void endAfter(Step step, ServerSocket server, Path before) {
        if (step != Step.COPIED && step != Step.EXPIRY) {
            return;
        }
        try (BpfMap expiry = BpfMap.open(before.resolve(MapShape.EXPIRY));
                BpfMap parameters = BpfMap.open(before.resolve(MapShape.SETTINGS));
                SettingsTable settings = new SettingsTable(parameters)) {
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            conversations.getLast().hangUp();
            conversations.get(step == Step.COPIED ? 0 : 1).hangUp();
            long closed = Counters.jiffies(expiry);
            TrafficLab.await(() ->
                    Counters.jiffies(expiry) - closed > 2L * settings.jiffies().hz());
        } catch (Exception failed) {
            throw new AssertionError("flows that end after " + step, failed);
        }
    }

    /** Counts the flow records in the current BPF flow map, except for half-open flows. */
    private int records() {
        int[] records = {0};
        try (BpfMap map = BpfMap.open(lab.pins().resolve(AbiCheck.hash()).resolve(MapShape.FLOWS))) {
            FlowTable.walkRecords(map, stored -> {
                records[0] += stored.state().isHalfOpen() ? 0 : 1;
                return true;
            });
        }
        return records[0];
    }

    @Test
    void flows_survive_an_upgrade_that_follows_an_interrupted_migration() throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            List<Step> killedAfter = new ArrayList<>(List.of(Step.MADE, Step.COPIED));
            assertThat(killAfter(killedAfter, lab.settings().withMaxConnections(20_000)))
                    .isTrue();
            assertThat(killedAfter).endsWith(Step.ANNOUNCED);
            for (Path set : PinDirectory.children(lab.pins())) {
                if (MapSets.isSet(set)) {
                    String other = PinDirectory.name(set).replace(AbiCheck.hash(), OTHER_ABI.toString());
                    Files.move(set, set.resolveSibling(other));
                }
            }
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            restart(lab.settings(), killedAfter);
        }
    }

    @Test
    void a_new_connection_limit_is_refused_if_it_is_below_the_current_flow_count() throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            for (int i = 0; i < 3; i++) {
                conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            }
            Settings less = lab.settings().withMaxConnections(2);
            assertThatThrownBy(() ->
                            lab.inside("lb", () -> TrafficLab.reopen(less, StubPrograms.files(), Steps.UNWATCHED)))
                    .isInstanceOf(DataplaneException.class)
                    .hasMessage("3 flows are established, but :max-connections is 2: set it to 3 or more,"
                            + " or wait until enough have ended");
            exchange();
            restart(lab.settings().withMaxConnections(3), List.of());
        }
    }

    @Test
    void flows_deleted_by_an_operator_do_not_prevent_lowering_the_connection_limit() throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            try (KernelDataplane dataplane =
                    lab.inside("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET))) {
                for (int i = 0; i < 2; i++) {
                    try (TrafficLab.Conversation ended = lab.new Conversation(server, TrafficLab.VIP)) {
                        ended.exchange(1);
                        dataplane.end(ConfirmedFlows.of(dataplane));
                    }
                }
            }
            try (KernelDataplane dataplane = lab.inside("lb", () -> TrafficLab.reopen(lab.settings()))) {
                conversations.add(lab.new Conversation(server, TrafficLab.VIP));
                assertThat(dataplane.counters().expiry().flows()).isEqualTo(3);
            }
            restart(lab.settings().withMaxConnections(2), List.of());
        }
    }

    @Test
    void the_old_connection_limit_stays_in_force_if_a_restart_crashes_before_it_replaces_the_bpf_programs()
            throws Exception {
        try (ServerSocket server = lab.listen(TrafficLab.TARGET)) {
            lab.inside("lb", () -> lab.open(XdpMode.TC, TrafficLab.VIP, TrafficLab.TARGET))
                    .close();
            conversations.add(lab.new Conversation(server, TrafficLab.VIP));
            Settings more = lab.settings().withMaxConnections(20_000);
            List<Step> killedAfter = new ArrayList<>(List.of(Step.MADE));
            assertThat(killAfter(killedAfter, more)).isTrue();
            assertThat(killedAfter).endsWith(Step.COPIED);
            assertThat(limits()).isEqualTo(new Sizes(1000));
            restart(more, killedAfter);
            assertThat(limits()).isEqualTo(new Sizes(20_000));
        }
    }

    /** The limits in the settings map that is in use. */
    private Sizes limits() {
        try (BpfMap map = BpfMap.open(lab.pins().resolve(AbiCheck.hash()).resolve(MapShape.SETTINGS));
                MappedArray memory = map.map()) {
            Sizes sizes = new Sizes(memory.readInt(0, NodeAbi.Settings.MAX_FLOWS.offset()));
            assertThat(memory.readInt(0, NodeAbi.Settings.HIGH_WATERMARK.offset()))
                    .isEqualTo(sizes.highWatermark());
            return sizes;
        }
    }

    private int expiryPausedUntil() {
        try (BpfMap map = BpfMap.open(lab.pins().resolve(AbiCheck.hash()).resolve(MapShape.SETTINGS));
                MappedArray memory = map.map()) {
            return memory.readInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset());
        }
    }

    /**
     * Asserts that the timer that removes expired flows resumes soon. A map migration pauses this timer, and a crash
     * during the migration must not leave it paused.
     */
    private void assertExpiryResumes() {
        List<Path> sets = PinDirectory.children(lab.pins()).stream()
                .filter(MapSets::isSet)
                .toList();
        for (Path set : sets) {
            try (BpfMap expiry = BpfMap.open(set.resolve(MapShape.EXPIRY));
                    BpfMap map = BpfMap.open(set.resolve(MapShape.SETTINGS));
                    MappedArray memory = map.map();
                    SettingsTable settings = new SettingsTable(map)) {
                int until = memory.readInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset());
                assertThat(until == 0
                                || until - (int) Counters.jiffies(expiry)
                                        <= (NodeAbi.EXPIRY_PAUSE_SECONDS + 1)
                                                * settings.jiffies().hz())
                        .as("the expiry pause of " + set)
                        .isTrue();
            }
        }
    }

    /**
     * Returns settings for the next start of the data path, and ensures that this start must copy the flows to new BPF
     * maps. For ABI, renames the map directory to look like another version's. For SIZE, changes the connection limit.
     */
    private Settings prepare(Change change, int round) throws IOException {
        if (change == Change.ABI) {
            Files.move(lab.pins().resolve(AbiCheck.hash()), lab.pins().resolve(OTHER_ABI));
            return lab.settings();
        }
        return lab.settings().withMaxConnections(round % 2 == 0 ? 50_000 : 1000);
    }

    /**
     * Runs a migration and simulates a crash. The first call crashes after step 1, the second after step 2, and so on.
     *
     * @param earlier the steps after which earlier calls crashed; this call appends its own step
     * @return false if the migration finished without a crash
     */
    private boolean killAfter(List<Step> earlier, Settings settings) throws Exception {
        int wanted = earlier.size();
        // Stub BPF programs load faster than the real ones, but forward nothing. Use them if the crash comes before
        // step REPLACED, because the new programs are not attached before that step.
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

    private void restart(Settings settings, List<Step> killedAfter) throws Exception {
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
            assertThat(names(lab.pins().resolve(AbiCheck.hash()))).hasSize(MapShape.ALL.size());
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

    private void exchange() throws IOException {
        for (TrafficLab.Conversation conversation : conversations) {
            conversation.exchange(7);
        }
    }

    /** Records the ids of all pinned or attached BPF maps and programs, for a later leak check. */
    private void note() {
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
    private void assertNoneIsLeft(Set<Integer> usedMaps, Set<Integer> usedPrograms) {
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
