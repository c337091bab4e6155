package io.weir.cli.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cluster.link.Keyring;
import io.weir.model.Desired;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Key and certificate files in unusual encodings, and with common mistakes. */
class KeyFileFormatsTest {

    private static final String KEY = "a-key-for-tests-1";
    private static final String KEYRING_KEY = "mBbbRlEwyYUkqW0HwxVqLkH4u2pVjXu1cQb0R3Q0jvQ=";

    @TempDir
    private static Path directory;

    private static final LocalServices SERVICES = new LocalServices();

    private static final Map<Desired, Desired> INTERNED_CONFIGS = new HashMap<>();

    /** Creates RSA, EC and Ed25519 keys with certificates, and files that combine them. */
    @BeforeAll
    static void createCertificates() throws IOException {
        for (String keyType : new String[] {"rsa:2048", "ec -pkeyopt ec_paramgen_curve:P-256", "ed25519"}) {
            String name = keyType.replaceFirst("\\W.*", "");
            for (String suffix : new String[] {"", "-other"}) {
                Run.command(("openssl req -x509 -nodes -days 2 -subj /CN=weir.example -newkey " + keyType + " -keyout "
                                + file(name + suffix + ".key") + " -out " + file(name + suffix + ".crt"))
                        .split(" "));
            }
        }
        write("both.pem", read("rsa.crt") + read("rsa.key"));
        write("both-key-first.pem", read("rsa.key") + read("rsa.crt"));
        write("chain-turned.pem", read("rsa-other.crt") + read("rsa.crt"));
        write("old.key", read("rsa.key").replace("PRIVATE KEY", "RSA PRIVATE KEY"));
        Run.command(
                "openssl",
                "x509",
                "-in",
                file("rsa.crt").toString(),
                "-outform",
                "DER",
                "-out",
                file("rsa.der").toString());
    }

    private static Path file(String name) {
        return directory.resolve(name);
    }

    private static String read(String name) throws IOException {
        return Files.readString(file(name));
    }

    private static void write(String name, String text) throws IOException {
        Files.writeString(file(name), text);
    }

    private static Path writeConfig(String settings) throws IOException {
        Path config = file("weir.edn");
        Files.writeString(
                config, "{:proxies []\n :settings\n {" + settings.replace("DIR", directory.toString()) + "}}");
        return config;
    }

    @ParameterizedTest
    @CsvSource({
        "rsa.crt, rsa.key",
        "ec.crt, ec.key",
        "ed25519.crt, ed25519.key",
        "both.pem, both.pem",
        "both-key-first.pem, both-key-first.pem",
        "rsa.der, rsa.key",
        "none.crt, none.key",
    })
    void a_certificate_with_a_matching_key_is_accepted(String certificate, String key) throws IOException {
        Path config = writeConfig(
                ":admin-api {:enabled true :tls {:cert \"DIR/" + certificate + "\" :key \"DIR/" + key + "\"}}");

        assertThatCode(() -> SERVICES.load(config).requireUsableFiles()).doesNotThrowAnyException();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "rsa.crt | rsa-other.key | the TLS key DIR/rsa-other.key does not belong to the certificate DIR/rsa.crt: use that certificate's key",
                "ec.crt | ec-other.key | the TLS key DIR/ec-other.key does not belong to the certificate DIR/ec.crt: use that certificate's key",
                "ed25519.crt | ed25519-other.key | the TLS key DIR/ed25519-other.key does not belong to the certificate DIR/ed25519.crt: use that certificate's key",
                "rsa.crt | ec.key | the TLS key DIR/ec.key does not have the type of its certificate's key, RSA",
                "chain-turned.pem | rsa.key | the TLS key DIR/rsa.key belongs to a later certificate in DIR/chain-turned.pem: put that one first",
                "rsa.key | rsa.crt | the TLS certificate DIR/rsa.key contains no certificate, only a key: are :cert and :key swapped?",
                "rsa.crt | rsa.crt | the TLS key DIR/rsa.crt has no 'BEGIN PRIVATE KEY': name the PEM file that has the key",
                "rsa.crt | old.key | the TLS key DIR/old.key has no 'BEGIN PRIVATE KEY': convert it with openssl pkcs8 -topk8 -nocrypt -in DIR/old.key",
            })
    void tls_file_errors_include_the_config_line_number(String certificate, String key, String expectedMessage)
            throws IOException {
        Path config = writeConfig(
                ":admin-api {:enabled true\n :tls {:cert \"DIR/" + certificate + "\" :key \"DIR/" + key + "\"}}");

        assertThatThrownBy(() -> SERVICES.load(config).requireUsableFiles())
                .isInstanceOfSatisfying(
                        CommandFailure.class,
                        failure -> assertThat(failure.exitCode()).isEqualTo(ExitCode.USAGE))
                .hasMessage(
                        config + ":4: settings.admin-api.tls: " + expectedMessage.replace("DIR", directory.toString()));
    }

    /** The encodings in which text editors save files. */
    static Stream<Arguments> encodings() {
        return Stream.of("UTF-8", "UTF-16LE", "UTF-16BE")
                .flatMap(charset -> Stream.of("", "\ufeff").map(bom -> Arguments.of(charset, bom)));
    }

    @ParameterizedTest
    @MethodSource("encodings")
    void every_configuration_and_key_file_can_be_utf_8_or_utf_16(String charset, String bom) throws IOException {
        writeEncoded("own.key", KEY + "\r\n", charset, bom);
        writeEncoded("ring", KEYRING_KEY + "\u00a0\r\n# the old one\r\n", charset, bom);
        writeEncoded("saved.crt", read("rsa.crt").replace("\n", "\r\n"), charset, bom);
        writeEncoded("saved.key", read("rsa.key").replace("\n", "\r\n"), charset, bom);
        Path config = writeConfig(":admin-api {:enabled true :api-key-file \"DIR/own.key\""
                + " :tls {:cert \"DIR/saved.crt\" :key \"DIR/saved.key\"}}"
                + " :cluster {:enabled true :bind-address \"127.0.0.1\" :keyring-file \"DIR/ring\"}");
        writeEncoded("weir.edn", Files.readString(config), charset, bom);

        assertThatCode(() -> SERVICES.load(config).requireUsableFiles()).doesNotThrowAnyException();
        assertThat(missingOnHost(config)).noneMatch(line -> line.contains(directory.toString()));
        assertThat(Keyring.read(file("ring")).ids())
                .isEqualTo(Keyring.parse("", KEYRING_KEY).ids());
    }

    /** Returns an error message for each missing or unusable file. */
    private static List<String> missingOnHost(Path config) {
        // This check loads the BPF programs, which is slow. Weir caches the result per configuration object, so use one
        // object for equal configurations.
        return SERVICES.missingOnHost(
                INTERNED_CONFIGS.computeIfAbsent(SERVICES.load(config).desired(), desired -> desired));
    }

    private static void writeEncoded(String name, String text, String charset, String bom) throws IOException {
        Files.write(file(name), (bom + text).getBytes(Charset.forName(charset)));
        Files.setPosixFilePermissions(file(name), PosixFilePermissions.fromString("rw-r-----"));
    }

    @Test
    void a_malformed_key_file_is_refused_and_its_content_is_not_printed() throws IOException {
        writeEncoded("bad.key", "s3cret and more", StandardCharsets.UTF_8.name(), "");
        writeEncoded("bad-ring", "s3cret", StandardCharsets.UTF_8.name(), "");

        assertThatThrownBy(() -> SERVICES.load(writeConfig(":admin-api {:enabled true :api-key-file \"DIR/bad.key\"}"))
                        .requireUsableFiles())
                .hasMessageContaining("bad.key holds no key")
                .hasMessageNotContaining("s3cret");
        assertThatThrownBy(() -> SERVICES.load(writeConfig(
                                ":cluster {:enabled true :bind-address \"127.0.0.1\" :keyring-file \"DIR/bad-ring\"}"))
                        .requireUsableFiles())
                .hasMessageContaining("bad-ring, line 1: no key")
                .hasMessageNotContaining("s3cret");
    }

    @Test
    void the_error_does_not_leak_an_api_key_entered_as_a_file_name() throws IOException {
        Path config = writeConfig(":admin-api {:enabled true :api-key-file \"s3cret-key-0123\"}");

        assertThat(String.join("\n", missingOnHost(config)))
                .contains("does not exist")
                .doesNotContain("s3cret");
    }
}
