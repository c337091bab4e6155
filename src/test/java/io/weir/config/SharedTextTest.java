// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SharedTextTest {

    private static final String FILE = """
            ;; The shop.
            {:proxies
             [{:name "web" ; since spring
               :listen {:port 80}
               :default-target ["10.0.0.1:80" ; old
                                "10.0.0.2:80"]}
              ;; Mail follows.
              {:name "mail" :listen {:port 25} :default-target {:ip "10.0.0.9" :port 25}}]
             :settings {:revisions true
                        :udp-timeout-sec 40 ; for games
                        :admin-api {:enabled true :api-key "0123456789abcdef0123"}}}
            """;

    private final Desired before = ConfigFile.parse(FILE, "weir.edn");
    private final String sharedText = SharedText.of(FILE);

    private Desired read(String text) {
        return SharedText.read(text, "new.edn", before.settings(), Optional.of(Path.of("/etc/weir")), Map.of())
                .desired();
    }

    @Test
    void removing_a_setting_from_the_configuration_text_does_not_join_the_adjacent_tokens() {
        assertThat(SharedText.of("{:proxies [] :settings {:udp-timeout-sec 9 :pin-path \"/x\":syn-timeout-sec 7}}"))
                .contains("{:udp-timeout-sec 9 :syn-timeout-sec 7}");
    }

    @Test
    void the_cluster_wide_configuration_text_keeps_comments_and_omits_node_local_settings() {
        assertThat(sharedText)
                .contains(";; The shop.", "; old", ":udp-timeout-sec 40 ; for games")
                .doesNotContain("api-key", ":revisions");
        assertThat(read(sharedText)).isEqualTo(before);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            "10.0.0.2:80"              | "10.0.0.2:80" "10.0.0.3:80"
            "10.0.0.2:80"              | "10.0.0.4:80"
            "10.0.0.2:80"              | ''
            :port 25}}                 | :port 26}}
            :listen {:port 25}         | :listen {:port 25} :retries 2
            :listen {:port 25}         | :listen {:port 25} :source-routes [{:source "192.0.2.0/24" :target "10.0.0.8:25"}]
            {:ip "10.0.0.9" :port 25}  | [{:ip "10.0.0.9" :port 25 :weight 3} {:ip "10.0.0.8" :port 25 :weight 1}]
            :port 25}}]                | :port 25}} {:name "dns" :listen {:port 53} :default-target "10.0.0.7:53"}]
            :udp-timeout-sec 40        | :udp-timeout-sec 50
            """)
    void changing_the_configuration_edits_its_text_in_place_and_keeps_the_comments(String old, String replacement) {
        String editedText = sharedText.replace(old, replacement);
        Desired after = read(editedText);

        String text = SharedText.patch(sharedText, before, after, this::read);

        assertThat(read(text)).isEqualTo(after).isNotEqualTo(before);
        assertThat(text)
                .startsWith(";; The shop.\n")
                .contains(
                        "{:name \"web\" ; since spring", "; old", ";; Mail follows.\n  {:name \"mail\"", "; for games");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            :udp-timeout-sec 40 | :commands {"x" ["/bin/true"]}             | is a per-node setting
            :udp-timeout-sec 40 | :admin-api {:enabled false}               | is a per-node setting
            :udp-timeout-sec 40 | :pin-path "/sys/fs/bpf/other"             | is a per-node setting
            :listen {:port 80}  | :listen {:port 80} :deny {:file "/etc/x"} | only files in the directory
            """)
    void a_cluster_wide_configuration_cannot_change_node_settings_or_read_arbitrary_files(
            String old, String replacement, String expectedMessage) {
        assertThatThrownBy(() -> read(sharedText.replace(old, replacement)))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("new.edn:", expectedMessage);
    }
}
