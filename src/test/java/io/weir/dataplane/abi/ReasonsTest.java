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
 * The build generates {@link Reason} from the table in {@code bpf/abi/reason.h}. These tests check that the manual and
 * the data path agree with that enum. {@link AbiCheckTest} compares its names and numbers with the C enum.
 */
class ReasonsTest {

    /**
     * The reasons that {@code bpf/abi/reason.h} marks as DROPPED_ELSEWHERE.
     *
     * <p>The BPF function {@code refuse()} drops most unwanted packets. Packets with these reasons are dropped
     * somewhere else, for example by a NIC. The BPF function {@code is_drop()} covers only the drops in
     * {@code refuse()}, so it returns false for these reasons.
     */
    private static final Set<Reason> NEVER_REFUSED =
            Set.of(Reason.REDIRECT_LOST, Reason.REJECTED, Reason.HELLO_REJECTED);

    @Test
    void manual_explains_every_reason() throws IOException {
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
    void the_C_verdict_DROPPED_ELSEWHERE_becomes_DROPPED_in_Java() {
        assertThat(NEVER_REFUSED).extracting(Reason::verdict).containsOnly(Reason.Verdict.DROPPED);
    }

    /**
     * Compiles generated C code that compares {@code is_drop()} with the expected result for each reason. A mismatch
     * calls a function with the "error" attribute, which fails the compilation. If the results match, the optimizer
     * removes the call.
     */
    @Test
    void data_path_drops_a_packet_only_if_its_reason_is_declared_as_a_drop() {
        String checks = Stream.of(Reason.values())
                .map(reason -> """
                        void wrong_%1$s(void) __attribute__((error("is_drop() in bpf/hook/step.h must return %2$d for REASON_%1$s")));
                        void check_%1$s(void) { if (is_drop(REASON_%1$s) != %2$d) wrong_%1$s(); }
                        """.formatted(reason.name(), isDrop(reason) ? 1 : 0))
                .collect(Collectors.joining());
        assertThatCode(() -> Clang.object("#include \"hook/step.h\"\n" + checks))
                .doesNotThrowAnyException();
    }

    private static boolean isDrop(Reason reason) {
        return reason.verdict() == Reason.Verdict.DROPPED && !NEVER_REFUSED.contains(reason);
    }
}
