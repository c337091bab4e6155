package io.weir.dataplane.abi;

import io.weir.linux.bpf.Btf;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Objects;

/**
 * A member of a C struct. Values of up to 4 bytes are read as unsigned.
 *
 * @param offset the offset in the struct, in bytes
 * @param width the size of one element, in bytes
 * @param count the number of elements; 1 unless the member is an array
 */
public record Field(String name, int offset, int width, int count, boolean bigEndian) {

    private static final ValueLayout.OfShort SHORT = ValueLayout.JAVA_SHORT_UNALIGNED;
    private static final ValueLayout.OfInt INT = ValueLayout.JAVA_INT_UNALIGNED;
    private static final ValueLayout.OfLong LONG = ValueLayout.JAVA_LONG_UNALIGNED;
    private static final VarHandle SHORTS =
            MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.nativeOrder());
    private static final VarHandle INTS = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.nativeOrder());
    private static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());
    private static final boolean LITTLE_ENDIAN = ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN;

    static Field of(Btf.Field compiled) {
        return new Field(compiled.name(), compiled.offset(), compiled.size(), compiled.count(), compiled.bigEndian());
    }

    public int size() {
        return width * count;
    }

    public long get(MemorySegment struct) {
        return get(struct, 0);
    }

    public int getInt(MemorySegment struct) {
        return (int) get(struct, 0);
    }

    public long get(MemorySegment struct, int index) {
        long position = offset(index);
        return switch (width) {
            case 1 -> struct.get(ValueLayout.JAVA_BYTE, position) & 0xffL;
            case 2 -> swapIfNeeded(struct.get(SHORT, position)) & 0xffffL;
            case 4 -> swapIfNeeded(struct.get(INT, position)) & 0xffffffffL;
            case 8 -> swapIfNeeded(struct.get(LONG, position));
            default -> throw new IllegalStateException(name + " is not a number");
        };
    }

    /**
     * Reads this field from a byte array. That is several times faster than reading a memory segment, because Weir runs
     * without the C2 JIT compiler.
     *
     * @param struct the struct's offset in the array
     */
    public long get(byte[] bytes, int struct, int index) {
        int position = struct + offset(index);
        return switch (width) {
            case 1 -> bytes[position] & 0xffL;
            case 2 -> swapIfNeeded((short) SHORTS.get(bytes, position)) & 0xffffL;
            case 4 -> swapIfNeeded((int) INTS.get(bytes, position)) & 0xffffffffL;
            case 8 -> swapIfNeeded((long) LONGS.get(bytes, position));
            default -> throw new IllegalStateException(name + " is not a number");
        };
    }

    // Accessors for a fixed width, such as getU32 and setByte, are short enough for the C1 compiler to inline.

    long getU32(byte[] bytes, int struct) {
        return swapIfNeeded((int) INTS.get(bytes, struct + offset)) & 0xffffffffL;
    }

    /** Reads the 8 bytes that start at this field, without swapping them. */
    long getRaw(byte[] bytes, int struct) {
        return (long) LONGS.get(bytes, struct + offset);
    }

    public void setByte(byte[] struct, int value) {
        struct[offset] = (byte) value;
    }

    public void setShort(byte[] struct, int value) {
        SHORTS.set(struct, offset, swapIfNeeded((short) value));
    }

    public void setU32(byte[] struct, long value) {
        INTS.set(struct, offset, swapIfNeeded((int) value));
    }

    public void set(byte[] struct, long value) {
        set(struct, 0, value);
    }

    public void set(byte[] struct, int index, long value) {
        int position = offset(index);
        switch (width) {
            case 1 -> struct[position] = (byte) value;
            case 2 -> SHORTS.set(struct, position, swapIfNeeded((short) value));
            case 4 -> INTS.set(struct, position, swapIfNeeded((int) value));
            case 8 -> LONGS.set(struct, position, swapIfNeeded(value));
            default -> throw new IllegalStateException(name + " is not a number");
        }
    }

    public void set(MemorySegment struct, long value) {
        set(struct, 0, value);
    }

    public void set(MemorySegment struct, int index, long value) {
        long position = offset(index);
        switch (width) {
            case 1 -> struct.set(ValueLayout.JAVA_BYTE, position, (byte) value);
            case 2 -> struct.set(SHORT, position, swapIfNeeded((short) value));
            case 4 -> struct.set(INT, position, swapIfNeeded((int) value));
            case 8 -> struct.set(LONG, position, swapIfNeeded(value));
            default -> throw new IllegalStateException(name + " is not a number");
        }
    }

    /** Swaps bytes by hand, which is faster than choosing a ValueLayout at run time. */
    private long swapIfNeeded(long value) {
        return bigEndian && LITTLE_ENDIAN ? Long.reverseBytes(value) : value;
    }

    private int swapIfNeeded(int value) {
        return bigEndian && LITTLE_ENDIAN ? Integer.reverseBytes(value) : value;
    }

    private short swapIfNeeded(short value) {
        return bigEndian && LITTLE_ENDIAN ? Short.reverseBytes(value) : value;
    }

    public MemorySegment slice(MemorySegment struct, int index) {
        return struct.asSlice(offset(index), width);
    }

    public int offset(int index) {
        return index == 0 ? offset : offset + Objects.checkIndex(index, count) * width;
    }
}
