package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how the program behaves when it cannot write to its standard output. */
class OutputTest {

    @Test
    void a_full_disk_is_a_failure() throws Exception {
        try (Program weir = Program.start(List.of("bash", "-c", "\"$@\" >/dev/full", "-"), "--version")) {
            assertThat(weir.exitCode()).isEqualTo(1);
            assertThat(weir.output()).startsWith("weir: cannot write the output");
        }
    }

    @Test
    void a_closed_pipe_is_not_a_failure() throws Exception {
        try (Program weir = Program.start(List.of("bash", "-o", "pipefail", "-c", "\"$@\" | true", "-"), "--version")) {
            assertThat(weir.exitCode()).isZero();
            assertThat(weir.output()).isEmpty();
        }
    }
}
