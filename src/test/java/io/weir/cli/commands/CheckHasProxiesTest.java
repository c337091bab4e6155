// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.config.ConfigFile;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the hidden option {@code weir check --has-proxies}. packaging/lifecycle.sh relies on its exact output. */
class CheckHasProxiesTest {

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private final FakeCommandServices services = new FakeCommandServices();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {:proxies [{:name "web" :listen {:port 80} :default-target {:ip "10.0.0.1" :port 80}}]} | true
            {:proxies []}                                                                           | false
            {:proxies [] :settings {:revisions true}}                                               | true
            """)
    void the_check_command_reports_whether_a_node_has_anything_to_serve(String text, String expected) {
        services.files.put("node.edn", ConfigFile.parse(text, "node.edn"));

        assertThat(check("node.edn")).isEqualTo(ExitCode.DONE);
        assertThat(out).hasToString(expected + "\n");
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void the_check_command_prints_only_an_error_if_the_file_is_invalid() {
        assertThat(check("wrong.edn")).isEqualTo(ExitCode.USAGE);
        assertThat(out.toString()).isEmpty();
        assertThat(err).hasToString("weir: wrong.edn:1: wrong\n");
    }

    private int check(String file) {
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true))
                .run("check", "--has-proxies", "-c", file);
    }
}
