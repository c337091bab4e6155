package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Descriptor;
import io.weir.linux.NativeFunction;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Parses BTF type information (Documentation/bpf/btf.rst). Parsing an object file needs no libbpf or privileges. */
public final class Btf {

    /** Holds the libbpf function in a nested class, so that libbpf is loaded only when BTF is read from the kernel. */
    private static final class Kernel {
        static final NativeFunction BY_ID = NativeFunction.libbpfInt("bpf_btf_get_fd_by_id", JAVA_INT);
    }

    /** The typedefs that mark big-endian fields. BTF shows the byte order only through these type names. */
    private static final Set<String> BIG_ENDIAN = Set.of("__be16", "__be32", "__be64");

    private final List<BtfType> types;

    /** The structs and enums by name. One map is enough, because in C they share a namespace. */
    private final Map<String, BtfType> byName = new HashMap<>();

    private Btf(List<BtfType> types) {
        this.types = types;
        for (BtfType type : types) {
            if (type.kind() == BtfType.STRUCT || type.isEnum()) {
                byName.putIfAbsent(type.name(), type);
            }
        }
    }

    /** A C struct, with its size in bytes. */
    public record Struct(String name, int size, List<Field> fields) {

        public Optional<Field> field(String fieldName) {
            return fields.stream()
                    .filter(field -> field.name().equals(fieldName))
                    .findFirst();
        }
    }

    /**
     * A member of a struct.
     *
     * @param offset the offset in bytes
     * @param size the size of one element in bytes
     * @param count the number of elements; 1 unless the member is an array
     * @param struct the name of the member's type, if that is a struct
     */
    public record Field(String name, int offset, int size, int count, boolean bigEndian, Optional<String> struct) {}

    /**
     * A BPF map, as declared in the object file. Sizes are in bytes, and 0 if the map has no key or value.
     *
     * @param type a BPF_MAP_TYPE_* constant
     * @param key the key's struct name; empty if the key is not a struct
     * @param value the value's struct name; empty if the value is not a struct
     */
    public record MapDeclaration(
            String name, int type, Optional<String> key, int keySize, Optional<String> value, int valueSize) {}

    /** Parses an ELF object's .BTF section. Throws IllegalArgumentException if the section is missing or corrupt. */
    public static Btf ofObject(byte[] elf) {
        return new Btf(BtfParser.parse(BtfParser.section(elf)));
    }

    public static Btf ofKernel(int id) {
        try (Descriptor descriptor = new Descriptor(Kernel.BY_ID.check("opening BTF object " + id, id))) {
            return new Btf(BtfParser.parse(ByteBuffer.wrap(KernelInfo.btf(descriptor.number()))));
        }
    }

    public Optional<Struct> struct(String name) {
        return Optional.ofNullable(byName.get(name))
                .filter(type -> type.kind() == BtfType.STRUCT)
                .map(this::describe);
    }

    /** Finds a struct by its type id, such as the id of a map's key or value type. Follows typedefs. */
    public Optional<Struct> struct(int typeId) {
        BtfType type = resolve(typeId);
        return type.kind() == BtfType.STRUCT ? Optional.of(describe(type)) : Optional.empty();
    }

    public Optional<Map<String, Long>> enumeration(String name) {
        return Optional.ofNullable(byName.get(name)).filter(BtfType::isEnum).map(type -> {
            Map<String, Long> values = new LinkedHashMap<>();
            type.members().forEach(member -> values.put(member.name(), member.value()));
            return values;
        });
    }

    public List<MapDeclaration> maps() {
        return types.stream()
                .filter(type -> type.kind() == BtfType.SECTION && type.name().equals(".maps"))
                .flatMap(section -> section.members().stream())
                .map(member -> types.get(member.type()))
                .map(this::declaration)
                .toList();
    }

    private MapDeclaration declaration(BtfType variable) {
        BtfType definition = resolve(variable.sizeOrType());
        return new MapDeclaration(
                variable.name(),
                number(definition, "type"),
                pointee(definition, "key").flatMap(this::structName),
                pointee(definition, "key").map(this::size).orElse(0),
                pointee(definition, "value").flatMap(this::structName),
                pointee(definition, "value").map(this::size).orElse(0));
    }

    /** Reads N from a {@code __uint(name, N)} member, which BTF encodes as a pointer to an array of size N. */
    private int number(BtfType definition, String member) {
        return pointee(definition, member).map(BtfType::count).orElse(0);
    }

    private Optional<BtfType> pointee(BtfType definition, String memberName) {
        return definition.members().stream()
                .filter(member -> member.name().equals(memberName))
                .findFirst()
                .map(member -> resolve(resolve(member.type()).sizeOrType()));
    }

    private Optional<String> structName(BtfType type) {
        return type.kind() == BtfType.STRUCT ? Optional.of(type.name()) : Optional.empty();
    }

    private Struct describe(BtfType struct) {
        return new Struct(struct.name(), struct.sizeOrType(), fields(struct, 0).toList());
    }

    /** Lists a struct's fields. As in C, the members of an anonymous union count as fields of the enclosing struct. */
    private Stream<Field> fields(BtfType struct, int start) {
        return struct.members().stream().flatMap(member -> {
            int offset = start + (int) (member.value() / 8);
            return member.name().isEmpty() ? fields(resolve(member.type()), offset) : Stream.of(field(member, offset));
        });
    }

    private Field field(BtfType.Member member, int offset) {
        BtfType type = types.get(member.type());
        int count = 1;
        boolean bigEndian = false;
        while (type.isAlias() || type.kind() == BtfType.ARRAY) {
            if (type.kind() == BtfType.ARRAY) {
                count *= type.count();
            }
            bigEndian |= BIG_ENDIAN.contains(type.name());
            type = types.get(type.sizeOrType());
        }
        return new Field(member.name(), offset, size(type), count, bigEndian, structName(type));
    }

    private int size(BtfType type) {
        return switch (type.kind()) {
            case BtfType.POINTER -> 8;
            case BtfType.ARRAY -> type.count() * size(resolve(type.sizeOrType()));
            default -> type.sizeOrType();
        };
    }

    private BtfType resolve(int id) {
        BtfType type = types.get(id);
        while (type.isAlias()) {
            type = types.get(type.sizeOrType());
        }
        return type;
    }
}
