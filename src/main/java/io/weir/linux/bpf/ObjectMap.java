package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Libc;
import io.weir.linux.NativeFunction;
import java.lang.foreign.MemorySegment;

/** A map that a BPF object file declares. Loading the object creates it in the kernel. */
public record ObjectMap(String name, MemorySegment map) {

    private static final NativeFunction SET_MAX_ENTRIES =
            NativeFunction.libbpfInt("bpf_map__set_max_entries", ADDRESS, JAVA_INT);
    private static final NativeFunction REUSE = NativeFunction.libbpfInt("bpf_map__reuse_fd", ADDRESS, JAVA_INT);
    private static final NativeFunction DESCRIPTOR = NativeFunction.libbpfInt("bpf_map__fd", ADDRESS);

    public void maxEntries(int entries) {
        SET_MAX_ENTRIES.check("setting the size of map " + name, map, entries);
    }

    /** Uses an existing map instead of creating a new one. */
    public void reuse(BpfMap existing) {
        REUSE.check("reusing map " + name, map, existing.descriptor());
    }

    /** Returns the loaded map with a new descriptor, which the caller must close. */
    public BpfMap loaded() {
        return new BpfMap(Libc.duplicate(DESCRIPTOR.check("getting the descriptor of map " + name, map)));
    }
}
