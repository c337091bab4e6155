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
final class PairedFlows implements EarlierFlows {

    /**
     * Finding a flow's exact idle time takes a second lookup, for the target's last reply. That lookup is skipped for
     * an established flow whose client has sent a packet within this many seconds.
     */
    private static final long BUSY_SECONDS = 10;

    private final Map<String, BpfMap> maps;

    /** Caches the table readers for {@link #has}, because creating a reader parses the BTF, which is slow. */
    private final Map<IpAddress.Family, Entries> lookups = new EnumMap<>(IpAddress.Family.class);

    PairedFlows(Map<String, BpfMap> maps) {
        this.maps = maps;
    }

    private Optional<BpfMap> map(String name) {
        return Optional.ofNullable(maps.get(name));
    }

    @Override
    public void each(Consumer<EarlierFlow> consumer) {
        for (IpAddress.Family family : IpAddress.Family.values()) {
            map(table(family)).ifPresent(table -> {
                try (Arena arena = Arena.ofConfined()) {
                    Entries entries = new Entries(family, table, arena);
                    table.forEach((key, value) -> entries.read(key, value).ifPresent(consumer));
                }
            });
        }
        map("half_open_flows").ifPresent(table -> eachHalfOpen(table, consumer));
    }

    @Override
    public void eachReplica(ObjIntConsumer<EarlierFlow> consumer) {
        map("shadows4").ifPresent(table -> eachReplica(table, IpAddress.Family.V4, consumer));
        map("shadows6").ifPresent(table -> eachReplica(table, IpAddress.Family.V6, consumer));
    }

    private static void eachReplica(BpfMap table, IpAddress.Family family, ObjIntConsumer<EarlierFlow> consumer) {
        Layout keys = EarlierTypes.key(table);
        Layout values = EarlierTypes.value(table);
        table.forEach((key, value) -> {
            EarlierFlow replica = new EarlierFlow(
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
                    EarlierFlow.UNCOUNTED,
                    EarlierFlow.Translation.NONE);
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
    public boolean has(Flow.Peer client, Flow.Peer vip, int protocol) {
        IpAddress.Family family = client.address().family();
        BpfMap table = maps.get(table(family));
        return table == null
                || lookups.computeIfAbsent(family, _ -> new Entries(family, table, Arena.ofAuto()))
                        .lookup(client, vip, protocol);
    }

    private static String table(IpAddress.Family family) {
        return family == IpAddress.Family.V4 ? "flows4" : "flows6";
    }

    private final class Entries {
        private final IpAddress.Family family;
        private final BpfMap table;
        private final Optional<BpfMap> totals;
        private final Layout keys;
        private final Layout values;
        private final MemorySegment key;
        private final MemorySegment value;
        private final MemorySegment counted;
        private final long now =
                map(MapShape.EXPIRY_STATE).map(PairedFlows::clock).orElse(0L);
        private final long busyJiffies;

        Entries(IpAddress.Family family, BpfMap table, Arena arena) {
            this.family = family;
            this.table = table;
            this.totals = map(family == IpAddress.Family.V4 ? "totals4" : "totals6");
            this.keys = EarlierTypes.key(table);
            this.values = EarlierTypes.value(table);
            this.key = arena.allocate(table.keySize(), 8);
            this.value = arena.allocate(table.valueSize(), 8);
            this.counted = arena.allocate(16, 8);
            this.busyJiffies = BUSY_SECONDS * Jiffies.at(now, System.nanoTime()).hz();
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
        Optional<EarlierFlow> read(MemorySegment at, MemorySegment entry) {
            FlowState state = FlowState.of(values.field("state").getInt(entry));
            if (values.field("direction").getInt(entry) != FlowAbi.DIRECTION_FORWARD || state == FlowState.NONE) {
                return Optional.empty();
            }
            Flow.Peer client = peer(keys, "source", "source_port", at, family);
            Flow.Peer vip = peer(keys, "destination", "destination_port", at, family);
            Flow.Peer target = peer(values, "address", "port", entry, family);
            int protocol = keys.field("protocol").getInt(at);
            int flags = values.field("flags").getInt(entry);
            long seen = values.field("seen").get(entry);
            Flow.Totals counts = totals(client, vip, target, protocol);
            boolean isBusyEstablished =
                    state == FlowState.ESTABLISHED && flags == 0 && (int) (now - seen) < busyJiffies;
            boolean replied = !isBusyEstablished && lookup(target, client, protocol);
            long answered = replied ? values.field("seen").get(value) : seen;
            return Optional.of(new EarlierFlow(
                    client,
                    vip,
                    target,
                    protocol,
                    state,
                    flags,
                    0,
                    (int) number(values.field("proxy"), entry),
                    values.field("target").getInt(entry),
                    // In the old format, a reply entry reuses its "proxy" field for the ACK number's low bytes.
                    replied ? number(values.field("proxy"), value) : 0,
                    0,
                    (int) (answered - seen) > 0 ? answered : seen,
                    values.field("created").get(entry),
                    counts,
                    EarlierFlow.Translation.NONE));
        }

        private Flow.Totals totals(Flow.Peer client, Flow.Peer vip, Flow.Peer target, int protocol) {
            if (totals.isEmpty()) {
                return EarlierFlow.UNCOUNTED;
            }
            long[] toTarget = count(client, vip, protocol);
            long[] toClient = toTarget[0] == 0 ? toTarget : count(target, client, protocol);
            return new Flow.Totals(toTarget[0], toTarget[1], toClient[0], toClient[1]);
        }

        private long[] count(Flow.Peer source, Flow.Peer destination, int protocol) {
            writeKey(source, destination, protocol);
            return totals.orElseThrow().lookup(key, counted) ? counted.toArray(ValueLayout.JAVA_LONG) : new long[2];
        }
    }

    private static Flow.Peer peer(
            Layout layout, String address, String port, MemorySegment struct, IpAddress.Family family) {
        return Addresses.peer(struct, layout.field(address), layout.field(port), family);
    }

    private static long clock(BpfMap expiry) {
        return EarlierTypes.value(expiry).field("jiffies").get(expiry.get(0));
    }

    private static void eachHalfOpen(BpfMap table, Consumer<EarlierFlow> consumer) {
        Layout bucket = EarlierTypes.value(table);
        Layout entries = EarlierTypes.named(table, "half_open");
        Field tags = bucket.field("tag");
        table.forEach((index, value) -> {
            for (int way = 0; way < tags.count(); way++) {
                if (tags.get(value, way) != 0) {
                    long seen = bucket.field("seen").get(value, way);
                    consumer.accept(halfOpen(entries, bucket.field("entries").slice(value, way), seen));
                }
            }
        });
    }

    private static EarlierFlow halfOpen(Layout layout, MemorySegment entry, long seen) {
        IpAddress.Family family = Addresses.family(layout.field("family").getInt(entry));
        FlowState state = FlowState.of(layout.field("state").getInt(entry));
        Flow.Peer vip = peer(layout, "vip", "vip_port", entry, family);
        return new EarlierFlow(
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
                EarlierFlow.UNCOUNTED,
                EarlierFlow.Translation.NONE);
    }
}
