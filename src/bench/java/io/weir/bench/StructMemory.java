package io.weir.bench;

import io.weir.linux.bpf.Btf;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/** A struct in the memory of a BPF program, whose fields are accessed by their names in C. */
record StructMemory(Btf btf, Btf.Struct type, MemorySegment memory) {

    static StructMemory of(Btf btf, String type, MemorySegment memory) {
        return new StructMemory(
                btf, btf.struct(type).orElseThrow(() -> new IllegalArgumentException("no " + type)), memory);
    }

    void set(String field, long value) {
        Btf.Field member = field(field);
        switch (member.size()) {
            case 1 -> memory.set(ValueLayout.JAVA_BYTE, member.offset(), (byte) value);
            case 2 -> memory.set(ValueLayout.JAVA_SHORT_UNALIGNED, member.offset(), (short) value);
            case 4 -> memory.set(ValueLayout.JAVA_INT_UNALIGNED, member.offset(), (int) value);
            case 8 -> memory.set(ValueLayout.JAVA_LONG_UNALIGNED, member.offset(), value);
            default -> throw new IllegalArgumentException(field + " is not a number");
        }
    }

    long get(String field) {
        Btf.Field member = field(field);
        return switch (member.size()) {
            case 4 -> memory.get(ValueLayout.JAVA_INT_UNALIGNED, member.offset()) & 0xffffffffL;
            case 8 -> memory.get(ValueLayout.JAVA_LONG_UNALIGNED, member.offset());
            default -> throw new IllegalArgumentException(field + " is not a number");
        };
    }

    /** Copies bytes into a field without changing their byte order, as needed for addresses and frames. */
    void put(String field, byte[] bytes) {
        MemorySegment.copy(bytes, 0, memory, ValueLayout.JAVA_BYTE, field(field).offset(), bytes.length);
    }

    /** An inner struct, or one element of an array of structs. */
    StructMemory inner(String field, int index) {
        Btf.Field member = field(field);
        String name = member.struct().orElseThrow(() -> new IllegalArgumentException(field + " is not a struct"));
        return of(btf, name, memory.asSlice(member.offset() + (long) index * member.size(), member.size()));
    }

    private Btf.Field field(String name) {
        return type.field(name)
                .orElseThrow(() -> new IllegalArgumentException("struct " + type.name() + " has no field " + name));
    }
}
