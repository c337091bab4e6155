package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.weir.testing.Clang;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Each line of {@code bpf/abi/reason.h} defines a reason why a packet is dropped or passed. These tests check that the
 * Java enum, the manual and the dashboard list every reason, and print any missing lines.
 */
class ReasonsTest {

    private static final Pattern DEFINITION =
            Pattern.compile("(?m)^\\tREASON_(\\w+) = \\d+,\\s*/\\* ([a-z ]+): (.*) \\*/$");
    private static final Path DASHBOARD = Path.of("src/main/resources/io/weir/admin/server/dashboard/reasons.js");

    /** Drop reasons that are only counted, and never passed to the BPF function {@code is_drop()}. */
    private static final Set<String> NEVER_REFUSED = Set.of("REDIRECT_LOST", "REJECTED", "HELLO_REJECTED");

    private static List<Definition> definitions = List.of();

    private record Definition(String name, String verdict, String meaning) {

        String code() {
            return name.toLowerCase(Locale.ROOT);
        }

        boolean isDrop() {
            return verdict.equals("DROPPED");
        }
    }

    @BeforeAll
    static void read() throws IOException {
        definitions = DEFINITION
                .matcher(Files.readString(Path.of("bpf/abi/reason.h")))
                .results()
                .map(line -> new Definition(
                        line.group(1), line.group(2).toUpperCase(Locale.ROOT).replace(' ', '_'), line.group(3)))
                .toList();
        assertThat(definitions)
                .as("lines of the form 'REASON_NAME = number, /* verdict: meaning */'")
                .hasSize(Abi.TYPES.enumeration("reason").orElseThrow().size() - 1); // without REASON_COUNT
    }

    @Test
    void java_enum_has_the_same_reasons_and_verdicts_in_the_same_order() {
        assertThat(Stream.of(Reason.values()).map(reason -> reason + "(Verdict." + reason.verdict() + ")"))
                .as("the constants of Reason.java")
                .containsExactlyElementsOf(definitions.stream()
                        .map(reason -> reason.name() + "(Verdict." + reason.verdict() + ")")
                        .toList());
    }

    @Test
    void manual_explains_every_reason() throws IOException {
        String codes = Files.readAllLines(Path.of("docs/reasons.md")).stream()
                .filter(line -> line.startsWith("| `"))
                .map(row -> row.substring(0, row.indexOf(" | ")))
                .collect(Collectors.joining());
        assertThat(counted()
                        .filter(reason -> !codes.contains("`" + reason.code() + "`"))
                        .map(reason -> "| `" + reason.code() + "` | " + reason.meaning() + " |"))
                .as("rows to add to docs/reasons.md")
                .isEmpty();
    }

    @Test
    void dashboard_explains_every_reason() throws IOException {
        String script = Files.readString(DASHBOARD);
        assertThat(counted()
                        .filter(reason -> !script.contains("\n  " + reason.code() + ": ["))
                        .map(reason -> "%s: [%s, '%s.'],"
                                .formatted(
                                        reason.code(),
                                        reason.isDrop() ? "'bad'" : "null",
                                        reason.meaning().replace('\'', '’'))))
                .as("lines to add to " + DASHBOARD)
                .isEmpty();
    }

    /**
     * This check runs at compile time. For each reason, the generated C code calls a function with the "error"
     * attribute if {@code is_drop()} is wrong. Compilation fails unless the optimizer removes all those calls.
     */
    @Test
    void data_path_drops_a_packet_only_if_its_reason_is_declared_as_a_drop() {
        String checks = definitions.stream()
                .filter(reason -> !NEVER_REFUSED.contains(reason.name()))
                .map(reason -> """
                        void wrong_%1$s(void) __attribute__((error("is_drop() in bpf/hook/step.h must return %2$d for REASON_%1$s")));
                        void check_%1$s(void) { if (is_drop(REASON_%1$s) != %2$d) wrong_%1$s(); }
                        """.formatted(reason.name(), reason.isDrop() ? 1 : 0))
                .collect(Collectors.joining());
        assertThatCode(() -> Clang.object("#include \"hook/step.h\"\n" + checks))
                .doesNotThrowAnyException();
    }

    private static Stream<Definition> counted() {
        return definitions.stream().filter(reason -> !reason.name().equals("NONE"));
    }
}
