package io.weir.dataplane.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.BaseAbi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.flows.FlowCommands;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.host.MapSets;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.LoadedObjects;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.Btf;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

@KernelTest
class MigrationTest {

    /** The C source of an older layout of the BPF map expiry_state, with the flow count at a different offset. */
    private static final String OLD_EXPIRY_SOURCE = """
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>
            struct expiry { __u64 examined[3]; __s64 flows; };
            struct {
                __uint(type, BPF_MAP_TYPE_ARRAY);
                __uint(max_entries, 1);
                __type(key, __u32);
                __type(value, struct expiry);
            } expiry_state SEC(".maps");
            """;

    @Test
    void the_flow_count_can_be_read_from_an_old_map_layout() {
        try (BpfObject oldObject = BpfObject.open("earlier", Clang.compileBpf(OLD_EXPIRY_SOURCE));
                Arena arena = Arena.ofConfined()) {
            oldObject.load();
            try (BpfMap expiry = oldObject.map(MapShape.EXPIRY_STATE).loaded()) {
                MemorySegment value = arena.allocate(expiry.valueSize(), 8);
                value.set(ValueLayout.JAVA_LONG, 24, 7);
                expiry.update(arena.allocate(4, 4), value);
                assertThat(Migration.flowCount(new MapSets.Opened(Map.of(MapShape.EXPIRY_STATE, expiry), false)))
                        .isEqualTo(7);
            }
        }
    }

    @Test
    void only_known_flow_layouts_are_accepted() {
        assertThat(FlowRecordReader.isKnown(FlowAbi.Flow.LAYOUT)).isTrue();
        assertThat(FlowRecordReader.isKnown(releasedLayout("scales"))).isTrue();
        assertThat(FlowRecordReader.isKnown(releasedLayout("pad"))).isTrue();
        assertThat(FlowRecordReader.isKnown(releasedLayout("colour"))).isFalse();
    }

    @Test
    void the_flow_struct_is_backward_compatible() {
        assertThat(releasedLayout("scales").fields())
                .filteredOn(field -> !Set.of("hop", "asked").contains(field.name()))
                .isSubsetOf(FlowAbi.Flow.LAYOUT.fields());
    }

    @Test
    void the_flow_layout_of_the_third_release_is_recognized() {
        Layout released =
                Layout.of(Btf.ofObject(Clang.compileBpf("""
                #include <linux/types.h>
                struct flow {
                    __be32 client; __be16 client_port; __u8 state, flags; __be32 vip; __be16 vip_port; __u8 protocol, family;
                    __be32 address; __be16 port; __u16 target; __u32 seen, created;
                    union { __u32 acknowledgment, fin_acknowledgment, sequence_offset, target_checked, udp_timeout, retries; };
                    __u8 proxy[3], owner;
                    union { __u64 client_hop; struct tunnel { __u16 port; __u8 family, source; } tunnel; };
                    union { __u64 recent_totals; __u32 syn_time, handshake; };
                    __be16 source_port; __u8 source, mode; __u16 hop_checked; __u8 answered, scales;
                } record;
                """)).struct("flow").orElseThrow());
        assertThat(FlowRecordReader.isKnown(released)).isTrue();
    }

    private static Layout releasedLayout(String lastField) {
        return Layout.of(Btf.ofObject(Clang.compileBpf("""
                #include <linux/types.h>
                struct flow {
                    __be32 client; __be16 client_port; __u8 state, flags; __be32 vip; __be16 vip_port; __u8 protocol, family;
                    __be32 address; __be16 port; __u16 target; __u32 seen, created, acknowledgment; __u8 proxy[3], owner;
                    struct hop { __u32 words[5]; } hop; __u16 asked; __u8 answered, %s;
                } record;
                """.formatted(lastField)))
                .struct("flow")
                .orElseThrow());
    }

    @Test
    void an_upgrade_copies_no_flows_if_both_versions_share_the_flow_table() {
        try (BpfObjects objects = LoadedObjects.load(StubPrograms.files(), new Sizes(1), Map.of());
                FlowCommands commands = new FlowCommands(objects)) {
            long now = commands.now();
            Jiffies jiffies = initialize(objects, now);
            long idleJiffies = 2L * jiffies.hz();
            insert(objects, commands, FlowState.SYN_SENT, now - idleJiffies, 0);
            Migration migration = new Migration(new MapSets.Opened(objects.maps(), true), objects, commands);
            migration.copyFlows();
            migration.copyChangedFlows(0);
            List<Long> lastSeen = new ArrayList<>();
            FlowTable.walkRecords(objects.map(MapShape.FLOWS), stored -> lastSeen.add(stored.get(FlowAbi.Flow.SEEN)));
            assertThat(lastSeen).hasSize(1);
            assertThat((int) (commands.now() - lastSeen.getFirst())).isGreaterThanOrEqualTo((int) idleJiffies);
        }
    }

    @Test
    void a_flow_survives_a_failover_during_an_upgrade() {
        try (BpfObjects old = LoadedObjects.load(StubPrograms.files(), new Sizes(1), Map.of());
                BpfObjects objects = LoadedObjects.load(StubPrograms.files(), new Sizes(1), Map.of());
                FlowCommands oldCommands = new FlowCommands(old);
                FlowCommands commands = new FlowCommands(objects)) {
            initialize(old, commands.now());
            Jiffies jiffies = initialize(objects, commands.now());
            Migration migration = new Migration(new MapSets.Opened(old.maps(), true), objects, commands);

            migration.copyFlows();
            insert(old, oldCommands, FlowState.ESTABLISHED, commands.now() - 60L * jiffies.hz(), 0);
            migration.copyReplicas();

            List<FlowState> copied = new ArrayList<>();
            FlowTable.walkRecords(objects.map(MapShape.FLOWS), stored -> copied.add(stored.state()));
            assertThat(copied).containsExactly(FlowState.ESTABLISHED);
        }
    }

    /** Without PROBE_INHERITED, a connection whose first FIN went through the previous master would count as open for hours. */
    @Test
    void a_flow_that_was_taken_over_from_a_peer_stays_marked_for_keepalive_probes() {
        try (BpfObjects old = LoadedObjects.load(StubPrograms.files(), new Sizes(1), Map.of());
                BpfObjects objects = LoadedObjects.load(StubPrograms.files(), new Sizes(1), Map.of());
                FlowCommands oldCommands = new FlowCommands(old);
                FlowCommands commands = new FlowCommands(objects)) {
            initialize(old, commands.now());
            initialize(objects, commands.now());
            insert(old, oldCommands, FlowState.ESTABLISHED, commands.now(), FlowAbi.PROBE_INHERITED);

            new Migration(new MapSets.Opened(old.maps(), true), objects, commands).copyFlows();

            List<Integer> probes = new ArrayList<>();
            FlowTable.walkRecords(
                    objects.map(MapShape.FLOWS), stored -> probes.add(stored.getInt(FlowAbi.Flow.PROBES)));
            assertThat(probes).containsExactly(FlowAbi.PROBE_INHERITED);
        }
    }

    private static Jiffies initialize(BpfObjects objects, long now) {
        Jiffies jiffies = Jiffies.calibrate(now, System.nanoTime());
        try (SettingsTable settings = new SettingsTable(objects.map(MapShape.SETTINGS))) {
            settings.writeTimeouts(Settings.Timeouts.DEFAULT, jiffies);
            settings.initialize(
                    jiffies, new Sizes(1), objects.map(MapShape.FLOWS).info().maxEntries());
        }
        return jiffies;
    }

    /** Inserts a connection whose only packet arrived at the given time. */
    private static void insert(BpfObjects objects, FlowCommands commands, FlowState state, long lastSeen, int probes) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
            TargetAbi.Target.FAMILY.set(target, BaseAbi.FAMILY_V4);
            objects.map(MapShape.TARGETS).update(arena.allocate(4, 4), target);
        }
        Flow.Peer client = new Flow.Peer(IpAddress.parse("10.0.1.2"), 40000);
        Flow.Peer vip = new Flow.Peer(IpAddress.parse("10.0.1.1"), 80);
        OldFlow flow = new OldFlow(
                client,
                vip,
                vip,
                Protocol.TCP.number(),
                state,
                0,
                0,
                0,
                0,
                0,
                0,
                lastSeen,
                lastSeen,
                OldFlow.NO_TOTALS,
                OldFlow.Translation.NONE,
                probes);
        List<Integer> results = new ArrayList<>();
        long now = commands.now();
        FlowCommands.Batch<OldFlow> batch = commands.batch(
                (entry, command) -> entry.write(command, entry.state(), now), (entry, result) -> results.add(result));
        batch.add(flow);
        batch.run();
        assertThat(results).containsExactly(FlowCommandAbi.ORDER_DONE);
    }
}
