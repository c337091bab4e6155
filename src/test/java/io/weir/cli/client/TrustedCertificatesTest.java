package io.weir.cli.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.cli.commands.Cli;
import io.weir.config.ConfigFile;
import io.weir.model.AdminApi;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which TLS certificates the CLI trusts, and how it reports that an API key is read-only. */
class TrustedCertificatesTest {

    private static final String KEY = "not-so-secret";

    private final FakeCommandServices services = new FakeCommandServices();
    private final StringWriter err = new StringWriter();

    @TempDir
    private Path directory;

    private int run(String... arguments) {
        err.getBuffer().setLength(0);
        return new Cli(services, new PrintWriter(new StringWriter(), true), new PrintWriter(err, true)).run(arguments);
    }

    private Path file(String name) {
        return directory.resolve(name);
    }

    /** Creates a certificate that is signed by the test's CA. */
    private void issueCertificate(String name, String subjectAltName) {
        if (!Files.exists(file("ca.pem"))) {
            createCertificate("ca", "");
        }
        createCertificate(name, "-CA ca.pem -CAkey ca.key -addext subjectAltName=" + subjectAltName);
    }

    private void createCertificate(String name, String opensslOptions) {
        Run.shell("cd " + directory + "; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
                + " -subj /CN=" + name + " -keyout " + name + ".key -out " + name + ".pem " + opensslOptions);
    }

    private AdminFixture startTlsNode(String name) {
        return new AdminFixture(new AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                0,
                Optional.of(KEY),
                Optional.empty(),
                Optional.empty(),
                Optional.of(new AdminApi.Tls(file(name + ".pem"), file(name + ".key"))),
                Optional.empty()));
    }

    private void configure(String name) {
        services.files.put(
                "node.edn",
                ConfigFile.parse(
                        AdminFixture.WEB
                                .strip()
                                .replaceFirst(
                                        "}$",
                                        " :settings {:admin-api {:enabled true :api-key \"" + KEY + "\" :tls {:cert \""
                                                + file(name + ".pem") + "\" :key \"" + file(name + ".key") + "\"}}}}"),
                        "node.edn"));
    }

    @Test
    void a_ca_signed_certificate_is_trusted_only_for_the_names_that_it_lists() {
        issueCertificate("node", "IP:127.0.0.1");
        issueCertificate("other", "DNS:elsewhere.example");
        services.environment.put("WEIR_KEY", KEY);
        try (AdminFixture node = startTlsNode("node");
                AdminFixture otherNode = startTlsNode("other")) {
            String[] statusCommand = {"status", "--url", node.admin.url()};
            assertThat(run(statusCommand)).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(err.toString())
                    .startsWith(
                            "weir: cannot reach the node at " + node.admin.url() + ": its certificate is not trusted (")
                    .endsWith("); pass its CA certificate with --ca-file\n");
            services.environment.put("WEIR_CA_FILE", file("ca.pem").toString());
            assertThat(run(statusCommand)).as(err.toString()).isEqualTo(ExitCode.DONE);
            assertThat(run("status", "--url", otherNode.admin.url())).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(err.toString())
                    .contains("its certificate is not trusted (")
                    .endsWith("); it must have 127.0.0.1 as a subjectAltName\n");
        }
    }

    @Test
    void the_cli_trusts_only_the_certificate_named_in_the_given_configuration_file() {
        issueCertificate("node", "DNS:elsewhere.example");
        issueCertificate("other", "IP:127.0.0.1");
        try (AdminFixture node = startTlsNode("node");
                AdminFixture otherNode = startTlsNode("other")) {
            configure("node");
            assertThat(run("status", "-c", "node.edn", "--url", node.admin.url()))
                    .as(err.toString())
                    .isEqualTo(ExitCode.DONE);
            assertThat(run("status", "-c", "node.edn", "--url", otherNode.admin.url()))
                    .isEqualTo(ExitCode.UNREACHABLE);
            assertThat(err.toString())
                    .contains("it differs from the certificate in the node's configuration")
                    .endsWith("); pass its CA certificate with --ca-file\n");
        }
    }

    @Test
    void a_ca_file_without_certificates_is_a_usage_error() throws IOException {
        Files.writeString(file("empty.pem"), "");
        assertThat(run("ready", "--ca-file", file("empty.pem").toString())).isEqualTo(ExitCode.USAGE);
        assertThat(err.toString())
                .isEqualTo("weir: the certificates in " + file("empty.pem")
                        + " cannot be used: the file has no certificate; specify a PEM file\n");
    }

    @Test
    void a_command_that_changes_state_is_refused_if_its_api_key_is_read_only() throws IOException {
        Path readOnlyKeyFile = file("reading");
        Files.writeString(readOnlyKeyFile, "reading-key\n");
        Files.setPosixFilePermissions(readOnlyKeyFile, PosixFilePermissions.fromString("rw-------"));
        try (AdminFixture node = new AdminFixture(new AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                0,
                Optional.of(KEY),
                Optional.empty(),
                Optional.of(readOnlyKeyFile),
                Optional.empty(),
                Optional.empty()))) {
            String[] nodeOptions = {"--url", node.admin.url(), "--key-file", readOnlyKeyFile.toString()};
            assertThat(run("status", nodeOptions[0], nodeOptions[1], nodeOptions[2], nodeOptions[3]))
                    .isEqualTo(ExitCode.DONE);
            assertThat(run("drain", "10.0.0.1:8080", nodeOptions[0], nodeOptions[1], nodeOptions[2], nodeOptions[3]))
                    .isEqualTo(ExitCode.UNSUPPORTED);
            assertThat(err.toString())
                    .isEqualTo("weir: the node at " + node.admin.url()
                            + " refused the request: this key is read-only; use the full key\n");
        }
    }
}
