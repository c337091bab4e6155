// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.PoolAbi.AccessKey;
import io.weir.engine.image.AccessList;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashSet;
import java.util.Set;

/**
 * The map {@code access_lists}. A list is written completely before a listener refers to it, and removed only after all
 * listeners have stopped using it. So a client is never checked against a partial list.
 */
final class AccessLists {
    private static final int SCOPE_BITS = Byte.SIZE * (AccessKey.CLIENT.offset() - AccessKey.LIST.offset());
    private static final int BATCH_SIZE = 4096;

    private final BpfMap map;

    private final Set<Long> writtenIds = new HashSet<>();

    AccessLists(BpfMap map) {
        this.map = map;
    }

    void put(AccessList list) {
        if (list.equals(AccessList.NONE) || writtenIds.contains(list.id())) {
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment keys = arena.allocate((long) BATCH_SIZE * map.keySize(), 8);
            MemorySegment values = arena.allocate(JAVA_INT, BATCH_SIZE);
            int[] filled = {0};
            list.forEach((prefix, allows) -> {
                MemorySegment key = keys.asSlice((long) filled[0] * map.keySize(), map.keySize())
                        .fill((byte) 0);
                AccessKey.PREFIX_LENGTH.set(key, SCOPE_BITS + prefix.prefixLength());
                writeId(key, AccessKey.LIST, list.id());
                Addresses.write(key, AccessKey.CLIENT, AccessKey.FAMILY, prefix.address());
                values.setAtIndex(JAVA_INT, filled[0]++, allows ? 1 : 0);
                if (filled[0] == BATCH_SIZE) {
                    map.updateAll(keys, values, BATCH_SIZE);
                    filled[0] = 0;
                }
            });
            if (filled[0] > 0) {
                map.updateAll(keys, values, filled[0]);
            }
        }
        writtenIds.add(list.id());
    }

    /**
     * Deletes the unused access lists.
     *
     * @param isComplete false if the BPF map may hold lists that this object does not know about; this forces a scan
     */
    void retain(Set<Long> used, boolean isComplete) {
        if (writtenIds.retainAll(used) || !isComplete) {
            map.removeIf((key, _) -> !used.contains(readId(key, AccessKey.LIST)));
        }
        writtenIds.addAll(used);
    }

    boolean hasAny() {
        return !writtenIds.isEmpty();
    }

    static void writeId(MemorySegment struct, Field field, long id) {
        field.set(struct, 0, id);
        field.set(struct, 1, id >>> Integer.SIZE);
    }

    static long readId(MemorySegment struct, Field field) {
        return field.get(struct, 0) | field.get(struct, 1) << Integer.SIZE;
    }
}
