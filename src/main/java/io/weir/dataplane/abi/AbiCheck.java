package io.weir.dataplane.abi;

import io.weir.linux.bpf.Btf;
import io.weir.model.Hashes;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The ABI consists of the structs, enums and maps that Java shares with the BPF programs. This class describes the ABI
 * as text, and hashes that text.
 */
public final class AbiCheck {

    /** Every struct and enum of {@code bpf/abi/abi.h}, in the order of {@code weir_abi.bpf.c}. */
    static final List<String> NAMES =
            Layout.of("abi").fields().stream().map(Field::name).toList();

    private AbiCheck() {}

    /** @throws IllegalStateException if the declared hash is not that of the compiled types */
    public static void requireHash(String declared) {
        String computed = hash();
        if (!computed.equals(declared)) {
            throw new IllegalStateException("the types in bpf/abi have changed: set Abi.HASH to " + computed);
        }
    }

    /** Returns 12 hex digits. Excludes {@code enum service_flag}, because older versions safely ignore new flags. */
    static String hash() {
        String text = describe(Abi.TYPES).entrySet().stream()
                .filter(type -> !type.getKey().equals("enum service_flag"))
                .map(Map.Entry::getValue)
                .collect(Collectors.joining("\n"));
        return HexFormat.of().formatHex(Hashes.sha256(text), 0, 6);
    }

    /**
     * Describes each struct, enum and map as text. Keep the format stable, because the pin directory's name is a hash
     * of this text.
     */
    static Map<String, String> describe(Btf types) {
        Map<String, String> descriptions = new LinkedHashMap<>();
        for (String name : NAMES) {
            types.struct(name).ifPresent(struct -> descriptions.put("struct " + name, describe(struct)));
            types.enumeration(name).ifPresent(values -> descriptions.put("enum " + name, name + values));
        }
        types.maps().forEach(map -> descriptions.put("map " + map.name(), describe(map)));
        return descriptions;
    }

    private static String describe(Btf.Struct struct) {
        return struct.name()
                + struct.size()
                + struct.fields().stream().map(AbiCheck::describe).collect(Collectors.joining());
    }

    private static String describe(Btf.Field field) {
        return "Field[name=" + field.name() + ", offset=" + field.offset() + ", width=" + field.size() + ", count="
                + field.count() + ", bigEndian=" + field.bigEndian() + "]";
    }

    private static String describe(Btf.MapDeclaration map) {
        return map.name() + " " + map.type() + " " + map.keySize() + " "
                + map.key().orElse("") + " " + map.valueSize() + " "
                + map.value().orElse("");
    }
}
