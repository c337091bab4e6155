package io.weir.dataplane.abi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.weir.stats.Reason;
import io.weir.testing.Clang;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests that the manual and the data path agree with the enum {@link Reason}, which is generated from {@code
 * bpf/abi/reason.h}. {@link AbiCheckTest} compares the Java enum with the C enum.
 */
class ReasonsTest {

    /** Reasons for drops outside Weir's usual drop path, such as in a NIC. {@code is_drop()} is false for them. */
    private static final Set<Reason> DROPPED_ELSEWHERE =
            Set.of(Reason.REDIRECT_LOST, Reason.REJECTED, Reason.HELLO_REJECTED);

    @Test
    void the_manual_explains_every_packet_reason_code() throws IOException {
        String codes = Files.readAllLines(Path.of("docs/reasons.md")).stream()
                .filter(line -> line.startsWith("| `"))
                .map(row -> row.substring(0, row.indexOf(" | ")))
                .collect(Collectors.joining());
        assertThat(Stream.of(Reason.values())
                        .filter(reason -> reason != Reason.NONE)
                        .map(Reason::text)
                        .filter(code -> !codes.contains("`" + code + "`")))
                .as("reasons to add to docs/reasons.md")
                .isEmpty();
    }

    @Test
    void the_bpf_verdict_DROPPED_ELSEWHERE_is_reported_as_an_ordinary_drop() {
        assertThat(DROPPED_ELSEWHERE).extracting(Reason::verdict).containsOnly(Reason.Verdict.DROPPED);
    }

    /** Tests the C function {@code is_drop()} at compile time, with one assertion for each reason code. */
    @Test
    void c_and_java_agree_on_which_reasons_are_drops() {
        String checks = Stream.of(Reason.values())
                .map(reason -> """
                        void wrong_%1$s(void) __attribute__((error("is_drop() in bpf/hook/step.h must return %2$d for REASON_%1$s")));
                        void check_%1$s(void) { if (is_drop(REASON_%1$s) != %2$d) wrong_%1$s(); }
                        """.formatted(reason.name(), isDrop(reason) ? 1 : 0))
                .collect(Collectors.joining());
        assertThatCode(() -> Clang.compileBpf("#include \"hook/step.h\"\n" + checks))
                .doesNotThrowAnyException();
    }

    private static boolean isDrop(Reason reason) {
        return reason.verdict() == Reason.Verdict.DROPPED && !DROPPED_ELSEWHERE.contains(reason);
    }
}
