package io.weir.dataplane.maps;

import io.weir.engine.image.Image;
import io.weir.linux.bpf.MappedArray;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The BPF map {@code members} holds a list of targets for each Maglev table (see {@code bpf/select/members.h}):
 * <pre>active count | draining count | active targets | draining targets | weights of active targets</pre>
 * The weights are omitted if they do not fit. Draining targets are listed because they keep their UDP flows.
 */
final class MemberLists implements AutoCloseable {

    /** The size ratio between a Maglev table and its target list: a table of 1,600 slots gets a list of 100 entries. */
    private static final int SLOTS_PER_ENTRY = 16;

    /** A Maglev table with fewer slots than this gets no target list, because scanning its slots is fast enough. */
    private static final int MIN_SLOTS = 4 * SLOTS_PER_ENTRY;

    /** Stored in place of the target count if the targets do not fit into the list. */
    private static final int UNLISTED = 0xffff;

    private final MappedArray members;

    /** Scratch space for {@link #put}: how many Maglev slots each target has. It is all zeros between calls. */
    private final int[] counts = new int[1 << Short.SIZE];

    MemberLists(MappedArray members) {
        this.members = members;
    }

    /**
     * Writes the list of targets for a Maglev table. Call this before a group starts using the table.
     *
     * @param slots the target index in each slot of the table
     * @param draining the indices of the draining targets
     */
    void put(Image.Slice slice, int[] slots, List<Integer> draining) {
        if (slice.size() < MIN_SLOTS) {
            return;
        }
        int[] active = countSlots(slots);
        short[] weights = takeWeights(active);
        int listed = active.length + draining.size();
        short[] list = listed <= capacity(slice) ? list(active, draining) : new short[] {(short) UNLISTED, 0};
        members.writeShorts(listOffset(slice), list);
        if (listed + active.length <= capacity(slice)) {
            members.writeShorts(listOffset(slice) + list.length, weights);
        }
    }

    private static short[] list(int[] active, List<Integer> draining) {
        short[] list = new short[2 + active.length + draining.size()];
        int end = 0;
        list[end++] = (short) active.length;
        list[end++] = (short) draining.size();
        for (int target : active) {
            list[end++] = (short) target;
        }
        for (int target : draining) {
            list[end++] = (short) target;
        }
        return list;
    }

    /**
     * Counts each target's Maglev slots in {@link #counts}. Returns the targets with at least one slot, in ascending
     * order.
     */
    private int[] countSlots(int[] slots) {
        int[] targets = new int[Math.min(slots.length, counts.length)];
        int found = 0;
        for (int target : slots) {
            if (counts[target]++ == 0) {
                targets[found++] = target;
            }
        }
        Arrays.sort(targets, 0, found);
        return Arrays.copyOf(targets, found);
    }

    /**
     * Converts the targets' Maglev slot counts to 16-bit weights, and clears {@link #counts}. Returns zeros for equal
     * weights. Every version of the data path reads a weight of 0 as 1.
     */
    private short[] takeWeights(int[] targets) {
        int minCount = Integer.MAX_VALUE;
        int maxCount = 0;
        for (int target : targets) {
            minCount = Math.min(minCount, counts[target]);
            maxCount = Math.max(maxCount, counts[target]);
        }
        // A table's size is prime, so some targets get one slot more than others of the same weight.
        boolean areEqual = maxCount - minCount <= 1;
        int divisor = Math.ceilDiv(maxCount, UNLISTED);
        short[] weights = new short[targets.length];
        for (int i = 0; i < targets.length; i++) {
            weights[i] = areEqual ? 0 : (short) Math.ceilDiv(counts[targets[i]], divisor);
            counts[targets[i]] = 0;
        }
        return weights;
    }

    List<Integer> draining(Image.Slice slice) {
        if (slice.size() < MIN_SLOTS || read(listOffset(slice)) == UNLISTED) {
            return List.of();
        }
        int from = listOffset(slice) + 2 + read(listOffset(slice));
        return IntStream.range(from, from + read(listOffset(slice) + 1))
                .mapToObj(this::read)
                .toList();
    }

    private int read(int index) {
        return Short.toUnsignedInt(members.readShort(index));
    }

    private static int listOffset(Image.Slice slice) {
        return Math.ceilDiv(slice.offset(), SLOTS_PER_ENTRY);
    }

    private static int capacity(Image.Slice slice) {
        return (slice.offset() + slice.size()) / SLOTS_PER_ENTRY - listOffset(slice) - 2;
    }

    @Override
    public void close() {
        members.close();
    }
}
