package io.weir.flow;

import java.lang.foreign.Arena;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * A set of flow hashes, with checksums for comparing it to a peer's set. Both sets must use the same secret. Call
 * {@link #clear} to free the off-heap memory.
 *
 * <p>To remove stale flows, call {@link #beginMark}, add all current flows again, and then call {@link #sweep}.
 */
final class FlowFingerprintSet {

    private static final int MIN_SLOTS = 1024;
    private static final int MAX_GROWTH = 16;

    /** Kept small, so that the memory pages of all prefetched slots fit into the TLB. */
    private static final int PREFETCH_BATCH = 64;

    private static final long GENERATION_BIT = 1;

    private final long secret;

    /**
     * The fingerprints, in an open-addressing hash table where 0 means an empty slot. {@link #sweep} uses the lowest
     * bit of each entry to recognize stale entries.
     */
    private Slots slots = new Slots(MIN_SLOTS);

    private BitSet flagged = new BitSet();

    private int size;
    private long generation;

    /** Whether the set was empty when this mark-and-sweep cycle began. If so, no flow can be stale. */
    private boolean beganEmpty;

    private int expectedLength;

    private final int[] counts = new int[FlowFingerprint.BUCKETS];
    private final long[] sums = new long[FlowFingerprint.BUCKETS];

    FlowFingerprintSet(long secret) {
        this.secret = secret;
    }

    long secret() {
        return secret;
    }

    long of(FlowRecord flow) {
        return FlowFingerprint.of(flow, secret);
    }

    long[] of(List<FlowRecord> flows) {
        return FlowFingerprint.of(flows.toArray(new FlowRecord[0]), secret);
    }

    /** Prefetches the next few slots into the CPU cache. Call it on every loop iteration. */
    void prefetch(long[] fingerprints, int index) {
        if ((index & PREFETCH_BATCH - 1) == 0) {
            int end = Math.min(fingerprints.length, index + PREFETCH_BATCH);
            for (int i = index; i < end; i++) {
                slots.get(FlowFingerprint.slotHash(fingerprints[i]) & slots.length - 1);
            }
        }
    }

    int size() {
        return size;
    }

    /** Whether the set has a flow with the same protocol, client and VIP, regardless of its target. */
    boolean contains(long fingerprint) {
        return slots.get(slot(fingerprint)) != 0;
    }

    boolean containsExact(long fingerprint) {
        return (slots.get(slot(fingerprint)) & ~GENERATION_BIT) == fingerprint;
    }

    /**
     * Adds a flow, replacing any flow with the same protocol, client and VIP. Clears any mark that {@link #flag} has
     * set on the replaced flow.
     */
    void put(long fingerprint) {
        int slot = slot(fingerprint);
        long before = slots.get(slot) & ~GENERATION_BIT;
        slots.set(slot, fingerprint | generation);
        if (before == 0) {
            size++;
            counts[FlowFingerprint.bucket(fingerprint)]++;
        } else {
            flagged.clear(slot);
        }
        sums[FlowFingerprint.bucket(fingerprint)] ^= before ^ fingerprint;
        if (size > slots.length / 4 * 3) {
            resize(grownLength());
        }
    }

    /** Returns the next table size. Rehashing is slow, so the table grows in large steps during the initial fill. */
    private int grownLength() {
        int length = beganEmpty ? expectedLength : 0;
        while (length / MAX_GROWTH > slots.length) {
            length /= MAX_GROWTH;
        }
        return Math.max(length, slots.length * 2);
    }

    private static int lengthFor(long flows) {
        return Integer.highestOneBit(Math.clamp(flows, MIN_SLOTS / 2, 1 << 27) * 4 / 3) * 2;
    }

    /** Flags these flows as having an unknown proxy or target. Ignores flows that are not in this set. */
    void flag(long... fingerprints) {
        for (int i = 0; i < fingerprints.length; i++) {
            prefetch(fingerprints, i);
            int slot = slot(fingerprints[i]);
            flagged.set(slot, slots.get(slot) != 0);
        }
    }

    boolean hasFlagged() {
        return !flagged.isEmpty();
    }

    /** Clears the marks set by {@link #flag} in these hash buckets. Returns the buckets that had a marked flow. */
    BitSet unflag(BitSet buckets) {
        BitSet found = new BitSet();
        for (int slot = flagged.nextSetBit(0); slot >= 0; slot = flagged.nextSetBit(slot + 1)) {
            int bucket = FlowFingerprint.bucket(slots.get(slot));
            if (buckets.get(bucket)) {
                found.set(bucket);
                flagged.clear(slot);
            }
        }
        return found;
    }

    void remove(long fingerprint) {
        int slot = slot(fingerprint);
        if (slots.get(slot) == 0) {
            return;
        }
        clear(slot);
        if (!beganEmpty && slots.length > MIN_SLOTS && size < slots.length / 8) {
            resize(slots.length / 2);
        }
    }

    void clear() {
        slots.free();
        slots = new Slots(MIN_SLOTS);
        flagged = new BitSet();
        size = 0;
        Arrays.fill(counts, 0);
        Arrays.fill(sums, 0);
    }

    /**
     * Starts a mark-and-sweep cycle by unmarking all flows. An unfinished cycle is abandoned.
     *
     * @param maxFlows the most flows that the caller expects to add; it only affects how the table grows
     */
    void beginMark(long maxFlows) {
        expectedLength = lengthFor(maxFlows);
        for (int slot = 0; slot < slots.length; slot++) {
            if (slots.get(slot) != 0) {
                slots.set(slot, slots.get(slot) & ~GENERATION_BIT | generation);
            }
        }
        generation ^= GENERATION_BIT;
        beganEmpty = size == 0;
    }

    /**
     * Removes stale flows from the given buckets, and returns their count. A flow is stale if it has not been added or
     * refreshed since {@link #beginMark}.
     */
    int sweep(BitSet buckets) {
        if (beganEmpty) {
            beganEmpty = false;
            if (lengthFor(size) < slots.length) {
                resize(lengthFor(size));
            }
            return 0;
        }
        int before = size;
        for (int slot = 0; slot < slots.length; slot++) {
            while (isStale(slots.get(slot), buckets)) {
                clear(slot); // this may move another entry into the slot, so the loop checks the slot again
            }
        }
        return before - size;
    }

    private boolean isStale(long entry, BitSet buckets) {
        return entry != 0 && (entry & GENERATION_BIT) != generation && buckets.get(FlowFingerprint.bucket(entry));
    }

    Digest digest() {
        return Digest.of(counts, sums);
    }

    int[] counts() {
        return counts.clone();
    }

    long[] sums() {
        return sums.clone();
    }

    BitSet differing(int[] otherCounts, long[] otherSums) {
        BitSet differing = new BitSet(FlowFingerprint.BUCKETS);
        IntStream.range(0, FlowFingerprint.BUCKETS)
                .filter(bucket -> counts[bucket] != otherCounts[bucket] || sums[bucket] != otherSums[bucket])
                .forEach(differing::set);
        return differing;
    }

    /** The flow's slot, or the free slot where it would be inserted. */
    private int slot(long fingerprint) {
        int mask = slots.length - 1;
        int slot = FlowFingerprint.slotHash(fingerprint) & mask;
        for (long entry = slots.get(slot);
                entry != 0 && !FlowFingerprint.sameIdentity(entry, fingerprint);
                entry = slots.get(slot)) {
            slot = slot + 1 & mask;
        }
        return slot;
    }

    /** Frees a slot, and shifts later entries back so that linear probing still finds them. */
    private void clear(int slot) {
        long removed = slots.get(slot) & ~GENERATION_BIT;
        size--;
        counts[FlowFingerprint.bucket(removed)]--;
        sums[FlowFingerprint.bucket(removed)] ^= removed;
        int mask = slots.length - 1;
        int free = slot;
        for (int next = free + 1 & mask; slots.get(next) != 0; next = next + 1 & mask) {
            int home = FlowFingerprint.slotHash(slots.get(next)) & mask;
            if ((next - home & mask) >= (next - free & mask)) {
                slots.set(free, slots.get(next));
                flagged.set(free, flagged.get(next));
                free = next;
            }
        }
        slots.set(free, 0);
        flagged.clear(free);
    }

    private void resize(int length) {
        Slots old = slots;
        BitSet wasFlagged = flagged;
        slots = new Slots(length);
        flagged = new BitSet();
        for (int slot = 0; slot < old.length; slot++) {
            long entry = old.get(slot);
            if (entry != 0) {
                int newSlot = slot(entry);
                slots.set(newSlot, entry);
                if (wasFlagged.get(slot)) {
                    flagged.set(newSlot);
                }
            }
        }
        old.free();
    }

    /** An array of longs. Large arrays are stored off-heap, so that the heap does not grow with the flow count. */
    private static final class Slots {
        private static final int MAX_ON_HEAP = 1 << 15;

        final int length;
        private final Optional<Arena> arena;
        private final LongBuffer memory; // a LongBuffer is much faster than a MemorySegment if the C2 JIT is off

        Slots(int length) {
            this.length = length;
            this.arena = length > MAX_ON_HEAP ? Optional.of(Arena.ofShared()) : Optional.empty();
            this.memory = arena.map(offHeap -> offHeap.allocate((long) length * Long.BYTES, Long.BYTES)
                            .asByteBuffer()
                            .order(ByteOrder.nativeOrder())
                            .asLongBuffer())
                    .orElseGet(() -> LongBuffer.allocate(length));
        }

        long get(int slot) {
            return memory.get(slot);
        }

        void set(int slot, long entry) {
            memory.put(slot, entry);
        }

        void free() {
            arena.ifPresent(Arena::close);
        }
    }
}
