package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.dataplane.upgrade.Takeover.Step;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.stats.EventSource;
import io.weir.stats.RawEvent;
import io.weir.testing.LabTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests crashes during a takeover, in which a new process migrates the running data path's flows to new BPF maps. */
@LabTest
class TakeoverTest extends TakeoverFixture {

    private static final Path OTHER_ABI = Path.of("0123456789ab");

    /** The changes that force Weir to copy its flows to new BPF maps at startup. */
    enum Change {
        ABI,
        SIZE
    }

    @ParameterizedTest(name = "another {0}, {1}")
    @CsvSource("ABI, NATIVE")
    void no_flow_is_lost_if_an_upgrade_crashes_after_any_step(Change change, XdpMode mode) throws Exception {
        crashAfterEachStep(change, mode);
    }

    @ParameterizedTest(name = "another {0}, {1}")
    @CsvSource({"SIZE, TC", "SIZE, NATIVE", "ABI, TC"})
    @Tag("slow")
    void flows_survive_a_crash_during_a_resize_or_upgrade(Change change, XdpMode mode) throws Exception {
        crashAfterEachStep(change, mode);
    }

    private void crashAfterEachStep(Change change, XdpMode mode) throws Exception {
        start(mode);
        connections.add(lab.new Connection(server, TrafficLab.VIP));
        List<Step> crashSteps = new ArrayList<>();
        for (boolean crashed = true; crashed; ) {
            recordObjectIds();
            Settings settings = prepareMigration(change, crashSteps.size());
            crashed = crashAtNextStep(crashSteps, settings);
            assertExpiryResumes();
            exchange();
            connections.add(lab.new Connection(server, TrafficLab.VIP));
            exchange();
            recordObjectIds();
            restart(settings, crashSteps);
        }
        assertThat(crashSteps).startsWith(Step.MADE, Step.COPIED, Step.ANNOUNCED, Step.REPLACED);
        assertThat(crashSteps).endsWith(Step.RETIRED, Step.ENFORCED, Step.TIDIED);
        detach();
        assertNoLeaks(Set.of(), Set.of());
    }

    @Test
    @Order(1)
    void a_flow_opened_during_an_upgrade_is_counted_and_expires_normally() throws Exception {
        start(XdpMode.NATIVE);
        connections.add(lab.new Connection(server, TrafficLab.VIP));
        Settings settings = prepareMigration(Change.ABI, 0);
        try (KernelDataplane dataplane = lab.inNamespace("lb", () -> TrafficLab.reopen(settings, this::connectAfter))) {
            exchange();
            assertThat(connections).hasSize(3);
            assertThat(dataplane.counters().active(1)).isEqualTo(3);
            assertThat(dataplane.counters().expiry().flows()).isEqualTo(3);
            long slices = dataplane.counters().expiry().slices();
            TrafficLab.await(() -> dataplane.counters().expiry().slices() > slices);
            for (TrafficLab.Connection connection : connections) {
                connection.disconnect();
            }
            TrafficLab.awaitZero(() -> dataplane.counters().expiry().flows());
            assertThat(dataplane.counters().active(1)).isZero();
            assertThat(ConfirmedFlows.of(dataplane)).isEmpty();
        }
    }

    /** Opens a connection at two points of the migration: before the programs switch to the new maps, and after. */
    private void connectAfter(Step step) {
        if (step == Step.COPIED || step == Step.EXPIRY) {
            try {
                connections.add(lab.new Connection(server, TrafficLab.VIP));
                connections.getLast().exchange(7);
            } catch (Exception e) {
                throw new AssertionError("cannot connect after " + step, e);
            }
        }
    }

    /**
     * The case {@code Change.ABI} must run first, because it creates a new event buffer. This test would otherwise
     * count the previous test's events.
     */
    @ParameterizedTest(name = "another {0}")
    @EnumSource(Change.class)
    @Order(2)
    void a_flow_that_ends_while_the_table_is_copied_produces_exactly_one_close_event(Change change) throws Exception {
        closeConnections();
        for (int i = 0; i < 4; i++) {
            connections.add(lab.new Connection(server, TrafficLab.VIP));
        }
        Settings settings = prepareMigration(change, 0);
        Path oldMaps = lab.pinPath().resolve(change == Change.ABI ? OTHER_ABI.toString() : Abi.HASH);
        try (KernelDataplane dataplane =
                lab.inNamespace("lb", () -> TrafficLab.reopen(settings, step -> closeFlowsAfter(step, oldMaps)))) {
            assertThat(connections).hasSize(6);
            for (TrafficLab.Connection connection : connections) {
                connection.disconnect();
            }
            TrafficLab.awaitZero(() -> recordCount());
            TrafficLab.awaitZero(() -> dataplane.counters().expiry().flows());
            TrafficLab.awaitZero(() -> dataplane.counters().active(1));
            TrafficLab.awaitZero(() -> dataplane.counters().open(1, 1));
            List<RawEvent> events = new ArrayList<>();
            try (EventSource source = dataplane.events()) {
                source.read(events::add, 100);
            }
            if (change == Change.ABI) {
                // Expect no end event for connection 4. It closed before the switch to the new BPF maps, so its event
                // went to the old ring buffer.
                connections.remove(4);
            }
            assertThat(events)
                    .filteredOn(event -> event.change() instanceof RawEvent.End)
                    .extracting(event -> event.client().port())
                    .containsExactlyInAnyOrderElementsOf(connections.stream()
                            .map(TrafficLab.Connection::clientPort)
                            .toList());
        }
    }

    /**
     * Closes two connections, and waits for their flows to time out. Acts only at the migration steps before and after
     * the switch to the new BPF programs.
     */
    private void closeFlowsAfter(Step step, Path oldMaps) {
        if (step != Step.COPIED && step != Step.EXPIRY) {
            return;
        }
        try (BpfMap expiry = BpfMap.open(oldMaps.resolve(MapShape.EXPIRY_STATE));
                BpfMap parameters = BpfMap.open(oldMaps.resolve(MapShape.SETTINGS));
                SettingsTable settings = new SettingsTable(parameters)) {
            connections.add(lab.new Connection(server, TrafficLab.VIP));
            connections.getLast().disconnect();
            connections.get(step == Step.COPIED ? 0 : 1).disconnect();
            long closedJiffies = new Counters(_ -> expiry).jiffies();
            TrafficLab.await(() -> new Counters(_ -> expiry).jiffies() - closedJiffies
                    > 2L * settings.jiffies().hz());
        } catch (Exception e) {
            throw new AssertionError("cannot close flows after " + step, e);
        }
    }

    /** Counts the flow records in the current BPF flow map, except for half-open flows. */
    private int recordCount() {
        int[] count = {0};
        try (BpfMap map = BpfMap.open(lab.pinPath().resolve(Abi.HASH).resolve(MapShape.FLOWS))) {
            FlowTable.walkRecords(map, stored -> {
                count[0] += stored.state().isHalfOpen() ? 0 : 1;
                return true;
            });
        }
        return count[0];
    }

    @Test
    void flows_survive_an_upgrade_that_follows_an_interrupted_migration() throws Exception {
        start(XdpMode.TC);
        connections.add(lab.new Connection(server, TrafficLab.VIP));
        List<Step> crashSteps = new ArrayList<>(List.of(Step.MADE, Step.COPIED));
        assertThat(crashAtNextStep(crashSteps, lab.settings().withMaxConnections(20_000)))
                .isTrue();
        assertThat(crashSteps).endsWith(Step.ANNOUNCED);
        for (Path set : PinDirectory.children(lab.pinPath())) {
            if (MapSets.isSet(set)) {
                String otherAbiName = PinDirectory.name(set).replace(Abi.HASH, OTHER_ABI.toString());
                Files.move(set, set.resolveSibling(otherAbiName));
            }
        }
        connections.add(lab.new Connection(server, TrafficLab.VIP));
        restart(lab.settings(), crashSteps);
    }

    /**
     * Asserts that the flow expiry timer resumes soon. A map migration pauses this timer, and a crash during the
     * migration must not leave it paused.
     */
    private void assertExpiryResumes() {
        List<Path> sets = PinDirectory.children(lab.pinPath()).stream()
                .filter(MapSets::isSet)
                .toList();
        for (Path set : sets) {
            try (BpfMap expiry = BpfMap.open(set.resolve(MapShape.EXPIRY_STATE));
                    BpfMap map = BpfMap.open(set.resolve(MapShape.SETTINGS));
                    MappedArray memory = map.map();
                    SettingsTable settings = new SettingsTable(map)) {
                int pausedUntilJiffies = memory.readInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset());
                assertThat(pausedUntilJiffies == 0
                                || pausedUntilJiffies - (int) new Counters(_ -> expiry).jiffies()
                                        <= (NodeAbi.EXPIRY_PAUSE_SECONDS + 1)
                                                * settings.jiffies().hz())
                        .as("the expiry pause of " + set)
                        .isTrue();
            }
        }
    }

    /**
     * Prepares a restart that must migrate the flows to new BPF maps. Returns the settings for the restart.
     *
     * <ul>
     *   <li>{@code ABI} simulates an upgrade, by renaming the directory of the pinned maps.
     *   <li>{@code SIZE} resizes the flow table, by changing the connection limit.
     * </ul>
     */
    private Settings prepareMigration(Change change, int round) throws IOException {
        if (change == Change.ABI) {
            Files.move(lab.pinPath().resolve(Abi.HASH), lab.pinPath().resolve(OTHER_ABI));
            return lab.settings();
        }
        return lab.settings().withMaxConnections(round % 2 == 0 ? 50_000 : 1000);
    }
}
