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
        long at = offset(index);
        return switch (width) {
            case 1 -> struct.get(ValueLayout.JAVA_BYTE, at) & 0xffL;
            case 2 -> ordered(struct.get(SHORT, at)) & 0xffffL;
            case 4 -> ordered(struct.get(INT, at)) & 0xffffffffL;
            case 8 -> ordered(struct.get(LONG, at));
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
        int at = struct + offset(index);
        return switch (width) {
            case 1 -> bytes[at] & 0xffL;
            case 2 -> ordered((short) SHORTS.get(bytes, at)) & 0xffffL;
            case 4 -> ordered((int) INTS.get(bytes, at)) & 0xffffffffL;
            case 8 -> ordered((long) LONGS.get(bytes, at));
            default -> throw new IllegalStateException(name + " is not a number");
        };
    }

    /** Writes a one-byte field. Unlike {@link #set}, this method is short enough for the C1 compiler to inline. */
    public void setByte(byte[] struct, int value) {
        struct[offset] = (byte) value;
    }

    public void set(byte[] struct, long value) {
        set(struct, 0, value);
    }

    public void set(byte[] struct, int index, long value) {
        int at = offset(index);
        switch (width) {
            case 1 -> struct[at] = (byte) value;
            case 2 -> SHORTS.set(struct, at, ordered((short) value));
            case 4 -> INTS.set(struct, at, ordered((int) value));
            case 8 -> LONGS.set(struct, at, ordered(value));
            default -> throw new IllegalStateException(name + " is not a number");
        }
    }

    public void set(MemorySegment struct, long value) {
        set(struct, 0, value);
    }

    public void set(MemorySegment struct, int index, long value) {
        long at = offset(index);
        switch (width) {
            case 1 -> struct.set(ValueLayout.JAVA_BYTE, at, (byte) value);
            case 2 -> struct.set(SHORT, at, ordered((short) value));
            case 4 -> struct.set(INT, at, ordered((int) value));
            case 8 -> struct.set(LONG, at, ordered(value));
            default -> throw new IllegalStateException(name + " is not a number");
        }
    }

    /**
     * Swaps the bytes of a big-endian field. Choosing a ValueLayout at run time would be slower, because the JIT
     * inlines only constant layouts.
     */
    private long ordered(long value) {
        return bigEndian && LITTLE_ENDIAN ? Long.reverseBytes(value) : value;
    }

    private int ordered(int value) {
        return bigEndian && LITTLE_ENDIAN ? Integer.reverseBytes(value) : value;
    }

    private short ordered(short value) {
        return bigEndian && LITTLE_ENDIAN ? Short.reverseBytes(value) : value;
    }

    public MemorySegment slice(MemorySegment struct, int index) {
        return struct.asSlice(offset(index), width);
    }

    public int offset(int index) {
        return index == 0 ? offset : offset + Objects.checkIndex(index, count) * width;
    }
}
