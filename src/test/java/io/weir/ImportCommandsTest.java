// SPDX-License-Identifier: Apache-2.0
package io.weir;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import io.weir.config.ConfigFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code weir import} and {@code weir setup --from} with the real configuration parser. */
class ImportCommandsTest {

    private static final String KEEPALIVED = """
            vrrp_instance one {
                virtual_ipaddress {
                    192.0.2.80
                }
            }
            virtual_server 192.0.2.80 80 {
                protocol TCP
                real_server 10.0.0.1 80
            }
            """;

    @TempDir
    private Path etc;

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();

    private int weir(String... arguments) {
        out.getBuffer().setLength(0);
        return new Cli(new LocalServices(), new PrintWriter(out), new PrintWriter(err)).run(arguments);
    }

    private String writeFile(String name, String text) throws IOException {
        Files.createDirectories(etc.resolve(name).getParent());
        return Files.writeString(etc.resolve(name), text).toString();
    }

    @Test
    void import_exits_with_1_if_the_converted_configuration_would_behave_differently() throws IOException {
        assertThat(weir("import", writeFile("good", KEEPALIVED))).isZero();
        assertThat(ConfigFile.parse(out.toString(), "").proxies()).hasSize(1);
        assertThat(err.toString()).contains("vrrp_instance one", "weir_ready").doesNotContain("virtual_server");

        assertThat(weir("import", writeFile("tls", "listen s\nbind :443 ssl\nserver a 10.0.0.1")))
                .isOne();
        assertThat(ConfigFile.parse(out.toString(), "").proxies()).hasSize(1);

        assertThat(weir("import", "--from", "nginx", writeFile("wrong", KEEPALIVED)))
                .isEqualTo(2);
        assertThat(out.toString()).isEmpty();
    }

    @Test
    void import_with_the_vrrp_option_prints_only_the_keepalived_configuration() throws IOException {
        assertThat(weir("import", "--vrrp", writeFile("good", KEEPALIVED))).isZero();
        assertThat(out.toString())
                .contains("vrrp_instance one", "weir_ready")
                .doesNotContain("virtual_server", ":proxies");

        assertThat(weir(
                        "import",
                        "--vrrp",
                        writeFile("alone", KEEPALIVED.substring(KEEPALIVED.indexOf("virtual_server")))))
                .isEqualTo(2);
        assertThat(err.toString()).contains("has no vrrp_instance");
    }

    @Test
    void undoing_a_setup_restores_the_keepalived_file_from_its_backup() throws IOException {
        String oldConfig = writeFile("keepalived/keepalived.conf", KEEPALIVED);
        writeFile("keepalived/keepalived.conf.old", "older");

        assertThat(weir(
                        "setup",
                        "--from",
                        oldConfig,
                        "--peer",
                        "203.0.113.252",
                        "--etc",
                        etc.toString(),
                        "--yes",
                        "--diff"))
                .as(err.toString())
                .isZero();

        assertThat(out.toString()).contains("-virtual_server 192.0.2.80 80 {", "To switch over", "weir setup --undo");
        assertThat(Path.of(oldConfig + ".old.2")).hasContent(KEEPALIVED);
        assertThat(Path.of(oldConfig)).content().contains("weir_ready").doesNotContain("virtual_server");
        assertThat(ConfigFile.load(etc.resolve("weir/weir.edn")).proxies()).hasSize(1);
        assertThat(etc.resolve("weir/keyring")).exists();

        assertThat(weir("setup", "--undo", "--etc", etc.toString(), "--yes")).isZero();
        assertThat(Path.of(oldConfig)).hasContent(KEEPALIVED);
    }

    @Test
    void setup_writes_no_files_if_the_imported_configuration_would_behave_differently() throws IOException {
        String oldConfig = writeFile("nginx.conf", "server { listen 80; limit_conn z 1; proxy_pass a:1; }");

        assertThat(weir("setup", "--from", oldConfig, "--etc", etc.toString(), "--yes"))
                .isOne();

        assertThat(out.toString()).contains("nginx.conf:1: breaks: limit_conn");
        assertThat(etc.resolve("weir")).doesNotExist();
    }
}
