package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.NodeLocation;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DamagedFileTest {

    private static final String FILE = """
            ;; :pin-path "/sys/fs/bpf/comment"
            {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :default-target {:ip "10.0.0.1" :port 80}}]
             :settings {#_#_:admin-api {:port 1}
                        :admin-api {:tls {:cert "/etc/a;b.pem" :key "/etc/tls.key"} :enabled true #_:port #_2
                                    :bind "192.0.2.1" :port 9000 :api-key "correct-{horse"}
                        :metrics {:enabled false :port 9100}
                        :pin-path "/sys/fs/bpf/other"}}
            """;

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ":name | :nmae",
                "\"web\" | \"web",
                "80}}] | 80}]",
                "80}}] | 80}}}]",
                "horse\"} | horse\"",
                "other\"}} | other\"",
                ":enabled true | :enalbed true",
                ":settings | :setings",
                "\"10.0.0.1\" | 10.0.0.1"
            })
    void the_admin_api_address_can_be_read_from_a_file_with_errors(String original, String replacement) {
        assertThat(DamagedFile.location(FILE.replace(original, replacement)))
                .isEqualTo(NodeLocation.of(ConfigFile.parse(FILE, "weir.edn").settings()));
    }

    @Test
    void an_invalid_bind_address_does_not_hide_the_admin_api_port_and_key() {
        NodeLocation location = DamagedFile.location(FILE.replace("\"192.0.2.1\"", "true"));
        assertThat(location.adminApi().port()).isEqualTo(9000);
        assertThat(location.adminApi().apiKey()).contains("correct-{horse");
    }

    @Test
    void the_admin_api_defaults_to_disabled_in_a_damaged_configuration_file() {
        assertThat(DamagedFile.location("{:proxies [").adminApi().enabled()).isFalse();
        assertThat(DamagedFile.location(FILE.replace(":enabled true", ":enabled false"))
                        .adminApi()
                        .enabled())
                .isFalse();
    }
}
