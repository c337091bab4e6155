package io.weir.config.lint;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.config.edn.Lines;
import io.weir.linux.files.FileAccess;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Warnings about settings that let others read or control a node. */
final class ExposuresTest {

    private static final Path FILE = Path.of("/etc/weir/weir.edn");
    private static final Path DIRECTORY = Path.of("/etc/weir");

    private static final String PROXIES = """
            [{:name "web" :listen {:interfaces ["eth0"] :address "192.168.1.80" :port 80}
              :default-target {:ip "10.0.0.1" :port 80}}
             {:name "local" :listen {:interfaces ["eth0"] :address "192.168.1.80" :ports [8000 "8080-8090"]}
              :default-target {:ip "127.0.0.1"}}]""";

    private static List<String> warnings(String settings, Map<Path, FileAccess> files) {
        ConfigFile file = ConfigFile.read("{:proxies " + PROXIES + "\n :settings {" + settings + "}}", "weir.edn");
        return SecurityWarnings.find(
                        file.desired(),
                        Optional.of(FILE),
                        path -> files.getOrDefault(path, FileAccess.NONE),
                        Lines.NONE)
                .stream()
                .map(error -> error.render(""))
                .toList();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ":admin-api {:enabled true :allowed-origins [\"*\"]} | settings.admin-api.allowed-origins: \"*\" lets every web page that is open in a browser on this host read the configuration and state of this node: name the origins that may, or set an :api-key-file",
                ":admin-api {:enabled true :bind \"0.0.0.0\" :api-key \"12345678\"} | settings.admin-api.bind: callers of 0.0.0.0 send their key unencrypted: set :tls, or bind to 127.0.0.1 and call through ssh -L",
                ":admin-api {:enabled true :bind \"fd00::1\" :api-key \"12345678\"} | settings.admin-api.bind: callers of fd00::1 send their key unencrypted: set :tls, or bind to 127.0.0.1 and call through ssh -L",
                ":admin-api {:enabled true :api-key \"12345678\"} | proxies[1]: clients of local reach the admin API, and send their key unencrypted: set :tls under :admin-api, or take that target out",
                ":metrics {:enabled true :bind \"0.0.0.0\"} | settings.metrics.bind: everyone who reaches 0.0.0.0:9090 can read the metrics, which name all targets: bind to an address that only the monitoring reaches",
                ":metrics {:enabled true :bind \"::\"} | settings.metrics.bind: everyone who reaches [::]:9090 can read the metrics, which name all targets: bind to an address that only the monitoring reaches",
                ":metrics {:enabled true :bind \"192.168.1.80\"} | settings.metrics.bind: everyone who reaches 192.168.1.80:9090 can read the metrics, which name all targets: bind to an address that only the monitoring reaches",
                ":metrics {:enabled true :bind \"203.0.113.1\"} | settings.metrics.bind: everyone who reaches 203.0.113.1:9090 can read the metrics, which name all targets: bind to an address that only the monitoring reaches",
                ":cluster {:enabled true :insecure true} | settings.cluster.insecure: everyone who reaches 0.0.0.0:7946 can join, see all clients and take targets out of service: write a :keyring-file, the same for all nodes",
            })
    void an_insecure_setting_is_reported_with_its_risk_and_fix(String settings, String warning) {
        assertThat(warnings(settings, Map.of())).containsExactly(warning);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "the simple case | :admin-api {:enabled true} :metrics {:enabled true}",
                "disabled sections | :admin-api {:bind \"0.0.0.0\" :api-key \"12345678\"} :metrics {:bind \"0.0.0.0\"} :cluster {:insecure true}",
                "named origins | :admin-api {:enabled true :allowed-origins [\"https://ops.example\"]}",
                "any origin, with an API key | :admin-api {:enabled true :port 9000 :api-key \"12345678\" :allowed-origins [\"*\"]}",
                "TLS | :admin-api {:enabled true :bind \"0.0.0.0\" :api-key \"12345678\" :tls {:cert \"/c\" :key \"/k\"}}",
                "an address for the monitoring | :metrics {:enabled true :bind \"10.0.0.251\"}",
                "a cluster that weir run refuses | :cluster {:enabled true}",
                "a cluster with keys | :cluster {:enabled true :insecure true :keyring-file \"/etc/weir/keyring\"}",
                "a cluster of one host | :cluster {:enabled true :bind-address \"127.0.0.1\" :insecure true}",
            })
    void secure_settings_cause_no_warning(String description, String settings) {
        assertThat(warnings(settings, Map.of())).as(description).isEmpty();
    }

    @Test
    void an_api_key_in_a_world_readable_file_causes_a_warning() {
        Map<Path, FileAccess> readable = Map.of(FILE, new FileAccess(true, Optional.empty()));
        assertThat(warnings(":admin-api {:enabled true :port 9000 :api-key \"12345678\"}", readable))
                .containsExactly("settings.admin-api.api-key: every user of this host can read this key: chmod o="
                        + " /etc/weir/weir.edn, or write the key into an :api-key-file");
        assertThat(warnings(":admin-api {:enabled true :port 9000 :api-key-file \"/k\"}", readable))
                .isEmpty();
    }

    @Test
    void a_world_readable_hash_seed_or_access_log_causes_a_warning() {
        FileAccess readable = new FileAccess(true, Optional.empty());
        String log = ":access-log {:enabled %s :path \"/var/log/access.log\"}";
        Map<Path, FileAccess> files = Map.of(FILE, readable, Path.of("/var/log/access.log"), readable);
        assertThat(warnings(":hash-seed \"0123456789abcdef\" " + log.formatted(true), files))
                .containsExactly(
                        "settings.hash-seed: every user of this host can read this seed, and use it to predict target selection:"
                                + " chmod o= /etc/weir/weir.edn",
                        "settings.access-log.path: every user of this host can read the clients' addresses: chmod o="
                                + " /var/log/access.log");
        assertThat(warnings(log.formatted(false), files)).isEmpty();
        assertThat(warnings(":hash-seed \"0123456789abcdef\" " + log.formatted(true), Map.of()))
                .isEmpty();
    }

    @Test
    void each_world_writable_file_is_reported_with_a_chmod_command() {
        FileAccess inWritableDirectory = new FileAccess(false, Optional.of(DIRECTORY));
        Path key = Path.of("/etc/weir/key");
        Path keyring = Path.of("/etc/weir/keyring");
        assertThat(warnings(
                        ":admin-api {:enabled true :port 9000 :api-key-file \"/etc/weir/key\"}"
                                + " :cluster {:enabled true :keyring-file \"/etc/weir/keyring\"}",
                        Map.of(
                                FILE,
                                inWritableDirectory,
                                key,
                                new FileAccess(false, Optional.of(key)),
                                keyring,
                                inWritableDirectory)))
                .containsExactly(
                        "every user of this host can change this file, and so control weir: chmod o-w /etc/weir",
                        "settings.admin-api.api-key-file: every user of this host can replace /etc/weir/key: chmod o-w"
                                + " /etc/weir/key",
                        "settings.cluster.keyring-file: every user of this host can replace /etc/weir/keyring: chmod o-w"
                                + " /etc/weir");
    }

    @Test
    void a_world_readable_private_key_causes_a_warning_but_a_certificate_does_not() {
        FileAccess readable = new FileAccess(true, Optional.empty());
        assertThat(warnings(
                        ":admin-api {:enabled true :tls {:cert \"/c\" :key \"/k\"}}",
                        Map.of(Path.of("/c"), readable, Path.of("/k"), readable)))
                .containsExactly(
                        "settings.admin-api.tls.key: every user of this host can read the private key: chmod o= /k");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{:enabled true} | 1",
                "{:enabled false} | 0",
                "{:enabled true :api-key \"12345678\"} | 0",
                "{:enabled true :read-only-key-file \"/k\"} | 0"
            })
    void an_admin_api_without_a_key_causes_a_note_but_no_warning(String admin, int notes) {
        ConfigFile file = ConfigFile.read("{:proxies [] :settings {:admin-api " + admin + "}}", "weir.edn");
        assertThat(file.notes()).hasSize(notes).allMatch(note -> note.contains("set an :api-key-file"));
        assertThat(file.warnings()).isEmpty();
    }

    @Test
    void a_warning_includes_the_line_number_of_the_insecure_setting() {
        assertThat(ConfigFile.read("""
                        {:proxies []
                         :settings {:metrics {:enabled true
                                              :bind "0.0.0.0"}}}
                        """, "weir.edn").warnings())
                .singleElement()
                .asString()
                .startsWith("weir.edn:3: settings.metrics.bind: ");
    }
}
