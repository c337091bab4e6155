package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Clang;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests the dependencies between the folders of {@code bpf/}. */
final class DataPathArchitectureTest {

    /** The layers, lowest first. A file may include only headers of its own layer and of earlier layers. */
    private static final List<String> LAYERS = List.of(
            "abi/.*",
            "hook/(hook|step)\\.h",
            "packet/.*",
            "select/.*",
            "flow/.*",
            "mode/.*",
            "output/.*",
            "hook/.*|sni/.*|proxy/.*|order/.*",
            "[^/]*");

    private static final Pattern XDP_ONLY_HEADERS = Pattern.compile("(hook|proxy)/xdp\\.h|fast_\\w+\\.h");
    private static final Pattern MODE_AWARE_FILES =
            Pattern.compile("mode/.*|sni/.*|proxy/.*|order/.*|weir_hello\\.bpf\\.c");
    private static final List<String> INITIAL_STATES = List.of(
            "FLOW_NONE", "FLOW_SYN_SENT", "FLOW_PICKED_UP", "FLOW_UDP_NEW", "FLOW_PER_DATAGRAM", "FLOW_SHADOWED");

    private static final Pattern INCLUDE = Pattern.compile("#include \"(.+)\"");
    private static final Pattern LEADING_INCLUDE = Pattern.compile("\\A\\s*#ifndef \\w+\\n#define \\w+\\s+" + INCLUDE);
    private static final Pattern FUNCTION = Pattern.compile("(?m)^(?:static|__noinline) [^(]*\\b(\\w+)\\(");
    private static final Pattern CALL = Pattern.compile("(\\w+)\\(");
    /** Matches C code that changes a flow's state: an assignment to {@code state}, or a call of {@code word_with()}. */
    private static final Pattern STATE_WRITE = Pattern.compile("((?:\\.|->)state\\s+=\\s[^;]*|word_with\\([^;]*)");

    private static final Pattern STATE = Pattern.compile("\\b(FLOW_\\w+)");

    /** Maps the path of each file in {@code bpf/} to its source code without comments. */
    private static final Map<String, String> SOURCES = new TreeMap<>();

    @BeforeAll
    static void readSources() throws IOException {
        Path root = Path.of("bpf");
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file :
                    files.filter(path -> path.toString().matches(".*\\.[ch]")).toList()) {
                SOURCES.put(
                        root.relativize(file).toString(), Files.readString(file).replaceAll("(?s)/\\*.*?\\*/", ""));
            }
        }
    }

    @Test
    void each_header_compiles_alone() {
        List<String> headers = SOURCES.keySet().stream()
                .filter(file ->
                        file.endsWith(".h") && !XDP_ONLY_HEADERS.matcher(file).matches())
                .toList();
        assertThat(headers).contains("balance.h", "hook/tc.h");
        // If a.h starts by including b.h, then compiling a.h also proves that b.h compiles alone. So skip b.h.
        List<String> leadingIncludes = headers.stream()
                .flatMap(header -> findAll(LEADING_INCLUDE, SOURCES.get(header)))
                .toList();
        compile(
                headers.stream()
                        .filter(header -> !leadingIncludes.contains(header))
                        .toList(),
                "-UHOOK_XDP");
        compile(
                SOURCES.keySet().stream()
                        .filter(XDP_ONLY_HEADERS.asMatchPredicate())
                        .toList(),
                "-DHOOK_XDP");
    }

    @Test
    void no_bpf_file_includes_a_header_from_a_higher_layer() {
        List<String> violations = SOURCES.keySet().stream()
                .flatMap(file -> includes(file).stream()
                        .filter(included -> layer(included) > layer(file))
                        .map(included -> file + " includes " + included))
                .toList();
        assertThat(violations).isEmpty();
    }

    @Test
    void no_header_includes_itself_directly_or_indirectly() {
        assertThat(transitiveIncludes("balance.h", new TreeSet<>())).contains("abi/base.h");
        assertThat(SOURCES.keySet())
                .filteredOn(file -> transitiveIncludes(file, new TreeSet<>()).contains(file))
                .isEmpty();
    }

    @Test
    void generic_bpf_code_never_calls_the_functions_of_a_forwarding_mode_directly() {
        List<String> modeFunctions = SOURCES.keySet().stream()
                .filter(file -> file.startsWith("mode/") && !file.startsWith("mode/mode_"))
                .flatMap(file -> findAll(FUNCTION, SOURCES.get(file)))
                .toList();
        assertThat(modeFunctions).contains("nat_rewrite", "splice_packet");
        List<String> calls = SOURCES.keySet().stream()
                .filter(MODE_AWARE_FILES.asMatchPredicate().negate())
                .flatMap(file -> findAll(CALL, SOURCES.get(file))
                        .filter(modeFunctions::contains)
                        .map(function -> file + " calls " + function))
                .toList();
        assertThat(calls).isEmpty();
    }

    @Test
    void only_the_state_machine_changes_the_state_of_an_existing_flow() {
        assertThat(statesWritten("open_flow.h")).contains("FLOW_SYN_SENT");
        List<String> violations = SOURCES.keySet().stream()
                .filter(file -> !file.equals("flow/state.h"))
                .flatMap(file -> statesWritten(file)
                        .filter(state -> !INITIAL_STATES.contains(state))
                        .map(state -> file + " writes " + state + " instead of applying an event"))
                .toList();
        assertThat(violations).isEmpty();
    }

    /**
     * Compiles each header on its own. The warnings about unused and undefined functions are disabled, because other
     * files call or define those functions.
     */
    private static void compile(List<String> headers, String hookFlag) {
        List<String> command = new ArrayList<>(List.of(Clang.compiler(), hookFlag, "-target", "bpf", "-fsyntax-only"));
        command.addAll(List.of("-Wall", "-Wextra", "-Werror", "-Wno-unused-function", "-Wno-undefined-internal"));
        command.addAll(
                List.of("-Ibpf", "-I/usr/include/" + Run.command("uname", "-m").strip() + "-linux-gnu", "-xc"));
        // clang normally starts one compiler process per file, which is slow. -Xclang hands the remaining headers to
        // the process that compiles the first one.
        command.add("bpf/" + headers.getFirst());
        headers.stream().skip(1).forEach(header -> command.addAll(List.of("-Xclang", "bpf/" + header)));
        Run.command(command.toArray(String[]::new));
    }

    private static int layer(String file) {
        return IntStream.range(0, LAYERS.size())
                .filter(layer -> file.matches(LAYERS.get(layer)))
                .findFirst()
                .orElseThrow(() -> new AssertionError(file + " is in no layer: add its folder to LAYERS"));
    }

    private static List<String> includes(String file) {
        List<String> included = findAll(INCLUDE, SOURCES.get(file)).toList();
        assertThat(included)
                .as("includes of %s, by their paths below bpf/", file)
                .isSubsetOf(SOURCES.keySet());
        return included;
    }

    private static Set<String> transitiveIncludes(String file, Set<String> visited) {
        for (String included : includes(file)) {
            if (visited.add(included)) {
                transitiveIncludes(included, visited);
            }
        }
        return visited;
    }

    private static Stream<String> statesWritten(String file) {
        return findAll(STATE_WRITE, SOURCES.get(file)).flatMap(write -> findAll(STATE, write));
    }

    private static Stream<String> findAll(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(match -> match.group(1));
    }
}
