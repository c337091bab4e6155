package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.Layout;
import io.weir.linux.bpf.Btf;
import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Converts a struct from an earlier ABI to the current ABI. Fields are matched by name, and new fields are zero. */
record StructCopy(List<Range> ranges) {

    record Range(long from, long to, long bytes) {}

    static StructCopy plain(int bytes) {
        return new StructCopy(List.of(new Range(0, 0, bytes)));
    }

    boolean isPlain(int bytes) {
        return ranges.equals(plain(bytes).ranges);
    }

    static StructCopy without(Layout layout, Set<String> skipped) {
        if (layout.fields().stream().noneMatch(field -> skipped.contains(field.name()))) {
            return plain(layout.size());
        }
        return new StructCopy(layout.fields().stream()
                .filter(field -> !skipped.contains(field.name()))
                .map(field -> new Range(field.offset(), field.offset(), field.size()))
                .toList());
    }

    /** Creates a copier from an old struct layout to a new one. Arrays and numbers are truncated if they do not fit. */
    static StructCopy of(Btf.Struct oldStruct, Layout layout, Set<String> skipped) {
        List<Range> ranges = new ArrayList<>();
        for (Field field : layout.fields()) {
            oldStruct
                    .field(field.name())
                    .filter(old -> !skipped.contains(field.name()))
                    .filter(old -> old.size() == field.width() || isResized(old, field))
                    .ifPresent(old -> ranges.add(new Range(old.offset(), field.offset(), bytes(old, field))));
        }
        return new StructCopy(ranges);
    }

    /** Whether copying a field's bytes preserves its value after a change of size, for example from u16 to u32. */
    private static boolean isResized(Btf.Field old, Field field) {
        return old.struct().isEmpty()
                && old.count() == 1
                // A resized field gains or loses bytes at its end, so it keeps its value only if it is little-endian.
                && !field.bigEndian()
                && (field.count() == 1 || field.width() == 1)
                && ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN;
    }

    private static long bytes(Btf.Field old, Field field) {
        return old.size() == field.width()
                ? (long) field.width() * Math.min(field.count(), old.count())
                : Math.min(old.size(), field.size());
    }

    /** Creates a copier for BPF map keys. Empty if the old and new structs differ in any field except padding. */
    static Optional<StructCopy> exact(Btf.Struct oldStruct, Layout layout) {
        boolean newMatches = layout.fields().stream()
                .filter(field -> !field.name().startsWith("pad"))
                .allMatch(field -> oldStruct
                        .field(field.name())
                        .filter(old -> old.size() == field.width() && old.count() == field.count())
                        .isPresent());
        boolean oldMatches = oldStruct.fields().stream()
                .filter(old -> !old.name().startsWith("pad"))
                .allMatch(old -> layout.find(old.name()).isPresent());
        return newMatches && oldMatches ? Optional.of(of(oldStruct, layout, Set.of())) : Optional.empty();
    }

    /** Copies the fields of each struct in an array. Other bytes of the destination stay unchanged. */
    void copy(MemorySegment from, long fromStride, MemorySegment to, long toStride, int structCount) {
        for (int i = 0; i < structCount; i++) {
            for (Range range : ranges) {
                MemorySegment.copy(from, i * fromStride + range.from(), to, i * toStride + range.to(), range.bytes());
            }
        }
    }
}
