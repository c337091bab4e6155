package io.weir.dataplane.maps;

import io.weir.dataplane.abi.MapShape;
import io.weir.engine.DataplaneException;
import io.weir.engine.image.Image;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.IpAddress;
import java.lang.foreign.ValueLayout;
import java.util.HashMap;
import java.util.Map;

/** The Maglev tables, in the memory-mapped maps {@code slots}, {@code members} and {@code groups}. */
final class SlotTable implements AutoCloseable {

    /** Each array element holds four Maglev slots of two bytes each. */
    private static final int SLOTS_PER_WORD = 4;

    private final MappedArray slots;
    private final MemberLists members;
    private final MappedArray groups;

    SlotTable(BpfMaps maps) {
        this.slots = maps.map(MapShape.SLOTS).map();
        this.members = new MemberLists(maps.map(MapShape.MEMBERS).map());
        this.groups = maps.map(MapShape.GROUPS).map();
    }

    void put(Image.Slice slice, Image.Slots contents) {
        int[] targets = contents.toArray();
        if (targets.length != slice.size()
                || slice.offset() < 0
                || slice.offset() > slots.entries() * SLOTS_PER_WORD - slice.size()) {
            throw new DataplaneException(targets.length + " slots do not fit into " + slice, 0);
        }
        short[] packed = new short[targets.length];
        for (int i = 0; i < targets.length; i++) {
            packed[i] = (short) targets[i];
        }
        slots.writeShorts(slice.offset(), packed);
        members.put(slice, targets, contents.draining());
    }

    /** Points a group at a Maglev table. The write is atomic, so a packet uses either the old or the new table. */
    void put(Image.GroupKey key, Image.Slice slice) {
        groups.writeLong(index(key), 0, Integer.toUnsignedLong(slice.offset()) | (long) slice.size() << 32);
    }

    Map<Image.GroupKey, Image.Slice> groups() {
        Map<Image.GroupKey, Image.Slice> found = new HashMap<>();
        long[] slices = groups.values(groups.entries()).toArray(ValueLayout.JAVA_LONG);
        for (int i = 0; i < slices.length; i++) {
            long slice = slices[i];
            int size = (int) (slice >>> 32);
            if (size != 0) {
                IpAddress.Family family = i % 2 == 0 ? IpAddress.Family.V4 : IpAddress.Family.V6;
                found.put(new Image.GroupKey(i / 2, family), new Image.Slice((int) slice, size));
            }
        }
        return found;
    }

    Image.Slots slots(Image.Slice slice) {
        int[] targets = new int[slice.size()];
        for (int i = 0; i < targets.length; i++) {
            targets[i] = Short.toUnsignedInt(slots.readShort(slice.offset() + i));
        }
        return new Image.Slots(targets, members.draining(slice));
    }

    private int index(Image.GroupKey key) {
        int index = key.group() * 2 + (key.family() == IpAddress.Family.V6 ? 1 : 0);
        if (index < 0 || index >= groups.entries()) {
            throw new DataplaneException("there is no room for group " + key.group(), 0);
        }
        return index;
    }

    @Override
    public void close() {
        slots.close();
        members.close();
        groups.close();
    }
}
