package io.weir.linux.bpf;

/**
 * The properties of a map in the kernel, from struct bpf_map_info.
 *
 * @param type a BPF_MAP_TYPE_* constant
 * @param keySize the key size in bytes; 0 for maps without keys
 * @param valueSize the value size in bytes; for a per-CPU map, the size for one CPU
 * @param flags the BPF_F_* flags with which the map was created
 * @param name the map's name, up to 15 characters
 * @param btfId the id of the BTF object that defines {@code keyTypeId} and {@code valueTypeId}; 0 without BTF
 */
public record MapInfo(
        int type,
        int id,
        int keySize,
        int valueSize,
        int maxEntries,
        int flags,
        String name,
        int btfId,
        int keyTypeId,
        int valueTypeId) {

    public static final int HASH = 1;
    public static final int ARRAY = 2;
    public static final int PERCPU_HASH = 5;
    public static final int PERCPU_ARRAY = 6;
    public static final int LRU_HASH = 9;
    public static final int LRU_PERCPU_HASH = 10;
    public static final int RINGBUF = 27;

    public static final int NO_PREALLOC = 1;
    public static final int MMAPABLE = 1 << 10;

    public boolean isPerCpu() {
        return type == PERCPU_HASH || type == PERCPU_ARRAY || type == LRU_PERCPU_HASH;
    }

    public boolean isArray() {
        return type == ARRAY || type == PERCPU_ARRAY;
    }
}
