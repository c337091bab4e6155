// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProgramTest {

    @TempDir
    Path directory;

    /** Runs a script, and kills it once it has created the file {@code stop}. */
    private String run(String script) throws Exception {
        try (ProcessReaper reaper = new ProcessReaper()) {
            List<String> command = List.of("/bin/bash", "-c", "cd " + directory + "; " + script);
            return Program.run(
                            command,
                            Map.of(),
                            Duration.ofMinutes(1),
                            reaper,
                            () -> Files.exists(directory.resolve("stop")))
                    .text();
        }
    }

    @Test
    void the_error_message_is_the_first_non_blank_line_of_output() throws Exception {
        // The script prints "denied" and then 5 MB of other output. Only "denied" may appear in the error message.
        assertThat(run("printf '\\n\\r\\n  denied\\nsecond\\n'; head -c 5000000 /dev/zero; exit 3"))
                .isEqualTo("exit code 3: denied");
    }

    @Test
    void the_timeout_message_includes_an_unfinished_line_of_output() throws Exception {
        String awaitRead = "while read -t 0 </proc/$$/fd/1; do sleep 0.01; done";
        assertThat(run("printf connecting; " + awaitRead + "; touch stop; sleep 60"))
                .isEqualTo("timed out: connecting");
    }
}
