package io.weir.bench;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TestRun;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Map;

/**
 * The baseline for the benchmarks: a minimal BPF NAT load balancer (prototype.bpf.c). Its listener, target and flows
 * match those that {@link WeirTables} sets up for Weir.
 */
final class Prototype implements AutoCloseable {

    private static final int TCP = WeirTables.TCP;

    private final BenchObject object;
    private final Arena arena = Arena.ofShared();
    private final WeirTables.Topology wire;
    private final int protocol;

    /** @param entries the size of the NAT table, in which each flow takes two entries */
    Prototype(int entries, WeirTables.Topology wire) {
        this(entries, wire, TCP);
    }

    /** @param protocol the IP protocol number of the listener and of all flows */
    Prototype(int entries, WeirTables.Topology wire, int protocol) {
        this.protocol = protocol;
        this.object =
                BenchObject.load("prototype", Map.of("nat_entries", entries), Map.of(), "prototype", "age_entries");
        this.wire = wire;
        Addresses addresses = Addresses.V4;
        ByteBuffer vip = ByteBuffer.allocate(8)
                .put(addresses.vip())
                .put(ChecksumDelta.portBytes(Addresses.VIP_PORT))
                .put((byte) protocol);
        BpfMap vips = object.map("nat_vips");
        vips.update(copy(vip.array()), arena.allocateFrom(JAVA_INT, 0));
        StructMemory backend = struct("nat_backend");
        backend.put("address", addresses.target());
        backend.put("port", ChecksumDelta.portBytes(Addresses.TARGET_PORT));
        writeNextHop(backend.inner("to_backend", 0), true);
        writeNextHop(backend.inner("to_client", 0), false);
        object.map("nat_backends").update(arena.allocateFrom(JAVA_INT, 0), backend.memory());
    }

    BpfProgram xdp() {
        return object.program("prototype");
    }

    /** Returns the NAT table, which has two entries per flow. */
    private BpfMap entries() {
        return object.map("nat_entries");
    }

    void installFlows(int count) {
        PrototypeFlows.install(entries(), true, protocol, entry(true), count);
        PrototypeFlows.install(entries(), false, protocol, entry(false), count);
        age();
    }

    /** Spreads the flows' last-seen times over the last second. */
    void age() {
        TestRun.packet(new byte[Frame.BYTES]).run(object.program("age_entries"));
    }

    private MemorySegment entry(boolean forward) {
        Addresses addresses = Addresses.V4;
        byte[] from = forward ? addresses.vip() : addresses.target();
        byte[] to = forward ? addresses.target() : addresses.vip();
        int fromPort = forward ? Addresses.VIP_PORT : Addresses.TARGET_PORT;
        int toPort = forward ? Addresses.TARGET_PORT : Addresses.VIP_PORT;
        StructMemory entry = struct("nat_entry");
        entry.put("address", to);
        entry.put("port", ChecksumDelta.portBytes(toPort));
        entry.set("reply", forward ? 0 : 1);
        entry.set("address_delta", ChecksumDelta.of(from, to));
        entry.set(
                "both_delta",
                ChecksumDelta.fold((long) ChecksumDelta.of(from, to) + ChecksumDelta.ofPort(fromPort, toPort)));
        writeNextHop(entry.inner("way", 0), forward);
        return entry.memory();
    }

    private void writeNextHop(StructMemory nextHop, boolean forward) {
        nextHop.set("interface", forward ? wire.serverIfindex() : wire.clientIfindex());
        nextHop.put(
                "macs",
                ByteBuffer.allocate(12)
                        .put(forward ? wire.serverMac() : wire.clientMac())
                        .put(forward ? wire.serverSideMac() : wire.clientSideMac())
                        .array());
    }

    private StructMemory struct(String type) {
        return object.struct(type, arena.allocate(object.sizeOf(type), 8));
    }

    private MemorySegment copy(byte[] bytes) {
        return arena.allocateFrom(java.lang.foreign.ValueLayout.JAVA_BYTE, bytes);
    }

    @Override
    public void close() {
        object.close();
        arena.close();
    }
}
