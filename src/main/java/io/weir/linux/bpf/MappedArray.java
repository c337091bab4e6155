package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import io.weir.linux.Libc;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.util.Objects;

/**
 * A BPF array map that is mapped into memory. The kernel pads each value to a multiple of 8 bytes ({@link #stride}).
 * Stores of 2, 4 or 8 bytes are atomic, and BPF programs see them in order.
 */
public final class MappedArray implements AutoCloseable {

    private static final VarHandle SHORT = JAVA_SHORT.varHandle();
    private static final VarHandle INT = JAVA_INT.varHandle();
    private static final VarHandle LONG = JAVA_LONG.varHandle();

    private final Arena arena = Arena.ofShared();
    private final MemorySegment memory;
    private final int stride;
    private final int entries;

    MappedArray(BpfMap map) {
        this.stride = map.cpuStride();
        this.entries = map.info().maxEntries();
        long page = Libc.pageSize();
        long bytes = Math.ceilDiv((long) stride * entries, page) * page;
        this.memory = Libc.map(
                "mapping " + map + " into memory", map.descriptor(), 0, bytes, Libc.PROT_READ | Libc.PROT_WRITE, arena);
    }

    public int stride() {
        return stride;
    }

    public int entries() {
        return entries;
    }

    public MemorySegment value(int index) {
        return memory.asSlice((long) Objects.checkIndex(index, entries) * stride, stride);
    }

    public MemorySegment values(int count) {
        return memory.asSlice(0, (long) count * stride);
    }

    /** Treats the whole map as a {@code short[]}, and reads one element. */
    public short readShort(int index) {
        return (short) SHORT.getAcquire(memory, (long) index * Short.BYTES);
    }

    /** Writes consecutive 2-byte numbers. A release fence makes them visible before any later store. */
    public void writeShorts(int first, short... values) {
        Objects.checkFromIndexSize(first, values.length, (long) entries * stride / Short.BYTES);
        MemorySegment.copy(values, 0, memory, JAVA_SHORT, (long) first * Short.BYTES, values.length);
        VarHandle.releaseFence();
    }

    public int readInt(int index, long offset) {
        return (int) INT.getAcquire(memory, (long) index * stride + offset);
    }

    public void writeInt(int index, long offset, int value) {
        INT.setRelease(memory, (long) index * stride + offset, value);
    }

    public long readLong(int index, long offset) {
        return (long) LONG.getAcquire(memory, (long) index * stride + offset);
    }

    public void writeLong(int index, long offset, long value) {
        LONG.setRelease(memory, (long) index * stride + offset, value);
    }

    @Override
    public void close() {
        arena.close();
    }
}
