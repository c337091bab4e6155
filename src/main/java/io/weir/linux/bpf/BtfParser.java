package io.weir.linux.bpf;

import io.weir.linux.bpf.BtfType.Member;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Parses BTF. Assumes little-endian data, because all supported architectures are little-endian. */
final class BtfParser {

    private static final int MAGIC = 0xeb9f;

    private final ByteBuffer bytes;
    private int stringsOffset;

    private BtfParser(ByteBuffer bytes) {
        this.bytes = bytes.order(ByteOrder.LITTLE_ENDIAN);
    }

    static List<BtfType> parse(ByteBuffer section) {
        try {
            return new BtfParser(section).types();
        } catch (IndexOutOfBoundsException | BufferUnderflowException damaged) {
            throw new IllegalArgumentException("the BTF data is truncated", damaged);
        }
    }

    static ByteBuffer section(byte[] elf) {
        ByteBuffer file = ByteBuffer.wrap(elf).order(ByteOrder.LITTLE_ENDIAN);
        try {
            if (file.getInt(0) != 0x464c457f) {
                throw new IllegalArgumentException("this is not an ELF file");
            }
            int headers = (int) file.getLong(0x28);
            int headerBytes = file.getShort(0x3a);
            int count = file.getShort(0x3c);
            int names = offset(file, headers + headerBytes * file.getShort(0x3e));
            for (int i = 0; i < count; i++) {
                int header = headers + headerBytes * i;
                if (text(file, names + file.getInt(header)).equals(".BTF")) {
                    return file.slice(offset(file, header), (int) file.getLong(header + 0x20));
                }
            }
        } catch (IndexOutOfBoundsException damaged) {
            throw new IllegalArgumentException("the ELF file is truncated", damaged);
        }
        throw new IllegalArgumentException("the object has no BTF: compile it with -g");
    }

    private static int offset(ByteBuffer file, int header) {
        return (int) file.getLong(header + 0x18);
    }

    private List<BtfType> types() {
        if ((bytes.getShort(0) & 0xffff) != MAGIC) {
            throw new IllegalArgumentException("the data is not BTF");
        }
        int header = bytes.getInt(4);
        int from = header + bytes.getInt(8);
        int to = from + bytes.getInt(12);
        stringsOffset = header + bytes.getInt(16);
        List<BtfType> types = new ArrayList<>();
        types.add(new BtfType(BtfType.VOID, "void", 0, 0, List.of()));
        bytes.position(from);
        while (bytes.position() < to) {
            types.add(next());
        }
        return List.copyOf(types);
    }

    private BtfType next() {
        String name = name(bytes.getInt());
        int info = bytes.getInt();
        int sizeOrType = bytes.getInt();
        int kind = info >>> 24 & 0x1f;
        int count = info & 0xffff;
        boolean bitFields = info < 0;
        int elements = 0;
        List<Member> members = new ArrayList<>();
        switch (kind) {
            case BtfType.STRUCT, BtfType.UNION, BtfType.SECTION, BtfType.ENUM, BtfType.ENUM64 -> {
                for (int i = 0; i < count; i++) {
                    members.add(member(kind, bitFields));
                }
            }
            case BtfType.ARRAY -> {
                sizeOrType = bytes.getInt();
                bytes.getInt(); // skip the array's index type
                elements = bytes.getInt();
            }
            case BtfType.FUNCTION_PROTOTYPE -> bytes.position(bytes.position() + 8 * count);
            case BtfType.INT, BtfType.VARIABLE, BtfType.DECLARATION_TAG -> bytes.getInt();
            default -> {}
        }
        return new BtfType(kind, name, sizeOrType, elements, List.copyOf(members));
    }

    /** Reads a struct btf_enum, btf_enum64, btf_var_secinfo or btf_member, depending on the enclosing type. */
    private Member member(int kind, boolean bitFields) {
        int first = bytes.getInt();
        int second = bytes.getInt();
        int third = kind == BtfType.ENUM ? 0 : bytes.getInt();
        return switch (kind) {
            case BtfType.ENUM -> new Member(name(first), 0, second);
            case BtfType.ENUM64 -> new Member(name(first), 0, second & 0xffffffffL | (long) third << 32);
            case BtfType.SECTION -> new Member("", first, 0);
            default -> new Member(name(first), second, bitFields ? third & 0xffffff : third);
        };
    }

    private String name(int offset) {
        return text(bytes, stringsOffset + offset);
    }

    private static String text(ByteBuffer buffer, int offset) {
        int end = offset;
        while (buffer.get(end) != 0) {
            end++;
        }
        byte[] text = new byte[end - offset];
        buffer.get(offset, text);
        return new String(text, StandardCharsets.US_ASCII);
    }
}
