package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_LONG_UNALIGNED;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowRecords;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.lab.Await;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Cpus;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.bpf.TestRun;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.testing.Clang;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Reads and clears the tables of the data path. Can also make their entries older, to simulate passing time. */
public final class DataPathTables implements AutoCloseable {

    private static final byte[] CLOCK_OBJECT = Clang.compileBpf("""
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>
            SEC("tc") int clock(struct __sk_buff *context) {
                __u64 now = bpf_jiffies64();
                return bpf_skb_store_bytes(context, 0, &now, sizeof(now), 0);
            }
            char weir_license[] SEC("license") = "GPL";
            """);

    /** The flow map always has at least this many buckets, including those reserved for overflow. */
    private static final int MIN_BUCKETS = 16;

    private static final int SLOT_BITS = 5;

    /** The timestamp {@code flow.hop_checked} counts in units of this many jiffies. */
    private static final int HOP_TICK_JIFFIES = 32;

    private final BpfObjects objects;
    private final BpfProgram clock;
    private int bucketCount = 1;
    private RateLimits limits = RateLimits.NONE;

    DataPathTables(BpfObjects objects) {
        this.objects = objects;
        try (BpfObject object = BpfObject.open("clock", CLOCK_OBJECT)) {
            object.load();
            this.clock = object.program("clock").loaded();
        }
    }

    /** Sets the number of buckets of the flow table. */
    void setBucketCount(int count) {
        bucketCount = count;
    }

    /** Fills the TOTALS map with dummy entries, leaving room for only this many flows. */
    void limitTotals(int flows) {
        BpfMap map = map(MapShape.TOTALS);
        deleteAll(map);
        MemorySegment zero = MemorySegment.ofArray(new byte[map.valueSize()]);
        for (int unused = map.info().maxEntries() - flows; unused > 0; unused--) {
            map.put(-unused, zero);
        }
    }

    /** Sets the rate limits for new connections. */
    void setLimits(RateLimits limits) {
        this.limits = limits;
    }

    /** The low 32 bits of the kernel's tick counter (jiffies), as an unsigned number. */
    public long now() {
        return jiffies() & 0xffffffffL;
    }

    /** The full 64-bit value of the kernel's tick counter (jiffies). */
    long jiffies() {
        return MemorySegment.ofArray(TestRun.packet(new byte[64]).run(clock).packet())
                .get(JAVA_LONG_UNALIGNED, 0);
    }

    /** Reads all tables. */
    public Tables read() {
        TablesDecoder decoder = new TablesDecoder(map(MapShape.TOTALS), now());
        forEachRecord(decoder::addFlow);
        map(MapShape.FRAGMENTS).forEach(decoder::addFragment);
        return decoder.tables();
    }

    /** The number of records in the given state. */
    public long count(Tables.State state) {
        long[] count = {0};
        forEachRecord(record -> count[0] += record.getInt(FlowAbi.Flow.STATE) == state.ordinal() ? 1 : 0);
        return count[0];
    }

    /** Returns the proxy ID of each flow record in the given state. */
    List<Integer> proxies(Tables.State state) {
        List<Integer> proxies = new ArrayList<>();
        forEachRecord(record -> {
            if (record.getInt(FlowAbi.Flow.STATE) == state.ordinal()) {
                proxies.add(FlowRecords.proxy(record.flow()));
            }
        });
        return proxies;
    }

    /**
     * Returns how many of this node's flows have completed their handshake. The count is read from the expiry timer's
     * BPF map.
     */
    public long flowCount() {
        try (Arena arena = Arena.ofConfined()) {
            return NodeAbi.Expiry.FLOWS.get(expiryState(arena));
        }
    }

    /** Makes the data path believe that it has this many flows, all TCP. Call this before the expiry timer starts. */
    void setFlowCount(long flows) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment expiry = expiryState(arena);
            NodeAbi.Expiry.FLOWS.set(expiry, flows);
            NodeAbi.Expiry.DATAGRAMS.set(expiry, 0);
            map(MapShape.EXPIRY_STATE).update(SetupWriter.intSegment(0, arena), expiry);
        }
    }

    /** Reads the state of the flow expiry timer from its BPF map. */
    public MemorySegment expiryState(Arena arena) {
        MemorySegment value = NodeAbi.Expiry.LAYOUT.allocate(arena);
        map(MapShape.EXPIRY_STATE).lookup(SetupWriter.intSegment(0, arena), value);
        return value;
    }

    /** Simulates elapsed time by backdating the timestamps in the tables. */
    public void age(double seconds) {
        long jiffies = (long) (seconds * Setup.HZ);
        withExpiryPaused(() -> forEachBucket((index, bucket) -> {
            forEachInBucket(index, bucket, record -> age(record, jiffies));
            map(MapShape.FLOWS).put(index, bucket);
        }));
        rewrite(map(MapShape.FRAGMENTS), fragment -> backdate(FlowAbi.Fragment.SEEN, fragment, jiffies));
        rewrite(
                map(MapShape.PERSISTENCE),
                stored -> List.of(PoolAbi.Persistence.SINCE, PoolAbi.Persistence.EXPIRES)
                        .forEach(time -> backdate(time, stored, jiffies)));
        rewrite(map(MapShape.UNKNOWN_REPLIES), time -> time.set(JAVA_INT, 0, time.get(JAVA_INT, 0) - (int) jiffies));
        ageHops(jiffies);
        limits.perSource()
                .ifPresent(rate ->
                        rewrite(map(MapShape.SOURCE_LIMITS), fullAt -> refill(fullAt, jiffies * rate.perSecond())));
        limits.perTarget().ifPresent(rate -> updateTargetLimits(fullAt -> refill(fullAt, jiffies * rate.perSecond())));
    }

    private static void age(StoredRecord record, long jiffies) {
        MemorySegment flow = record.flow();
        backdate(FlowAbi.Flow.SEEN, flow, jiffies);
        backdate(FlowAbi.Flow.CREATED, flow, jiffies);
        if (record.getInt(FlowAbi.Flow.PROTOCOL) == Transport.UDP
                && !TablesDecoder.isHalfOpen(record.getInt(FlowAbi.Flow.STATE))) {
            // For UDP, this field is a timestamp too.
            backdate(FlowAbi.Flow.ACKNOWLEDGMENT, flow, jiffies);
        }
        backdate(FlowAbi.Flow.HOP_CHECKED, flow, jiffies / HOP_TICK_JIFFIES);
    }

    /** Lets a task edit the flow table safely, by pausing the expiry timer. */
    private void withExpiryPaused(Runnable task) {
        try (Arena arena = Arena.ofConfined();
                MappedArray settings = map(MapShape.SETTINGS).map()) {
            int before = settings.readInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset());
            long slices = NodeAbi.Expiry.SLICES.get(expiryState(arena));
            if (slices > 0) {
                settings.writeInt(
                        0,
                        NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset(),
                        (int) (now() + NodeAbi.EXPIRY_PAUSE_SECONDS * Setup.HZ / 2) | 1);
                Await.until("expiry has paused", () -> NodeAbi.Expiry.SLICES.get(expiryState(arena)) >= slices + 2);
            }
            task.run();
            settings.writeInt(0, NodeAbi.Settings.EXPIRY_PAUSED_UNTIL.offset(), before);
        }
    }

    /** Removes all flows and their related map entries, and resets the flow count. Other counters keep their values. */
    public void clear() {
        BpfMap totals = map(MapShape.TOTALS);
        totals.forEach((key, _) -> {
            if (key.get(JAVA_INT, 0) >= 0) { // keep the filler entries (negative keys) that limitTotals() added
                totals.delete(key);
            }
        });
        List.of(
                        MapShape.FRAGMENTS,
                        MapShape.SOURCE_LIMITS,
                        MapShape.INVITATIONS,
                        MapShape.DIRECT_CONNECTIONS,
                        MapShape.UNKNOWN_REPLIES)
                .forEach(name -> deleteAll(map(name)));
        try (Arena arena = Arena.ofConfined()) {
            map(MapShape.SHADOW_STATE)
                    .update(SetupWriter.intSegment(0, arena), FlowCommandAbi.ShadowState.LAYOUT.allocate(arena));
            setFlowCount(0);
            updateTargetLimits(fullAt -> fullAt.fill((byte) 0));
            map(MapShape.WAITING_LINES)
                    .update(SetupWriter.intSegment(0, arena), NodeAbi.WaitingLine.LAYOUT.allocate(arena));
            BpfMap answers = map(MapShape.ANSWERS);
            answers.update(SetupWriter.intSegment(0, arena), arena.allocate(answers.valueSize(), 8));
            clearFlows();
        }
    }

    /** Empties only the flow table. */
    void clearFlows() {
        forEachBucket((index, bucket) -> map(MapShape.FLOWS).put(index, bucket.fill((byte) 0)));
    }

    /** Ends the flow with this client-side key, as an operator would. Returns whether the flow existed. */
    boolean end(Tables.Key key) {
        return sendCommand(key, command -> FlowCommandAbi.FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_END))
                == FlowCommandAbi.ORDER_DONE;
    }

    /**
     * Sends the data path a command for the flow with this key, and returns the result code. {@code fill} writes the
     * command's remaining fields.
     */
    int sendCommand(Tables.Key key, Consumer<MemorySegment> fill) {
        try (MappedArray commands = map(MapShape.FLOW_ORDERS).map()) {
            MemorySegment command = commands.value(0).fill((byte) 0);
            Addresses.put(FlowCommandAbi.FlowOrder.CLIENT, command, key.source());
            Addresses.put(FlowCommandAbi.FlowOrder.VIP, command, key.destination());
            FlowCommandAbi.FlowOrder.CLIENT_PORT.set(command, key.sourcePort());
            FlowCommandAbi.FlowOrder.VIP_PORT.set(command, key.destinationPort());
            FlowCommandAbi.FlowOrder.PROTOCOL.set(command, key.protocol());
            FlowCommandAbi.FlowOrder.FAMILY.set(command, Addresses.familyCode(key.family()));
            fill.accept(command);
            FlowCommandAbi.FlowOrder.WORK.set(commands.value(1), FlowCommandAbi.ORDER_NOTHING);
            TestRun.packet(new byte[64]).run(objects.program(BpfObjects.FLOW_COMMANDS));
            return FlowCommandAbi.FlowOrder.RESULT.getInt(command);
        }
    }

    private void updateTargetLimits(Consumer<MemorySegment> change) {
        TargetArrays.rewrite(map(MapShape.TARGET_LIMITS), change);
    }

    /**
     * Refills a token bucket as if time had passed. A bucket is stored as a single timestamp.
     *
     * @param fullAt the time at which the bucket will be full
     * @param elapsed the elapsed time to simulate
     */
    private static void refill(MemorySegment fullAt, long elapsed) {
        fullAt.set(JAVA_LONG, 0, Math.max(0, fullAt.get(JAVA_LONG, 0) - elapsed));
    }

    private void ageHops(long jiffies) {
        BpfMap counters = map(MapShape.TARGET_COUNTERS);
        TargetArrays.rewrite(counters, value -> {
            for (long cpu = 0; cpu < Cpus.possible(); cpu++) {
                backdate(TargetAbi.TargetCounters.HOP_CHECKED, value.asSlice(cpu * counters.cpuStride()), jiffies);
            }
        });
    }

    /** Visits a copy of each bucket that is not all zero. */
    private void forEachBucket(BiConsumer<Integer, MemorySegment> consumer) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = arena.allocate(JAVA_INT);
            MemorySegment bucket = FlowAbi.FlowBucket.LAYOUT.allocate(arena);
            MemorySegment zero = FlowAbi.FlowBucket.LAYOUT.allocate(arena);
            for (int index = 0; index < Math.max(bucketCount, MIN_BUCKETS); index++) {
                key.set(JAVA_INT, 0, index);
                map(MapShape.FLOWS).lookup(key, bucket);
                if (bucket.mismatch(zero) >= 0) {
                    consumer.accept(index, bucket);
                }
            }
        }
    }

    private static void forEachInBucket(int index, MemorySegment bucket, Consumer<StoredRecord> consumer) {
        for (int slot = 0; slot < FlowAbi.FlowBucket.FLOWS.count(); slot++) {
            if (FlowAbi.Flow.STATE.get(FlowAbi.FlowBucket.FLOWS.slice(bucket, slot)) != 0) {
                consumer.accept(new StoredRecord(
                        index << SLOT_BITS | slot,
                        FlowAbi.FlowBucket.FLOWS.slice(bucket, slot),
                        FlowAbi.FlowBucket.FLOWS.slice(bucket, slot | 1)));
            }
        }
    }

    void forEachRecord(Consumer<StoredRecord> consumer) {
        forEachBucket((index, bucket) -> forEachInBucket(index, bucket, consumer));
    }

    private static void backdate(Field field, MemorySegment struct, long jiffies) {
        field.set(struct, field.get(struct) - jiffies);
    }

    private void rewrite(BpfMap map, Consumer<MemorySegment> change) {
        try (Arena arena = Arena.ofConfined()) {
            List<MemorySegment> keys = new ArrayList<>();
            map.forEach(
                    (key, value) -> keys.add(arena.allocate(map.keySize(), 8).copyFrom(key)));
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            for (MemorySegment key : keys) {
                map.lookup(key, value);
                change.accept(value);
                map.update(key, value);
            }
        }
    }

    static void deleteAll(BpfMap map) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment key = arena.allocate(map.keySize(), 8);
            MemorySegment next = arena.allocate(map.keySize(), 8);
            boolean hasNext = map.nextKey(MemorySegment.NULL, next);
            while (hasNext) {
                // Find the next key before deleting, or the kernel would search all buckets from the start again.
                hasNext = map.nextKey(key.copyFrom(next), next);
                map.delete(key);
            }
        }
    }

    private BpfMap map(String name) {
        return objects.map(name);
    }

    @Override
    public void close() {
        clock.close();
    }
}
