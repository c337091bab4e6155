package io.weir.dataplane.maps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.ObjectFiles;
import io.weir.dataplane.abi.Sizes;
import io.weir.lab.Await;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapIds;
import io.weir.linux.bpf.MapInfo;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

@KernelTest
class BpfObjectsTest {

    private static final Sizes SIZES = new Sizes(50_000, true, 0);

    private static BpfObjects objects;

    @BeforeAll
    static void load() {
        objects = LoadedObjects.load(ObjectFiles.bundled(), SIZES, Map.of());
    }

    @AfterAll
    static void close() {
        objects.close();
    }

    @Test
    void all_bpf_programs_load_and_share_one_set_of_maps() {
        int settingsMapId = objects.map(MapShape.SETTINGS).info().id();
        for (String program : List.of(BpfObjects.XDP, BpfObjects.INGRESS, BpfObjects.EXPIRE)) {
            assertThat(MapIds.usedBy(objects.program(program))).as(program).contains(settingsMapId);
        }
        assertThat(MapIds.usedBy(objects.program(BpfObjects.EGRESS)))
                .contains(
                        objects.map(MapShape.TC_PROGRAM).info().id(),
                        objects.map(MapShape.EGRESS_FLAG).info().id());
        assertThat(MapIds.usedBy(objects.program(BpfObjects.FLOW_COMMANDS)))
                .contains(objects.map(MapShape.EXPIRY_STATE).info().id());
        Abi.maps().forEach(shape -> {
            MapInfo info = objects.map(shape.name()).info();
            assertThat(info.type()).as(shape.name()).isEqualTo(shape.type());
            assertThat(info.keySize()).as(shape.name()).isEqualTo(shape.keySize());
            assertThat(info.valueSize()).as(shape.name()).isEqualTo(shape.valueSize());
        });
    }

    @Test
    void maps_have_the_requested_sizes() {
        assertThat(objects.map(MapShape.FLOWS).info().maxEntries()).isEqualTo(4672);
        assertThat(objects.map(MapShape.TOTALS).info().maxEntries()).isEqualTo(50_000);
    }

    @Test
    void the_loader_creates_a_new_map_unless_one_is_supplied() {
        try (BpfMap flows = objects.map(MapShape.FLOWS).duplicate();
                BpfObjects second = LoadedObjects.load(StubPrograms.files(), SIZES, Map.of(MapShape.FLOWS, flows))) {
            objects.startExpiry();
            second.startExpiry();
            assertThat(second.map(MapShape.FLOWS).info().id())
                    .isEqualTo(flows.info().id());
            assertThat(second.map(MapShape.TOTALS).info().id())
                    .isNotEqualTo(objects.map(MapShape.TOTALS).info().id());
        }
    }

    @Test
    void two_copies_of_the_bpf_programs_can_both_restart_their_shared_expiry_timer() {
        try (BpfObjects second = LoadedObjects.load(StubPrograms.files(), SIZES, objects.maps())) {
            for (int i = 0; i < 1000; i++) {
                objects.startExpiry();
                second.startExpiry();
            }
        }
    }

    @Test
    void arp_packet_is_passed_to_the_kernel() {
        byte[] packet = new byte[60];
        packet[12] = 0x08;
        packet[13] = 0x06; // ARP
        assertThat(io.weir.linux.bpf.TestRun.packet(packet)
                        .run(objects.program(BpfObjects.XDP))
                        .action())
                .isEqualTo(2);
    }

    @Test
    void closing_releases_preloaded_programs() {
        BpfObjects closed = LoadedObjects.load(ObjectFiles.bundled(), SIZES, Map.of());
        int settingsMapId = closed.map(MapShape.SETTINGS).info().id();
        closed.preload(BpfObjects.XDP);

        closed.close();

        Await.until(
                "no program holds the maps",
                () -> catchThrowable(() -> MapIds.open(settingsMapId).close()) != null);
        assertThatThrownBy(() -> closed.program(BpfObjects.XDP).close()).isInstanceOf(IllegalStateException.class);
    }
}
