package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.engine.DataplaneException;
import io.weir.engine.image.ServiceOptions;
import io.weir.linux.bpf.Btf;
import io.weir.stats.Failure;
import io.weir.stats.HelloOutcome;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.Prediction;
import io.weir.testing.Clang;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AbiCheckTest {

    private static final Pattern INCLUDE = Pattern.compile("#include \"([\\w/]+\\.h)\"");
    private static final Pattern TYPE = Pattern.compile("^(?:struct|enum) (\\w+) \\{", Pattern.MULTILINE);

    private static final List<Class<?>> ABI_CLASSES = List.of(
            BaseAbi.class,
            HelloAbi.class,
            PoolAbi.class,
            FlowAbi.class,
            TargetAbi.class,
            ServiceAbi.class,
            NodeAbi.class,
            FlowCommandAbi.class,
            DiagnosisAbi.class);

    /** Returns a file from {@code bpf/} with its #includes expanded, so that a test can edit any of the headers. */
    private static String source(String file) {
        try {
            return INCLUDE.matcher(Files.readString(Path.of("bpf", file)))
                    .replaceAll(include -> Matcher.quoteReplacement(source(include.group(1))))
                    .replaceAll("WEIR_ASSERT_SIZE\\(struct.*", "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Compares the types of a BPF object with the expected ABI, and returns the names of the types that differ. A
     * missing type is not a difference, because the compiler omits unused types.
     */
    private static List<String> differences(Btf types) {
        Map<String, String> expected = AbiCheck.describe(Abi.TYPES);
        return AbiCheck.describe(types).entrySet().stream()
                .filter(type -> !type.getValue().equals(expected.get(type.getKey())))
                .map(Map.Entry::getKey)
                .toList();
    }

    private static List<String> differences(String source) {
        return differences(Btf.ofObject(Clang.compileBpf(source)));
    }

    @Test
    void the_compiled_abi_object_contains_every_struct_and_enum_of_the_c_headers() {
        List<String> types = TYPE.matcher(source("abi/abi.h"))
                .results()
                .map(type -> type.group(1))
                .distinct()
                .toList();
        assertThat(AbiCheck.NAMES)
                .containsExactlyInAnyOrderElementsOf(types)
                .allSatisfy(name -> assertThat(Abi.TYPES.struct(name).isPresent()
                                || Abi.TYPES.enumeration(name).isPresent())
                        .as(name)
                        .isTrue());
    }

    @Test
    void the_generated_java_classes_have_the_same_fields_as_the_c_structs() {
        assertThat(ABI_CLASSES.stream().flatMap(abiClass -> Arrays.stream(abiClass.getDeclaredClasses())))
                .isNotEmpty()
                .allSatisfy(struct -> {
                    Layout layout = (Layout) staticField(struct, "LAYOUT");
                    assertThat(Stream.of(struct.getFields()).map(field -> staticField(struct, field.getName())))
                            .containsAll(layout.fields())
                            .hasSize(layout.fields().size() + 1);
                });
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"struct a {\n\t__u8 b, c;", "struct a {\n\t__u8 b : 1;", "enum a {\n\tB, C,", "\nunion a {"})
    void the_java_code_generator_rejects_a_c_declaration_that_it_cannot_translate(String text, @TempDir Path directory)
            throws Exception {
        Path header = Files.writeString(directory.resolve("a.h"), text + "\n};\n");
        Process awk = new ProcessBuilder("awk", "-f", "src/launcher/abi.awk", header.toString()).start();
        assertThat(awk.errorReader().readLine()).startsWith(header + ":2: ");
        assertThat(awk.waitFor()).isEqualTo(1);
    }

    @Test
    void the_error_for_a_missing_bpf_struct_or_field_contains_its_name() {
        assertThatThrownBy(() -> Layout.of("flaw"))
                .isInstanceOf(DataplaneException.class)
                .hasMessageContaining("from another build")
                .hasMessageContaining("struct flaw");
        assertThatThrownBy(() -> FlowAbi.Flow.LAYOUT.field("colour"))
                .isInstanceOf(DataplaneException.class)
                .hasMessageContaining("from another build")
                .hasMessageContaining("struct flow with a field colour");
    }

    @Test
    void generated_constants_have_the_values_of_the_compiled_enums() {
        Map<String, Long> compiled = new HashMap<>();
        AbiCheck.NAMES.forEach(name -> Abi.TYPES.enumeration(name).ifPresent(compiled::putAll));
        compiled.keySet().removeIf(name -> name.startsWith("REASON_"));
        Map<String, Long> generated = new HashMap<>();
        ABI_CLASSES.forEach(abiClass -> collectIntConstants(abiClass, "", generated));
        assertThat(generated).containsAllEntriesOf(compiled);
    }

    @Test
    void java_types_that_mirror_c_enums_have_all_of_their_values() {
        Map<String, Long> compiled = new HashMap<>();
        Stream.of("service_flag", "port_bit", "flow_state", "reason", "hello_outcome", "failure_kind", "choice_by")
                .forEach(name -> compiled.putAll(Abi.TYPES.enumeration(name).orElseThrow()));
        assertThat(constants()).containsExactlyInAnyOrderEntriesOf(compiled);
    }

    /** Returns the Java constants that mirror C enums, as a map from the C name to the Java value. */
    private static Map<String, Long> constants() {
        Map<String, Long> constants = new HashMap<>();
        Stream.of(ServiceOptions.Flag.values()).forEach(flag -> constants.put("SERVICE_" + flag, (long) flag.bit()));
        collectIntConstants(loadClass("io.weir.engine.plan.PortBits"), "PORT_", constants);
        constants.keySet().removeAll(Set.of("PORT_LISTENER", "PORT_TARGET")); // these combined masks exist only in Java
        Stream.of(FlowState.values()).forEach(state -> constants.put("FLOW_" + state, (long) state.ordinal()));
        Stream.of(Reason.values()).forEach(reason -> constants.put("REASON_" + reason, (long) reason.ordinal()));
        constants.put("REASON_COUNT", (long) Reason.values().length);
        Stream.of(HelloOutcome.values())
                .forEach(outcome -> constants.put("HELLO_" + outcome, (long) outcome.ordinal()));
        constants.put("HELLO_OUTCOMES", (long) HelloOutcome.values().length);
        Stream.of(Failure.values()).forEach(kind -> constants.put("FAILURE_" + kind, (long) kind.ordinal()));
        constants.put("FAILURE_KINDS", (long) Failure.values().length);
        Stream.of(Prediction.Choice.values()).forEach(choice -> constants.put("BY_" + choice, (long) choice.ordinal()));
        return constants;
    }

    private static void collectIntConstants(Class<?> type, String prefix, Map<String, Long> result) {
        Stream.of(type.getDeclaredFields())
                .filter(field -> field.getType() == int.class)
                .forEach(field -> result.put(
                        prefix + field.getName(), ((Number) staticField(type, field.getName())).longValue()));
    }

    private static Class<?> loadClass(String name) {
        try {
            return Class.forName(name);
        } catch (ClassNotFoundException e) {
            throw new AssertionError(e);
        }
    }

    private static Object staticField(Class<?> type, String name) {
        try {
            Field field = type.getDeclaredField(name);
            field.setAccessible(true);
            return field.get(null);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void every_map_is_declared_in_both_java_and_c() {
        assertThat(Stream.of(MapShape.class.getDeclaredFields())
                        .filter(field -> field.getType() == String.class)
                        .map(field -> staticField(MapShape.class, field.getName())))
                .containsExactlyInAnyOrderElementsOf(
                        Abi.TYPES.maps().stream().map(Btf.MapDeclaration::name).toList());
    }

    @Test
    void every_bundled_bpf_object_has_the_same_abi() {
        assertThat(Stream.concat(ObjectFiles.NAMES.stream(), Stream.of("weir_lost")))
                .allSatisfy(name -> assertThat(differences(Btf.ofObject(ObjectFiles.read(name))))
                        .as(name)
                        .isEmpty());
    }

    @Test
    void a_bpf_object_built_from_unchanged_headers_passes_the_abi_check() {
        assertThat(differences(source("weir_abi.bpf.c"))).isEmpty();
    }

    @Test
    void the_abi_check_detects_changes_to_structs_enums_and_maps() {
        String source = source("weir_abi.bpf.c")
                        .replace("__u64 handshake_resets;", "__u32 handshake_resets; __u32 more;")
                        .replace("__u32 expiry_paused_until;", "__u32 sleeping;")
                        .replace("__be32 identification;\n", "__u32 identification;\n")
                        .replace("route {\n\t__u32 group;\n\t__u32 flags;", "route { __u32 flags; __u32 group;")
                        .replace("X(VLAN,", "X(TAGGED,")
                        .replace("__type(value, struct route);", "__type(value, struct service);")
                + """
                struct { __uint(type, BPF_MAP_TYPE_ARRAY); __uint(max_entries, 1); __type(key, __u32); __type(value, __u64); } more SEC(".maps");
                """;
        assertThat(differences(source))
                .containsExactlyInAnyOrder(
                        "struct target_counters",
                        "struct settings",
                        "struct fragment_key",
                        "struct route",
                        "enum reason",
                        "map routes",
                        "map sni_routes",
                        "map more");
    }

    /** These bits are stored in BPF maps that survive an upgrade, so they must never change. */
    @Test
    void service_flags_keep_the_bit_values_that_they_had_in_released_versions() {
        assertThat(Stream.of(ServiceOptions.Flag.values()).map(flag -> flag + "=" + flag.bit()))
                .startsWith(
                        "ROUTES=1",
                        "PERSISTENT=2",
                        "HAS_VIP=4",
                        "SAME_PORT=8",
                        "REJECT=16",
                        "SNI=32",
                        "REJECT_UNNAMED=64",
                        "FULL_NAT=128",
                        "HAIRPIN=256",
                        "PROXY_V1=512",
                        "PROXY_V2=1024",
                        "DSR=2048",
                        "TUNNEL=4096",
                        "LOCAL=8192",
                        "ROUND_ROBIN=16384",
                        "LEAST=32768",
                        "STORED=65536",
                        "ACCESS=131072");
    }

    /**
     * Catches accidental changes to the BPF structs and enums. If your change is deliberate, update {@link Abi#HASH}.
     * Weir will then copy the maps during an upgrade instead of reusing them.
     */
    @Test
    void the_declared_abi_hash_matches_the_compiled_types() {
        assertThat(AbiCheck.hash()).isEqualTo(Abi.HASH);
    }

    @Test
    void the_error_for_a_stale_abi_hash_gives_the_new_hash() {
        assertThatThrownBy(() -> AbiCheck.requireHash("0123456789ab"))
                .hasMessage("the types in bpf/abi have changed: set Abi.HASH to " + AbiCheck.hash());
    }
}
