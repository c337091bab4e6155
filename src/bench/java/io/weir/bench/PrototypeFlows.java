package io.weir.bench;

import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/** Fills the NAT table of the baseline program (prototype.bpf.c), which supports only IPv4. */
final class PrototypeFlows {

    private static final int BATCH = 65_536;
    private static final Addresses ADDRESSES = Addresses.V4;
    private static final ValueLayout.OfShort BE16 = ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
    private static final ValueLayout.OfInt BE32 = ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);

    private PrototypeFlows() {}

    /**
     * Inserts one map entry for each of the first {@code count} flows. Every entry gets the same {@code value}.
     *
     * @param forward true to insert the keys of requests, false to insert the keys of replies
     */
    static void install(BpfMap map, boolean forward, int protocol, MemorySegment value, int count) {
        try (Arena arena = Arena.ofConfined()) {
            int batch = Math.min(count, BATCH);
            MemorySegment keys = arena.allocate((long) batch * map.keySize(), 8);
            MemorySegment values = arena.allocate((long) batch * map.valueSize(), 8);
            for (int i = 0; i < batch; i++) {
                MemorySegment.copy(value, 0, values, (long) i * map.valueSize(), map.valueSize());
            }
            for (int done = 0; done < count; done += batch) {
                int batchCount = Math.min(batch, count - done);
                for (int i = 0; i < batchCount; i++) {
                    writeKey(keys.asSlice((long) i * map.keySize(), map.keySize()), forward, protocol, done + i);
                }
                map.updateAll(keys, values, batchCount);
            }
        }
    }

    /** Writes a {@code struct nat_key} (prototype.h). */
    private static void writeKey(MemorySegment key, boolean forward, int protocol, int flow) {
        int client = Addresses.clientWord(ADDRESSES.clientWord(), flow);
        int clientPort = Addresses.clientPort(flow);
        int peer = Addresses.word(forward ? ADDRESSES.vip() : ADDRESSES.target(), 0);
        int peerPort = forward ? Addresses.VIP_PORT : Addresses.TARGET_PORT;
        key.set(BE32, 0, forward ? client : peer);
        key.set(BE32, 4, forward ? peer : client);
        key.set(BE16, 8, (short) (forward ? clientPort : peerPort));
        key.set(BE16, 10, (short) (forward ? peerPort : clientPort));
        key.set(ValueLayout.JAVA_INT, 12, protocol);
    }
}
