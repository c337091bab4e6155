package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Abi;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import java.util.HashMap;
import java.util.Map;

/** Accesses the BPF map {@code ports} through mmap. Each port has 4 bits, so a 64-bit word holds 16 ports. */
final class PortTable implements AutoCloseable {

    private static final long MASK = (1L << Abi.PORT_BITS) - 1;

    private final MappedArray words;

    PortTable(BpfMap map) {
        this.words = map.map();
    }

    void put(int port, int bits) {
        int word = port / Abi.PORTS_PER_WORD;
        int shift = Abi.PORT_BITS * (port % Abi.PORTS_PER_WORD);
        words.writeLong(word, 0, words.readLong(word, 0) & ~(MASK << shift) | (bits & MASK) << shift);
    }

    Map<Integer, Integer> read() {
        Map<Integer, Integer> found = new HashMap<>();
        for (int word = 0; word < words.entries(); word++) {
            long value = words.readLong(word, 0);
            for (int port = word * Abi.PORTS_PER_WORD; value != 0; port++, value >>>= Abi.PORT_BITS) {
                if ((value & MASK) != 0) {
                    found.put(port, (int) (value & MASK));
                }
            }
        }
        return found;
    }

    @Override
    public void close() {
        words.close();
    }
}
