package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.cli.ExitCode;
import io.weir.config.ConfigFile;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Behavior common to all commands that call a node: its address, its key, and error messages. */
class NodeCommandsTest extends NodeCommandFixture {

    @Test
    void the_status_command_reads_the_pinned_bpf_maps_if_no_node_answers() throws IOException {
        services.files.put("node.edn", configWithAdminApi(":port " + closedPort()));
        services.environment.put("WEIR_URL", "");

        assertThat(run("status", "-c", "node.edn")).as(err.toString()).isEqualTo(ExitCode.DONE);

        assertThat(out.toString()).contains("TARGET       ACTIVE  CONNECTIONS");
        assertThat(err.toString())
                .startsWith("weir: no node responds; showing the data path under /sys/fs/bpf/weir instead (")
                .contains("connection refused")
                .hasLineCount(1);
    }

    @Test
    void commands_explain_how_to_enable_the_admin_api_if_it_is_disabled() {
        services.files.put("node.edn", ConfigFile.parse(AdminFixture.WEB, "node.edn"));
        services.environment.put("WEIR_URL", "");
        String expectedError =
                "node.edn does not enable the admin API: set :admin-api {:enabled true} under :settings, or name a node"
                        + " with --url";

        assertThat(run("ready", "-c", "node.edn")).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(err.toString()).isEqualTo("weir: " + expectedError + "\n");
        assertThat(run("connections", "-c", "node.edn")).isEqualTo(ExitCode.DONE);
        assertThat(err.toString()).contains("(" + expectedError + ")");
    }

    @Test
    void a_command_exits_with_code_3_if_the_admin_api_url_is_unreachable() throws IOException {
        String url = "http://127.0.0.1:" + closedPort();
        for (String command : List.of("status", "ready")) {
            assertThat(run(command, "--url", url)).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(err.toString())
                    .isEqualTo("weir: cannot reach the node at " + url + ": connection refused; is a node running there"
                            + " with :admin-api {:enabled true}? --url or -c select another node\n");
        }
    }

    @Test
    void an_unrelated_http_server_is_not_mistaken_for_a_weir_node() throws Exception {
        try (ServerSocket otherServer = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Thread.ofVirtual().start(() -> {
                try (var socket = otherServer.accept()) {
                    socket.getInputStream().read();
                    socket.getOutputStream()
                            .write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"
                                    .getBytes(StandardCharsets.US_ASCII));
                } catch (IOException closed) {
                    // The test has ended and closed the socket.
                }
            });
            String url = "http://127.0.0.1:" + otherServer.getLocalPort();
            assertThat(run("ready", "--url", url)).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(err.toString())
                    .isEqualTo("weir: the server at " + url
                            + " is not a Weir node (HTTP 200 without JSON): name the node with --url or -c\n");
        }
    }

    @Test
    void using_https_on_a_plain_http_port_is_not_reported_as_a_certificate_error() {
        assertThat(run("ready", "--url", fixture.admin.url().replace("http:", "https:")))
                .isEqualTo(ExitCode.UNREACHABLE);
        assertThat(err.toString())
                .contains("the TLS handshake failed", "needs http://")
                .doesNotContain("certificate");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "localhost:8081",
                "ftp://a",
                "http://a/api/v1",
                "http:// a",
                "http://a:99999",
                "http://a?b=c",
                "http://a#b"
            })
    void a_malformed_url_is_a_usage_error(String url) {
        assertThat(run("ready", "--url", url)).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .isEqualTo("weir: '" + url + "' is not an admin API address: write it as http://127.0.0.1:8081\n");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "drain 10.0.0.9:http | 2 | '10.0.0.9:http' is not a valid endpoint: write 10.0.0.1:80 or [2001:db8::1]:80; 'weir status' lists the targets",
                "drain 10.0.0.1:8080 --timeout 0 | 2 | --timeout must be from 1 to 3600 seconds, not 0",
                "drain | 2 | Missing required parameter: 'TARGET': see 'weir drain --help'",
                "drain 10.0.0.1:8081 | 1 | no proxy has the target 10.0.0.1:8081; the nearest known one is 10.0.0.1:8080",
                "drain 10.0.0.1:8080 --proxy wbe | 1 | there is no proxy 'wbe'; the nearest known one is web",
                "drain [fe80::1%eth0]:8080 | 1 | no proxy has the target [fe80::1%eth0]:8080; the nearest known one is 10.0.0.1:8080",
                "undrain 10.0.0.1:8080 | 1 | 10.0.0.1:8080 of proxy 'web' is not drained",
                "undrain [fe80::1%eth0]:8080 | 1 | no proxy has the target [fe80::1%eth0]:8080; the nearest known one is 10.0.0.1:8080",
                "health wbe | 1 | there is no proxy 'wbe'; the nearest known one is web",
                "health web 10.0.0.1:8081 | 1 | proxy 'web' has no target 10.0.0.1:8081; the nearest known one is 10.0.0.1:8080",
                "health 10.0.0.1:8080 | 2 | the proxy comes first: 'weir health PROXY 10.0.0.1:8080'",
                "health web --check | 2 | --check needs a single target: give its proxy and its address",
                "health web 10.0.0.1:8080 --path /up | 2 | --path requires --check",
                "health web 127.0.0.1:1 --check --type http | 1 | proxy 'web' has no target 127.0.0.1:1; the nearest known one is 10.0.0.1:8080",
                "health web 10.0.0.1:8080 --force ill | 2 | --force must be healthy, unhealthy or auto, not 'ill'",
            })
    void invalid_requests_print_a_helpful_error(String arguments, int exitCode, String expectedError) {
        assertThat(run(arguments.split(" "))).isEqualTo(exitCode);
        assertThat(err.toString()).isEqualTo("weir: " + expectedError + "\n");
        assertThat(out.toString()).isEmpty();
    }

    @Test
    void the_api_key_can_come_from_an_option_the_environment_or_the_configuration_file() throws IOException {
        Path file = directory.resolve("key");
        Files.writeString(file, KEY + "\n");
        try (AdminFixture nodeWithKey = new AdminFixture(AdminFixture.settings(Optional.of(KEY)))) {
            services.environment.put("WEIR_URL", nodeWithKey.admin.url());
            assertThat(run("status")).isEqualTo(ExitCode.UNSUPPORTED);
            assertThat(err.toString())
                    .isEqualTo(
                            "weir: the node at " + nodeWithKey.admin.url()
                                    + " requires an API key: pass the key file with --key-file, or the node's configuration with -c\n");
            assertThat(run("ready")).isEqualTo(ExitCode.DONE);

            assertThat(run("status", "--key-file", file.toString())).isEqualTo(ExitCode.DONE);
            services.environment.put("WEIR_KEY", KEY);
            assertThat(run("status")).isEqualTo(ExitCode.DONE);
            services.environment.put("WEIR_KEY_FILE", directory.resolve("none").toString());
            assertThat(run("status")).isEqualTo(ExitCode.USAGE);
            assertThat(err.toString()).contains("none cannot be read: it does not exist; specify another file");
            services.environment.keySet().retainAll(List.of("WEIR_URL"));
            services.files.put("node.edn", configWithAdminApi(":api-key-file \"" + file + "\""));
            assertThat(run("status", "-c", "node.edn")).isEqualTo(ExitCode.DONE);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {KEY + "\r", KEY + "\r\n", " " + KEY + " ", "\ufeff" + KEY, KEY + "\u00a0"})
    void whitespace_and_byte_order_marks_around_a_key_are_ignored(String keyText) throws IOException {
        try (AdminFixture nodeWithKey = new AdminFixture(AdminFixture.settings(Optional.of(KEY)))) {
            services.environment.put("WEIR_URL", nodeWithKey.admin.url());
            services.environment.put("WEIR_KEY", keyText);
            assertThat(run("status")).as(err.toString()).isEqualTo(ExitCode.DONE);

            services.environment.remove("WEIR_KEY");
            Path file = directory.resolve("key");
            Files.writeString(file, keyText);
            assertThat(run("status", "--key-file", file.toString())).isEqualTo(ExitCode.DONE);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"s3cret\rkey", "s3cret\nkey", "s3cret key", "s3cret-k\u00e9y", "\u201cs3cret\u201d"})
    void an_invalid_key_is_never_printed(String keyText) throws IOException {
        services.environment.put("WEIR_KEY", keyText);
        assertThat(run("status", "-v")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .contains("weir: WEIR_KEY holds no key: a key is one line without spaces\n")
                .doesNotContain("s3cret");

        Path file = directory.resolve("key");
        Files.writeString(file, keyText);
        assertThat(run("status", "-v", "--key-file", file.toString())).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("holds no key").doesNotContain("s3cret");
        assertThat(run("status", "-v", "--key-file", "s3cretkey")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("it could be the key itself").doesNotContain("s3cret");
        assertThat(run("status", "--url", "http://admin:s3cret@127.0.0.1:1")).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString()).contains("--key-file").doesNotContain("s3cret");
    }
}
