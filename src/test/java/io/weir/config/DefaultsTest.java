package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Desired;
import io.weir.model.Settings;
import java.util.List;
import org.junit.jupiter.api.Test;

final class DefaultsTest {

    @Test
    void a_file_without_settings_gets_the_defaults() {
        assertThat(ConfigFile.parse("{:proxies []}", "config.edn")).isEqualTo(new Desired(List.of(), Settings.DEFAULT));
        assertThat(ConfigFile.parse("{:proxies [] :settings {:admin-api {:api-key nil}}}", "config.edn"))
                .isEqualTo(new Desired(List.of(), Settings.DEFAULT));
    }

    @Test
    void the_string_form_of_a_configuration_hides_the_api_key() {
        Desired desired =
                ConfigFile.parse("{:proxies [] :settings {:admin-api {:api-key \"do-not-show\"}}}", "config.edn");
        assertThat(desired.settings().control().adminApi().apiKey()).contains("do-not-show");
        assertThat(desired.toString()).doesNotContain("do-not-show");
    }
}
