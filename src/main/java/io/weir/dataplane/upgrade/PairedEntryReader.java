package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;

/**
 * Reads the flow tables of Weir's first release. That layout has two entries per flow (one for each direction), one
 * table per address family, and a separate table for half-open flows. Fields are found by name in the kernel's BTF, so
 * that all variants of the layout can be read.
 */
final class PairedEntryReader implements OldFlowReader {

    /**
     * A flow is busy if its client has sent a packet within this time. A busy flow is not about to time out, so there
     * is no need to look up the time of its last reply.
     */
    private static final long BUSY_SECONDS = 10;

    private final Map<String, BpfMap> maps;

    /** Caches the table readers for {@link #contains}, because creating a reader parses the BTF, which is slow. */
    private final Map<IpAddress.Family, TableReader> readers = new EnumMap<>(IpAddress.Family.class);

    PairedEntryReader(Map<String, BpfMap> maps) {
        this.maps = maps;
    }

    private Optional<BpfMap> map(String name) {
        return Optional.ofNullable(maps.get(name));
    }

    @Override
    public void forEach(Consumer<OldFlow> consumer) {
        for (IpAddress.Family family : IpAddress.Family.values()) {
            map(tableName(family)).ifPresent(table -> {
                try (Arena arena = Arena.ofConfined()) {
                    TableReader entries = new TableReader(family, table, arena);
                    table.forEach((key, value) -> entries.read(key, value).ifPresent(consumer));
                }
            });
        }
        map("half_open_flows").ifPresent(table -> forEachHalfOpen(table, consumer));
    }

    @Override
    public void forEachReplica(ObjIntConsumer<OldFlow> consumer) {
        map("shadows4").ifPresent(table -> forEachReplica(table, IpAddress.Family.V4, consumer));
        map("shadows6").ifPresent(table -> forEachReplica(table, IpAddress.Family.V6, consumer));
    }

    private static void forEachReplica(BpfMap table, IpAddress.Family family, ObjIntConsumer<OldFlow> consumer) {
        Layout keys = OldLayouts.key(table);
        Layout values = OldLayouts.value(table);
        table.forEach((key, value) -> {
            OldFlow replica = new OldFlow(
                    peer(keys, "client", "client_port", key, family),
                    peer(values, "vip", "vip_port", value, family),
                    peer(values, "target", "target_port", value, family),
                    keys.field("protocol").getInt(key),
                    FlowState.SHADOWED,
                    0,
                    0,
                    (int) number(values.field("proxy"), value),
                    0,
                    0,
                    0,
                    values.field("heard").get(value),
                    values.field("created").get(value),
                    OldFlow.NO_TOTALS,
                    OldFlow.Translation.NONE,
                    0);
            int owner = values.field("owner").getInt(value);
            if (owner != 0) { // skip deleted replicas, whose owner is 0
                consumer.accept(replica, owner);
            }
        });
    }

    /** Reads a number that some versions store as a little-endian byte array. */
    private static long number(Field field, MemorySegment entry) {
        long number = 0;
        for (int i = field.count() - 1; i >= 0; i--) {
            number = number << Byte.SIZE | field.get(entry, i);
        }
        return number;
    }

    @Override
    public boolean contains(Flow.Peer client, Flow.Peer vip, int protocol) {
        IpAddress.Family family = client.address().family();
        BpfMap table = maps.get(tableName(family));
        return table == null
                || readers.computeIfAbsent(family, _ -> new TableReader(family, table, Arena.ofAuto()))
                        .lookup(client, vip, protocol);
    }

    private static String tableName(IpAddress.Family family) {
        return family == IpAddress.Family.V4 ? "flows4" : "flows6";
    }

    private final class TableReader {
        private final IpAddress.Family family;
        private final BpfMap table;
        private final Optional<BpfMap> totals;
        private final Layout keys;
        private final Layout values;
        private final MemorySegment key;
        private final MemorySegment value;
        private final MemorySegment counters;
        private final long now =
                map(MapShape.EXPIRY_STATE).map(PairedEntryReader::clock).orElse(0L);
        private final long busyJiffies;

        TableReader(IpAddress.Family family, BpfMap table, Arena arena) {
            this.family = family;
            this.table = table;
            this.totals = map(family == IpAddress.Family.V4 ? "totals4" : "totals6");
            this.keys = OldLayouts.key(table);
            this.values = OldLayouts.value(table);
            this.key = arena.allocate(table.keySize(), 8);
            this.value = arena.allocate(table.valueSize(), 8);
            this.counters = arena.allocate(16, 8);
            this.busyJiffies =
                    BUSY_SECONDS * Jiffies.calibrate(now, System.nanoTime()).hz();
        }

        boolean lookup(Flow.Peer source, Flow.Peer destination, int protocol) {
            writeKey(source, destination, protocol);
            return table.lookup(key, value);
        }

        private void writeKey(Flow.Peer source, Flow.Peer destination, int protocol) {
            key.fill((byte) 0);
            Addresses.write(key, keys.field("source"), source.address());
            Addresses.write(key, keys.field("destination"), destination.address());
            keys.field("source_port").set(key, source.port());
            keys.field("destination_port").set(key, destination.port());
            keys.field("protocol").set(key, protocol);
        }

        /** Decodes a flow from its client-to-target map entry. Empty if the entry is for replies or was removed. */
        Optional<OldFlow> read(MemorySegment entryKey, MemorySegment entry) {
            FlowState state = FlowState.of(values.field("state").getInt(entry));
            if (values.field("direction").getInt(entry) != FlowAbi.DIRECTION_FORWARD || state == FlowState.NONE) {
                return Optional.empty();
            }
            Flow.Peer client = peer(keys, "source", "source_port", entryKey, family);
            Flow.Peer vip = peer(keys, "destination", "destination_port", entryKey, family);
            Flow.Peer target = peer(values, "address", "port", entry, family);
            int protocol = keys.field("protocol").getInt(entryKey);
            int flags = values.field("flags").getInt(entry);
            long seen = values.field("seen").get(entry);
            Flow.Totals counts = totals(client, vip, target, protocol);
            boolean isBusyEstablished =
                    state == FlowState.ESTABLISHED && flags == 0 && (int) (now - seen) < busyJiffies;
            boolean hasReply = !isBusyEstablished && lookup(target, client, protocol);
            long replySeen = hasReply ? values.field("seen").get(value) : seen;
            return Optional.of(new OldFlow(
                    client,
                    vip,
                    target,
                    protocol,
                    state,
                    flags,
                    0,
                    (int) number(values.field("proxy"), entry),
                    values.field("target").getInt(entry),
                    // The first release stored the ACK number's low bytes in the "proxy" field of the reply entry.
                    hasReply ? number(values.field("proxy"), value) : 0,
                    0,
                    (int) (replySeen - seen) > 0 ? replySeen : seen,
                    values.field("created").get(entry),
                    counts,
                    OldFlow.Translation.NONE,
                    0));
        }

        private Flow.Totals totals(Flow.Peer client, Flow.Peer vip, Flow.Peer target, int protocol) {
            if (totals.isEmpty()) {
                return OldFlow.NO_TOTALS;
            }
            long[] toTarget = count(client, vip, protocol);
            long[] toClient = toTarget[0] == 0 ? toTarget : count(target, client, protocol);
            return new Flow.Totals(toTarget[0], toTarget[1], toClient[0], toClient[1]);
        }

        private long[] count(Flow.Peer source, Flow.Peer destination, int protocol) {
            writeKey(source, destination, protocol);
            return totals.orElseThrow().lookup(key, counters) ? counters.toArray(ValueLayout.JAVA_LONG) : new long[2];
        }
    }

    private static Flow.Peer peer(
            Layout layout, String address, String port, MemorySegment struct, IpAddress.Family family) {
        return Addresses.peer(struct, layout.field(address), layout.field(port), family);
    }

    private static long clock(BpfMap expiry) {
        return OldLayouts.value(expiry).field("jiffies").get(expiry.get(0));
    }

    private static void forEachHalfOpen(BpfMap table, Consumer<OldFlow> consumer) {
        Layout bucket = OldLayouts.value(table);
        Layout entries = OldLayouts.named(table, "half_open");
        Field tags = bucket.field("tag");
        table.forEach((index, value) -> {
            for (int slot = 0; slot < tags.count(); slot++) {
                if (tags.get(value, slot) != 0) {
                    long seen = bucket.field("seen").get(value, slot);
                    consumer.accept(halfOpen(entries, bucket.field("entries").slice(value, slot), seen));
                }
            }
        });
    }

    private static OldFlow halfOpen(Layout layout, MemorySegment entry, long seen) {
        IpAddress.Family family = Addresses.family(layout.field("family").getInt(entry));
        FlowState state = FlowState.of(layout.field("state").getInt(entry));
        Flow.Peer vip = peer(layout, "vip", "vip_port", entry, family);
        return new OldFlow(
                peer(layout, "client", "client_port", entry, family),
                vip,
                vip, // a placeholder for the target's address; only the target's index is used
                layout.field("protocol").getInt(entry),
                switch (state) {
                    case ESTABLISHED -> FlowState.GUEST;
                    case CLOSING -> FlowState.GUEST_CLOSING;
                    default -> state;
                },
                state == FlowState.PICKED_UP_FIN ? FlowAbi.FLOW_FIN_CLIENT : 0,
                layout.field("answered").getInt(entry),
                layout.field("proxy").getInt(entry),
                layout.field("target").getInt(entry),
                layout.field("acknowledgment").get(entry),
                0,
                seen,
                layout.field("created").get(entry),
                OldFlow.NO_TOTALS,
                OldFlow.Translation.NONE,
                0);
    }
}
