// SPDX-License-Identifier: Apache-2.0
package io.weir.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the package's bash completion against a script that simulates a node. */
class CompletionTest {

    private static final String FAKE_WEIR_SCRIPT = """
            #!/bin/sh
            [ "$2" = db ] || echo '{"proxy-name" : "web", "targets" : [{"target-id" : "10.0.0.1:80", "name" : "one"}, {"target-id" : "10.0.0.1:81", "name" : null}]}'
            [ "$2" = web ] || echo '{"proxy-name" : "db", "targets" : [{"target-id" : "[fd00::1]:5432"}]}'
            """;

    @TempDir
    private Path directory;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            'weir cluster '                     | status nodes sync diff invite forget
            'weir -c my.edn cluster s'          | status sync
            'weir health '                      | db web
            'weir health db '                   | [fd00::1]:5432
            'weir drain o'                      | one
            'weir drain --proxy web 10.0.0.1:8' | 80 81
            'weir trace --proxy w'              | web
            'weir trace --target '              | 10.0.0.1:80 10.0.0.1:81 [fd00::1]:5432
            'weir target weight web '           | 10.0.0.1:80 10.0.0.1:81
            'weir drain --'                     | options
            'weir health -c '                   | options
            """)
    void completion_offers_names_from_the_running_node(String line, String completions) throws Exception {
        Files.setPosixFilePermissions(
                Files.writeString(directory.resolve("weir"), FAKE_WEIR_SCRIPT),
                PosixFilePermissions.fromString("rwx------"));
        String script = """
                _complete_weir() { COMPREPLY=(options); }
                . packaging/weir.bash
                export LC_ALL=C PATH=$1:$PATH COMP_LINE=$2 COMP_POINT=${#2} COMP_WORDBREAKS=' :'
                _weir
                echo -n "${COMPREPLY[*]}"
                """;
        Process bash = new ProcessBuilder("bash", "-c", script, "bash", directory.toString(), line)
                .redirectErrorStream(true)
                .start();

        assertThat(bash.getInputStream()).hasContent(completions);
    }
}
