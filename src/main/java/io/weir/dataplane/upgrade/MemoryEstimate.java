package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.PortIndex;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MapInfo;

/**
 * Estimates the kernel memory of the maps. A hash map needs 48 bytes per element besides key and value, and 16 bytes
 * per bucket. A map that is not preallocated grows as it fills: each element needs 8 more bytes, and is rounded up to a
 * size class of the kernel's allocator.
 *
 * @param now the bytes allocated immediately
 * @param full the bytes allocated when every map is full
 */
record MemoryEstimate(long now, long full) {

    private static final int ELEMENT_BYTES = 48;
    private static final int BUCKET_BYTES = 16;
    private static final int LIST_BYTES = 8;

    static MemoryEstimate of(BpfObjects objects, Sizes sizes) {
        long now = PortIndex.exists(objects.maps()) ? (long) PortIndex.SET_BYTES * sizes.portSets() : 0;
        long full = now;
        for (BpfMap map : objects.maps().values()) {
            long buckets =
                    isHash(map) ? (long) BUCKET_BYTES * powerOfTwo(map.info().maxEntries()) : 0;
            boolean preallocated = (map.info().flags() & MapInfo.NO_PREALLOC) == 0;
            long element = preallocated || !isHash(map) ? elementBytes(map) : allocated(elementBytes(map) + LIST_BYTES);
            long elements = map.info().maxEntries() * element;
            now += buckets + (preallocated ? elements : 0);
            full += buckets + elements;
        }
        return new MemoryEstimate(now, full);
    }

    String text() {
        return (now >> 20) + " MB, " + (full >> 20) + " MB when full";
    }

    private static long elementBytes(BpfMap map) {
        if (map.info().type() == MapInfo.RINGBUF) {
            return 1;
        }
        return (isHash(map) ? ELEMENT_BYTES + (map.keySize() + 7) / 8 * 8 : 0) + (map.valueSize() + 7) / 8 * 8;
    }

    /** Rounds up to a size class of the kernel's allocator: a power of two, 96 or 192. */
    private static long allocated(long bytes) {
        if (bytes > 64 && bytes <= 96) {
            return 96;
        }
        return bytes > 128 && bytes <= 192 ? 192 : powerOfTwo((int) bytes);
    }

    private static boolean isHash(BpfMap map) {
        return switch (map.info().type()) {
            case MapInfo.HASH, MapInfo.PERCPU_HASH, MapInfo.LRU_HASH -> true;
            default -> false;
        };
    }

    private static long powerOfTwo(int entries) {
        long floor = Integer.highestOneBit(entries);
        return floor == entries ? floor : 2 * floor;
    }
}
