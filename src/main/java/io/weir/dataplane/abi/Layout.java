package io.weir.dataplane.abi;

import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.Btf;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;

/** The compiled layout of a C struct in {@code bpf/abi/abi.h}. The size is in bytes. */
public record Layout(String name, int size, List<Field> fields) {

    public static Layout of(String name) {
        return Abi.TYPES.struct(name).map(Layout::of).orElseThrow(() -> missing("struct " + name));
    }

    public static Layout of(Btf.Struct compiled) {
        List<Field> fields = compiled.fields().stream().map(Field::of).toList();
        return new Layout(compiled.name(), compiled.size(), fields);
    }

    public Field field(String fieldName) {
        return find(fieldName).orElseThrow(() -> missing("struct " + name + " with a field " + fieldName));
    }

    public Optional<Field> find(String fieldName) {
        return fields.stream().filter(field -> field.name().equals(fieldName)).findFirst();
    }

    private static DataplaneException missing(String description) {
        return new DataplaneException(
                "the BPF objects come from another build: they have no " + description + "; rebuild them", 0);
    }

    public MemorySegment allocate(Arena arena) {
        return arena.allocate(size, 8);
    }

    public MemorySegment allocate() {
        return MemorySegment.ofArray(new long[Math.ceilDiv(size, Long.BYTES)]).asSlice(0, size);
    }
}
