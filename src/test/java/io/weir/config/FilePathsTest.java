package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Desired;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class FilePathsTest {

    private static final String ALL_PATH_SETTINGS = """
            :pin-path "/sys/fs/bpf/p" :dns-cache-path "dns" :vrrp-notify-fifo "/run/fifo"
            :access-log {:path "log"} :cluster {:keyring-file "ring"}
            :admin-api {:api-key-file "all" :read-only-key-file "some" :tls {:cert "cert" :key "secret"}}
            """;

    private static Desired config(String settings) {
        return ConfigFile.parse(
                "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :port 80}"
                        + " :default-target {:ip \"10.0.0.1\" :port 80}}] :settings {" + settings + "}}",
                "test.edn");
    }

    @Test
    void the_list_of_file_path_settings_is_complete() {
        assertThat(FilePaths.of(config(ALL_PATH_SETTINGS).settings()))
                .containsOnlyKeys(
                        "settings.pin-path",
                        "settings.dns-cache-path",
                        "settings.vrrp-notify-fifo",
                        "settings.access-log.path",
                        "settings.bgp.control-socket",
                        "settings.cluster.keyring-file",
                        "settings.admin-api.api-key-file",
                        "settings.admin-api.read-only-key-file",
                        "settings.admin-api.tls.cert",
                        "settings.admin-api.tls.key")
                .containsEntry("settings.admin-api.tls.key", Path.of("secret"));
    }

    @Test
    void changing_a_file_path_through_the_api_causes_an_error_that_names_the_setting() {
        assertThat(FilePaths.forbiddenChanges(config(""), config(ALL_PATH_SETTINGS)))
                .hasSize(9);
        assertThat(FilePaths.forbiddenChanges(
                        config(ALL_PATH_SETTINGS), config(ALL_PATH_SETTINGS.replace("\"log\"", "\"/etc/cron.d/x\""))))
                .containsOnlyKeys("settings.access-log.path")
                .hasEntrySatisfying(
                        "settings.access-log.path",
                        message -> assertThat(message).contains("/etc/cron.d/x", "configuration file", "weir reload"));
    }

    @Test
    void a_configuration_sent_to_the_api_may_leave_file_paths_unchanged_or_omit_them() {
        assertThat(FilePaths.forbiddenChanges(config(ALL_PATH_SETTINGS), config(ALL_PATH_SETTINGS)))
                .isEmpty();
        assertThat(FilePaths.forbiddenChanges(config(ALL_PATH_SETTINGS), config("")))
                .isEmpty();
    }
}
