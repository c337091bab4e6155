package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how the program behaves when it cannot write to its standard output. */
class OutputTest {

    @Test
    void the_program_fails_if_its_output_goes_to_a_full_disk() throws Exception {
        try (Program weir = Program.start(List.of("bash", "-c", "\"$@\" >/dev/full", "-"), "--version")) {
            assertThat(weir.exitCode()).isEqualTo(1);
            assertThat(weir.output()).startsWith("weir: cannot write the output");
        }
    }

    @Test
    void the_program_succeeds_if_its_output_pipe_is_closed() throws Exception {
        try (Program weir = Program.start(List.of("bash", "-o", "pipefail", "-c", "\"$@\" | true", "-"), "--version")) {
            assertThat(weir.exitCode()).isZero();
            assertThat(weir.output()).isEmpty();
        }
    }
}
