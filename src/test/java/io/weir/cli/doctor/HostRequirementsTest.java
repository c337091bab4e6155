package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostRequirementsTest {

    @TempDir
    private Path directory;

    @Test
    void each_missing_interface_is_reported_once() {
        assertThat(missingRequirements("\"lo\" \"weir-none0\"", ":reply-interfaces [\"weir-none0\" \"weir-none1\"]"))
                .filteredOn(line -> line.contains("interface"))
                .containsExactly("there is no interface weir-none0", "there is no interface weir-none1");
    }

    @Test
    void startup_fails_if_a_bind_address_does_not_belong_to_this_host() {
        // The missing interface "weir-none0" is not an error, because the listener has another interface.
        String config = """
                {:proxies [{:name "web" :listen {:interfaces ["lo" "weir-none0"] :port 80} :default-target {:ip "10.0.0.1" :port 80}}]
                 :settings {:metrics {:enabled true :bind "203.0.113.7"} :admin-api {:enabled true}
                            :cluster {:enabled true :insecure true :bind-address "203.0.113.8"}}}""";
        assertThat(HostRequirements.startupErrors(ConfigFile.parse(config, "weir.edn")))
                .filteredOn(line -> line.contains("interface") || line.contains(":bind"))
                .containsExactly(
                        ":bind of :metrics is 203.0.113.7, which is not an address of this host: use one that 'ip address' lists",
                        ":bind-address of :cluster is 203.0.113.8, which is not an address of this host: use one that 'ip address' lists");
    }

    @ParameterizedTest(name = "{0} on {1}:{2}, the cluster on {3}")
    @CsvSource(textBlock = """
            :metrics,   127.0.0.1, 7946, "127.0.0.1", true
            :admin-api, 127.0.0.1, 7946, "127.0.0.1", true
            :metrics,   0.0.0.0,   7946, "127.0.0.2", true
            :metrics,   127.0.0.1, 7946, "0.0.0.0",   true
            :metrics,   127.0.0.1, 7946, :auto,       true
            :metrics,   127.0.0.2, 7946, :auto,       false
            :metrics,   127.0.0.1, 7946, "127.0.0.2", false
            :metrics,   127.0.0.1, 7947, "127.0.0.1", false
            """)
    void startup_fails_if_an_http_server_needs_the_cluster_port(
            String server, String bind, int port, String clusterBind, boolean conflicts) {
        String config = """
                {:proxies [{:name "web" :listen {:interfaces ["lo"] :port 80} :default-target "10.0.0.1:80"}]
                 :settings {%s {:enabled true :bind "%s" :port %d}
                            :cluster {:enabled true :insecure true :bind-address %s :advertise-address "127.0.0.1"
                                      :seeds ["127.0.0.1:7946"]}}}""".formatted(server, bind, port, clusterBind);
        String error = ":port of " + server + " is 7946, which is also :bind-port of :cluster: use different ports";

        assertThat(HostRequirements.startupErrors(ConfigFile.parse(config, "weir.edn")))
                .filteredOn(line -> line.contains(":cluster"))
                .isEqualTo(conflicts ? List.of(error) : List.of());
    }

    @Test
    void a_pin_path_outside_a_bpf_file_system_is_reported() {
        String path = directory.resolve("pins").toString();
        assertThat(missingRequirements("\"lo\"", ":pin-path \"" + path + "\""))
                .singleElement()
                .asString()
                .startsWith("the pin path " + path + " is not in a BPF file system");
    }

    @Test
    void a_world_writable_access_log_directory_is_reported_if_the_log_is_enabled() throws Exception {
        Path logs = Files.createDirectory(directory.resolve("logs"));
        String settings = ":access-log {:enabled %s :path \"" + logs.resolve("access.log") + "\"}";
        assertThat(missingRequirements("\"lo\"", settings.formatted(true))).noneMatch(line -> line.contains("logs"));
        Files.setPosixFilePermissions(logs, PosixFilePermissions.fromString("rwxrwxrwx"));
        assertThat(missingRequirements("\"lo\"", settings.formatted(true)))
                .anyMatch(line -> line.startsWith("other users may write to the directory " + logs));
        assertThat(missingRequirements("\"lo\"", settings.formatted(false))).noneMatch(line -> line.contains("logs"));
    }

    @Test
    void unusable_key_and_certificate_files_are_reported_if_the_admin_api_is_enabled() throws Exception {
        Path key = directory.resolve("key");
        String apiSettings = ":admin-api {:enabled %s :api-key-file \"" + key + "\"}";
        assertThat(missingRequirements("\"lo\"", apiSettings.formatted(true)))
                .anyMatch(line -> line.contains("the key file " + key + " does not exist"));
        assertThat(missingRequirements("\"lo\"", apiSettings.formatted(false)))
                .noneMatch(line -> line.contains("key file"));
        Files.writeString(key, "0123456789\n");
        Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r-----"));
        assertThat(missingRequirements("\"lo\"", apiSettings.formatted(true)))
                .noneMatch(line -> line.contains("key file"));
        String certificate = directory.resolve("cert.pem").toString();
        assertThat(missingRequirements(
                        "\"lo\"",
                        ":admin-api {:enabled true :tls {:cert \"" + certificate + "\" :key \"" + certificate + "\"}}"))
                .anyMatch(line -> line.contains(certificate + " cannot be read"));
    }

    @Test
    void every_world_readable_key_file_is_reported() throws Exception {
        Path fullKey = Files.writeString(directory.resolve("full"), "0123456789\n");
        Path readOnlyKey = Files.writeString(directory.resolve("read-only"), "9876543210\n");
        for (Path key : List.of(fullKey, readOnlyKey)) {
            Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-r--r--"));
        }
        assertThat(missingRequirements(
                        "\"lo\"",
                        ":admin-api {:enabled true :api-key-file \"" + fullKey + "\" :read-only-key-file \""
                                + readOnlyKey + "\"}"))
                .filteredOn(line -> line.contains("key file"))
                .containsExactly(
                        "the key file " + fullKey + " can be read by everyone: chmod o= " + fullKey,
                        "the key file " + readOnlyKey + " can be read by everyone: chmod o= " + readOnlyKey);
    }

    @ParameterizedTest
    @CsvSource({
        "short, 9876543210, api-key-file",
        "0123456789, short, read-only-key-file",
        "0123456789, 0123456789, read-only-key-file"
    })
    void an_unusable_key_file_is_reported_at_its_own_setting(String full, String readOnly, String setting)
            throws Exception {
        Path fullKey = Files.writeString(directory.resolve("full"), full);
        Path readOnlyKey = Files.writeString(directory.resolve("read-only"), readOnly);
        for (Path key : List.of(fullKey, readOnlyKey)) {
            Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
        }
        String text = """
                {:proxies [] :settings {:admin-api {:enabled true :api-key-file "%s" :read-only-key-file "%s"}}}
                """.formatted(fullKey, readOnlyKey);

        assertThat(HostRequirements.unusableFiles(ConfigFile.parse(text, "web.edn")))
                .containsOnlyKeys("settings.admin-api." + setting);
    }

    @ParameterizedTest
    @CsvSource({
        ":admin-api {:enabled true :api-key-file \"%s\"}",
        ":cluster {:enabled true :bind-address \"10.0.0.251\" :keyring-file \"%s\"}"
    })
    void a_directory_in_place_of_a_key_file_is_reported_as_a_directory(String settings) throws Exception {
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));

        assertThat(missingRequirements("\"lo\"", settings.formatted(directory)))
                .anyMatch(line -> line.contains(directory + " is a directory"))
                .noneMatch(line -> line.contains("chmod"));
    }

    @Test
    void an_unusable_keyring_is_reported_if_the_cluster_is_enabled() throws Exception {
        Path keyring = directory.resolve("keyring");
        String clusterSettings =
                ":cluster {:enabled %s :bind-address \"10.0.0.251\" :keyring-file \"" + keyring + "\"}";
        assertThat(missingRequirements("\"lo\"", clusterSettings.formatted(true)))
                .anyMatch(line -> line.startsWith("the keyring " + keyring + " does not exist"));
        assertThat(missingRequirements("\"lo\"", clusterSettings.formatted(false)))
                .noneMatch(line -> line.contains("keyring"));
        Files.writeString(keyring, "00".repeat(32));
        Files.setPosixFilePermissions(keyring, PosixFilePermissions.fromString("rw-r--r--"));
        assertThat(missingRequirements("\"lo\"", clusterSettings.formatted(true)))
                .anyMatch(line -> line.contains("is open to everyone: chmod o= " + keyring));
        Files.setPosixFilePermissions(keyring, PosixFilePermissions.fromString("rw-r-----"));
        assertThat(missingRequirements("\"lo\"", clusterSettings.formatted(true)))
                .noneMatch(line -> line.contains("keyring"));
    }

    private static List<String> missingRequirements(String interfaces, String settings) {
        return HostRequirements.missing(ConfigFile.parse("""
                {:proxies [{:name "web"
                            :listen {:interfaces [%s] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 8080}}]
                 :settings {%s}}
                """.formatted(interfaces, settings), "web.edn"));
    }
}
