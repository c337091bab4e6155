package io.weir.dataplane.abi;

import io.weir.model.Flow;
import io.weir.model.IpAddress;

/**
 * Computes the flow table bucket where the search for a client's flows starts. This class mirrors {@code flow_home} in
 * {@code bpf/flow/table.h}.
 *
 * @param buckets the number of buckets in the flow table
 * @param key the flow table's secret hash key
 */
public record FlowBuckets(int buckets, long key) {

    private static final long MIX_MULTIPLIER = 0xbf58476d1ce4e5b9L;
    private static final long FINAL_MULTIPLIER = 0x94d049bb133111ebL;

    public int bucket(Flow.Peer client, int protocol) {
        IpAddress address = client.address();
        boolean v4 = address.family() == IpAddress.Family.V4;
        long first = v4 ? address.low() : address.high() >>> 32;
        long port = Short.toUnsignedLong(Short.reverseBytes((short) client.port()));
        long hash = mix(key, word(first) << 32 | port << 8 | protocol);
        if (!v4) {
            hash = mix(hash, word(address.high()) << 32 | word(address.low() >>> 32));
            hash = mix(hash, word(address.low()));
        }
        return (int) ((hash * FINAL_MULTIPLIER >>> 32) * buckets >>> 32);
    }

    /** The same function as {@code hash_mix} in {@code bpf/packet/hash.h}. */
    public static long mix(long hash, long word) {
        long mixed = (hash ^ word) * MIX_MULTIPLIER;
        return mixed ^ mixed >>> 32;
    }

    /** Returns the low 32 bits of an address as the data path reads them: byte-swapped on a little-endian host. */
    private static long word(long address) {
        return Integer.toUnsignedLong(Integer.reverseBytes((int) address));
    }
}
