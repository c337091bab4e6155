package io.weir.dataplane.maps;

import io.weir.engine.image.Image;
import io.weir.linux.bpf.MappedArray;
import java.nio.ShortBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The map {@code members}, see {@code bpf/select/members.h}. The list of a Maglev table has two counts, then its active targets, then
 * the draining ones that keep their UDP flows. If there is room, the weights of the active ones follow.
 */
final class MemberLists implements AutoCloseable {

    /** A list has this part of the places of its table. */
    private static final int SHARE = 16;

    /** The data path looks through smaller tables. */
    private static final int LEAST = 4 * SHARE;

    /** Instead of the number of targets, if the list has no room for them. */
    private static final int UNLISTED = 0xffff;

    private final MappedArray members;

    MemberLists(MappedArray members) {
        this.members = members;
    }

    /** Before a group uses the table. */
    void put(Image.Slice slice, Image.Slots contents) {
        if (slice.size() < LEAST) {
            return;
        }
        BitSet taking = new BitSet();
        int[] slots = contents.toArray();
        int[] counts = new int[Arrays.stream(slots).max().orElse(0) + 1];
        for (int target : slots) {
            taking.set(target);
            counts[target]++;
        }
        int[] listed = IntStream.concat(
                        taking.stream(), contents.staying().stream().mapToInt(Integer::intValue))
                .toArray();
        boolean fits = listed.length <= room(slice);
        short[] list = new short[fits ? 2 + listed.length : 2];
        list[0] = (short) (fits ? taking.cardinality() : UNLISTED);
        list[1] = (short) (fits ? contents.staying().size() : 0);
        for (int i = 2; i < list.length; i++) {
            list[i] = (short) listed[i - 2];
        }
        members.writeShorts(first(slice), list);
        if (listed.length + taking.cardinality() <= room(slice)) {
            members.writeShorts(first(slice) + list.length, weights(taking, counts));
        }
    }

    /** The numbers of slots, scaled to 16 bits. */
    private static short[] weights(BitSet targets, int[] slots) {
        int divisor = Math.ceilDiv(Arrays.stream(slots).max().orElseThrow(), UNLISTED);
        ShortBuffer weights = ShortBuffer.allocate(targets.cardinality());
        targets.stream().forEach(target -> weights.put((short) Math.ceilDiv(slots[target], divisor)));
        return weights.array();
    }

    /** The targets of a table that have no slot. */
    List<Integer> staying(Image.Slice slice) {
        if (slice.size() < LEAST || read(first(slice)) == UNLISTED) {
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
        return Math.ceilDiv(slice.offset(), SHARE);
    }

    private static int room(Image.Slice slice) {
        return (slice.offset() + slice.size()) / SHARE - first(slice) - 2;
    }

    @Override
    public void close() {
        members.close();
    }
}
