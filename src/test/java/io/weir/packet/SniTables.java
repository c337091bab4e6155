package io.weir.packet;

import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.HelloAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.ServiceAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.DelayedBinding;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.Cpus;
import io.weir.linux.bpf.TestRun;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A test helper for SNI routing. It can read and clear the SNI tables of a {@link DataPath}, backdate their entries,
 * and run the SNI timer.
 */
final class SniTables {

    /** The size of the ClientHello buffer of one connection, in bytes. */
    static final int BUFFER_BYTES = 17408;

    static final int CAPACITY = 4096;

    private static final int SLOTS_PER_SET = 16;
    private static final int COOKIE_PERIOD_SECONDS = 32;
    private static final Field WAITING = HelloAbi.HelloSet.WAITING;
    private static final Field OPENED = HelloAbi.HelloSet.OPENED;
    private static final List<Field> TIMESTAMPS =
            Stream.of("since", "due", "woken").map(HelloAbi.Hello.LAYOUT::field).toList();

    /** The values of enum hello_outcome, in the same order. */
    enum Outcome {
        ROUTED,
        UNKNOWN_NAME,
        NO_NAME,
        UNREADABLE,
        NOT_TLS,
        SILENT,
        INCOMPLETE,
        ABANDONED,
        EVICTED
    }

    /**
     * What the SNI routing code did in response to one packet.
     *
     * @param outcomes the ClientHello counters that were incremented
     * @param injected the frames that the data path generated and injected as if the client had sent them
     */
    record Effects(List<Outcome> outcomes, List<byte[]> injected) {
        static final Effects NONE = new Effects(List.of(), List.of());
    }

    private final BpfObjects objects;
    private final DataPathTables tables;
    private final Tap tap;
    private final long[] counts = new long[Outcome.values().length];

    SniTables(BpfObjects objects, DataPathTables tables, Tap tap) {
        this.tables = tables;
        this.objects = objects;
        this.tap = tap;
        BpfMap map = objects.map(MapShape.HELLO_STATE);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment state = map.firstValue(arena);
            HelloAbi.HelloState.KEY.set(state, 0, 0x5eed); // a fixed key makes runs repeatable
            map.update(SetupWriter.intSegment(0, arena), state);
        }
        DelayedBinding.start(objects);
    }

    Effects takeEffects() {
        return new Effects(takeOutcomes(), takeInjected());
    }

    /**
     * Returns the frames captured since the last call. SNI routing injects these frames as if the client had sent them,
     * for example to replay a buffered ClientHello.
     */
    List<byte[]> takeInjected() {
        return tap.drain();
    }

    /** Returns the outcome of each ClientHello that was counted for {@link Setup#PROXY} since the last call. */
    List<Outcome> takeOutcomes() {
        List<Outcome> outcomes = new ArrayList<>();
        BpfMap map = objects.map(MapShape.HELLO_COUNTS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(map.valueSize(), 8);
            map.lookup(SetupWriter.intSegment(Setup.PROXY, arena), value);
            for (int index = 0; index < counts.length; index++) {
                long sum = 0;
                for (long cpu = 0; cpu < Cpus.possible(); cpu++) {
                    sum += HelloAbi.HelloCounts.OUTCOMES.get(value.asSlice(cpu * map.cpuStride()), index);
                }
                outcomes.addAll(Collections.nCopies((int) (sum - counts[index]), Outcome.values()[index]));
                counts[index] = sum;
            }
        }
        return outcomes;
    }

    /** Returns the table indices of the clients that SNI routing has not yet connected to a target. */
    List<Integer> pending() {
        List<Integer> indices = new ArrayList<>();
        objects.map(MapShape.HELLO_SETS).forEach((key, set) -> {
            for (int slotMask = WAITING.getInt(set); slotMask != 0; slotMask &= slotMask - 1) {
                indices.add(key.get(JAVA_INT, 0) * SLOTS_PER_SET + Integer.numberOfTrailingZeros(slotMask));
            }
        });
        return indices;
    }

    void age(double seconds) {
        updatePending(hello ->
                TIMESTAMPS.forEach(time -> time.set(hello, time.get(hello) - (long) (seconds * Setup.HZ))));
    }

    /** Sets the clock that the data path uses to expire SYN cookies. This clock counts fixed-length periods. */
    void setCookiePeriod(int period) {
        BpfMap map = objects.map(MapShape.SETTINGS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment settings = map.firstValue(arena);
            // The data path computes: period = jiffies / (HZ * COOKIE_PERIOD_SECONDS). A test cannot set jiffies, so
            // solve for HZ instead. Adding 0.5 aims at the middle of the period.
            NodeAbi.Settings.HZ.set(settings, (long) (tables.jiffies() / (COOKIE_PERIOD_SECONDS * (period + 0.5))));
            map.update(SetupWriter.intSegment(0, arena), settings);
        }
    }

    /**
     * Sets {@code :hello-timeout-ms} and {@code :when-no-name} of all listeners directly in the BPF map. The next
     * change of the node's {@link Setup} overwrites these values.
     */
    void configure(int timeoutMs, boolean rejectsUnnamed) {
        updateAll(MapShape.SERVICES, service -> {
            ServiceAbi.Service.HELLO_TIMEOUT_MS.set(service, timeoutMs);
            ServiceAbi.Service.FLAGS.set(
                    service, ServiceAbi.Service.FLAGS.get(service) | (rejectsUnnamed ? Flag.REJECT_UNNAMED.bit() : 0));
        });
    }

    /** Weir remembers for one day that a target lacks SACK. This method fast-forwards that timer. */
    void ageSackByDays(double days) {
        Field sackSeen = HelloAbi.TargetOptions.SACK_SEEN;
        // This overflows on purpose, to match the data path's 32-bit arithmetic.
        long jiffiesPerDay = Integer.toUnsignedLong((int) (86_400L * Setup.HZ));
        BpfMap map = objects.map(MapShape.TARGET_OPTIONS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment options = HelloAbi.TargetOptions.LAYOUT.allocate(arena);
            for (int index : new int[] {2 * Setup.PROXY, 2 * Setup.PROXY + 1}) {
                map.lookup(SetupWriter.intSegment(index, arena), options);
                sackSeen.set(options, sackSeen.get(options) - (long) (days * jiffiesPerDay));
                map.update(SetupWriter.intSegment(index, arena), options);
            }
        }
    }

    /**
     * Clears the cache of clients' exact MSS values, as if later SYNs had overwritten them. The data path must then use
     * the rounded MSS from the SYN cookie.
     */
    void clearMssCache() {
        long offset = HelloAbi.HelloSet.EXACT_MSS.offset();
        updateAll(MapShape.HELLO_SETS, set -> set.asSlice(offset).fill((byte) 0));
    }

    private void updateAll(String name, Consumer<MemorySegment> change) {
        BpfMap map = objects.map(name);
        map.forEach((key, value) -> {
            change.accept(value);
            map.update(key, value);
        });
    }

    /**
     * Runs the SNI timer's BPF program once. One run handles both IPv4 and IPv6 connections. The program needs a TCP
     * segment as input, but any segment will do.
     */
    void tick() {
        byte[] frame = Packet.between(Family.V4, OTHER_CLIENT, VIP, new Tcp(1, 1, ACK, 0, 0, new byte[0], new byte[0]))
                .frame();
        new TestRun(frame, new byte[0], ProgramRunner.MIN_OUTPUT_BYTES, 1, 0).run(objects.program(BpfObjects.TICK));
    }

    /**
     * Removes all connections that SNI routing is still setting up, as if they were evicted. Also forgets the TCP
     * options that the data path has learned from targets.
     */
    void clear() {
        updatePending(hello -> HelloAbi.Hello.STAGE.set(hello, 0));
        BpfMap sets = objects.map(MapShape.HELLO_SETS);
        sets.forEach((key, set) -> {
            if (OPENED.get(set) != 0) {
                zero(sets, key.get(JAVA_INT, 0));
            }
        });
        zero(objects.map(MapShape.TARGET_OPTIONS), 2 * Setup.PROXY);
        zero(objects.map(MapShape.TARGET_OPTIONS), 2 * Setup.PROXY + 1);
        takeEffects();
    }

    private static void zero(BpfMap map, int index) {
        try (Arena arena = Arena.ofConfined()) {
            map.update(SetupWriter.intSegment(index, arena), arena.allocate(map.valueSize(), 8));
        }
    }

    private void updatePending(Consumer<MemorySegment> change) {
        BpfMap map = objects.map(MapShape.HELLOS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment hello = HelloAbi.Hello.LAYOUT.allocate(arena);
            for (int index : pending()) {
                MemorySegment key = SetupWriter.intSegment(index, arena);
                map.lookup(key, hello);
                change.accept(hello);
                map.update(key, hello);
            }
        }
    }
}
