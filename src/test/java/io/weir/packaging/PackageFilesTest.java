// SPDX-License-Identifier: Apache-2.0
package io.weir.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.BuiltProgram;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the files that Weir generates for its package: the manual pages and the bash completion script. The zsh
 * completion uses the bash script too.
 */
class PackageFilesTest {

    /** A zsh script that prints what Weir's shell completion offers. It stubs out zsh's compadd and _files. */
    private static final String ZSH_SCRIPT = """
            compadd() { print -r -- ${(P)2} }
            _files() { print files }
            fpath=($1) words=(${=2}) CURRENT=$#words
            autoload _weir && _weir
            """;

    @TempDir
    private static Path directory;

    @BeforeAll
    static void install() throws IOException {
        List<String> command = BuiltProgram.command(directory.toString(), "packaging/weir.edn");
        command.set(command.indexOf("io.weir.Main"), "io.weir.cli.local.PackageFiles");
        Run.command(command.toArray(String[]::new));
        Files.writeString(
                directory.resolve("weir.bash"),
                Files.readString(Path.of("packaging/weir.bash")),
                StandardOpenOption.APPEND);
        Files.writeString(
                directory.resolve("_weir"),
                Files.readString(Path.of("packaging/weir.zsh"))
                        .replace("/usr/share/bash-completion/completions/weir", directory + "/weir.bash"));
    }

    @ParameterizedTest
    @CsvSource({"weir doc, doctor", "weir setup --vi, --vip", "weir check -c /etc/passw, files", "weir cluster d, diff"
    })
    void completion_in_zsh_offers_commands_options_and_files(String line, String completions) {
        assertThat(Run.command("zsh", "-f", "-c", ZSH_SCRIPT, "zsh", directory.toString(), line))
                .isEqualTo(completions + "\n");
    }

    /** Also checks that the page weir.edn(5) does not refer to text "above" or "below". */
    @Test
    void the_manual_pages_describe_the_installed_files_and_the_configuration_keys() {
        assertThat(directory.resolve("weir.8"))
                .content()
                .contains(".SH FILES", "/etc/weir/weir.edn", "127.0.0.1:8081", "/usr/share/doc/weir");
        assertThat(directory.resolve("weir.edn.5"))
                .content()
                .contains(":listen")
                .doesNotContain("table above", "see above", "see below");
    }
}
