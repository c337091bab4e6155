package io.weir.dataplane.maps;

import io.weir.engine.image.Image;
import io.weir.linux.bpf.MappedArray;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The map {@code members}, which lists the targets of each Maglev table. See {@code bpf/select/members.h}. A list
 * starts with two counts: active targets and draining targets. Next come the active targets, then the draining targets,
 * which still serve their UDP flows. If there is room, the weights of the active targets follow.
 */
final class MemberLists implements AutoCloseable {

    /** A Maglev table is 16 times as long as its target list: 160 slots give room for about 10 list entries. */
    private static final int SLOTS_PER_ENTRY = 16;

    /** A Maglev table needs this many slots to get a target list. The data path scans smaller tables directly. */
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
        int[] accepting = countSlots(slots);
        short[] weights = takeWeights(accepting);
        int listed = accepting.length + draining.size();
        short[] list = listed <= capacity(slice) ? list(accepting, draining) : new short[] {(short) UNLISTED, 0};
        members.writeShorts(first(slice), list);
        if (listed + accepting.length <= capacity(slice)) {
            members.writeShorts(first(slice) + list.length, weights);
        }
    }

    private static short[] list(int[] accepting, List<Integer> draining) {
        short[] list = new short[2 + accepting.length + draining.size()];
        int end = 0;
        list[end++] = (short) accepting.length;
        list[end++] = (short) draining.size();
        for (int target : accepting) {
            list[end++] = (short) target;
        }
        for (int target : draining) {
            list[end++] = (short) target;
        }
        return list;
    }

    /** Fills {@link #counts}, and returns the targets that have a slot, in ascending order. */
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

    /** Returns each target's number of slots in the Maglev table, scaled to 16 bits, and resets {@link #counts}. */
    private short[] takeWeights(int[] targets) {
        int most = 0;
        for (int target : targets) {
            most = Math.max(most, counts[target]);
        }
        int divisor = Math.ceilDiv(most, UNLISTED);
        short[] weights = new short[targets.length];
        for (int i = 0; i < targets.length; i++) {
            weights[i] = (short) Math.ceilDiv(counts[targets[i]], divisor);
            counts[targets[i]] = 0;
        }
        return weights;
    }

    List<Integer> draining(Image.Slice slice) {
        if (slice.size() < MIN_SLOTS || read(first(slice)) == UNLISTED) {
            return List.of();
        }
        int from = first(slice) + 2 + read(first(slice));
        return IntStream.range(from, from + read(first(slice) + 1))
                .mapToObj(this::read)
                .toList();
    }

    private int read(int place) {
        return Short.toUnsignedInt(members.readShort(place));
    }

    private static int first(Image.Slice slice) {
        return Math.ceilDiv(slice.offset(), SLOTS_PER_ENTRY);
    }

    private static int capacity(Image.Slice slice) {
        return (slice.offset() + slice.size()) / SLOTS_PER_ENTRY - first(slice) - 2;
    }

    @Override
    public void close() {
        members.close();
    }
}
