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

/** Converts a struct of an earlier ABI to the present one, field by field and by name. New fields are zero. */
final class StructCopy {

    private record Piece(long from, long to, long bytes) {}

    private final List<Piece> pieces;

    private StructCopy(List<Piece> pieces) {
        this.pieces = pieces;
    }

    /** Bytes as they are. */
    static StructCopy plain(int bytes) {
        return new StructCopy(List.of(new Piece(0, 0, bytes)));
    }

    /**
     * A copy between equal layouts.
     *
     * @param left names of fields that stay zero
     */
    static StructCopy without(Layout layout, Set<String> left) {
        if (layout.fields().stream().noneMatch(field -> left.contains(field.name()))) {
            return plain(layout.size());
        }
        return new StructCopy(layout.fields().stream()
                .filter(field -> !left.contains(field.name()))
                .map(field -> new Piece(field.offset(), field.offset(), field.size()))
                .toList());
    }

    /**
     * Copies fields with the same name and width: of arrays the common elements, and of a number with another width its lower
     * bytes.
     *
     * @param left names of fields that stay zero
     */
    static StructCopy of(Btf.Struct before, Layout layout, Set<String> left) {
        List<Piece> pieces = new ArrayList<>();
        for (Field field : layout.fields()) {
            before.field(field.name())
                    .filter(old -> !left.contains(field.name()))
                    .filter(old -> old.size() == field.width() || isResized(old, field))
                    .ifPresent(old -> pieces.add(new Piece(old.offset(), field.offset(), bytes(old, field))));
        }
        return new StructCopy(pieces);
    }

    /** An array of bytes may be a number of a width that C does not have. This assumes little-endian order. */
    private static boolean isResized(Btf.Field old, Field field) {
        return old.struct().isEmpty()
                && old.count() == 1
                && !field.bigEndian()
                && (field.count() == 1 || field.width() == 1)
                && ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN;
    }

    private static long bytes(Btf.Field old, Field field) {
        return old.size() == field.width()
                ? (long) field.width() * Math.min(field.count(), old.count())
                : Math.min(old.size(), field.size());
    }

    /** For keys: empty unless both sides have the same fields, apart from padding. */
    static Optional<StructCopy> exact(Btf.Struct before, Layout layout) {
        boolean ours = layout.fields().stream()
                .filter(field -> !field.name().startsWith("pad"))
                .allMatch(field -> before.field(field.name())
                        .filter(old -> old.size() == field.width() && old.count() == field.count())
                        .isPresent());
        boolean theirs = before.fields().stream()
                .filter(old -> !old.name().startsWith("pad"))
                .allMatch(old ->
                        layout.fields().stream().anyMatch(field -> field.name().equals(old.name())));
        return ours && theirs ? Optional.of(of(before, layout, Set.of())) : Optional.empty();
    }

    /** @param copies number of consecutive structs: one for each CPU in a per-CPU value */
    void copy(MemorySegment from, long fromStride, MemorySegment to, long toStride, int copies) {
        to.fill((byte) 0);
        copyOnto(from, fromStride, to, toStride, copies);
    }

    /** The same, but what is not copied stays as it is. */
    void copyOnto(MemorySegment from, long fromStride, MemorySegment to, long toStride, int copies) {
        for (int i = 0; i < copies; i++) {
            for (Piece piece : pieces) {
                MemorySegment.copy(from, i * fromStride + piece.from(), to, i * toStride + piece.to(), piece.bytes());
            }
        }
    }
}
