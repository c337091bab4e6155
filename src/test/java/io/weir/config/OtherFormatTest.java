package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the error messages for a configuration that is written in JSON or YAML instead of EDN. */
class OtherFormatTest {

    private static final String JSON_ERROR =
            "this looks like JSON; the configuration is EDN: write {:name \"web\" :port 80}"
                    + " where JSON has {\"name\": \"web\", \"port\": 80}";
    private static final String YAML_ERROR =
            "this looks like YAML; the configuration is EDN: write {:name \"web\" :port 80}"
                    + " where YAML has name: web";

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{\"proxies\": [{\"name\": \"web\"}]}",
                "{\"proxies\":[{\"name\":\"web\"}]}",
                "{ \"proxies\" :null}",
                "{\"proxies\":true}",
                "[{\"name\": \"web\"}]",
                "{\"proxies\": [{\"name\": \"web\","
            })
    void a_json_configuration_is_refused_with_an_example_of_edn_syntax(String text) {
        assertThat(parseError(text).lines()).containsExactly("lb.json:1: " + JSON_ERROR);
    }

    @Test
    void the_error_for_a_json_or_yaml_file_points_to_the_line_of_the_first_key() {
        assertThat(parseError("\n{\n\n  \"proxies\": []}\n").lines()).containsExactly("lb.json:4: " + JSON_ERROR);
        assertThat(parseError("\n# balancer\nproxies:\n").lines()).containsExactly("lb.json:3: " + YAML_ERROR);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "proxies:\n  - name: web\n    listen: {port: 80}\n",
                "---\nproxies: []\n",
                "- name: web\n  port: 80\n",
                "settings: {max-connections: 5}",
                "\"proxies\":\n- name: web\n"
            })
    void a_yaml_configuration_is_refused_with_an_example_of_edn_syntax(String text) {
        assertThat(parseError(text).lines()).containsExactly("lb.json:1: " + YAML_ERROR);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{:proxies [}",
                "{:proxies [] :settings {:a: 1}}",
                "; proxies: none\n{:proxies []",
                "{\"proxies\" []}",
                "",
                "proxies",
                "# proxies: none\n"
            })
    void broken_edn_is_not_mistaken_for_json_or_yaml(String text) {
        assertThat(parseError(text).getMessage()).doesNotContain("looks like");
    }

    @Test
    void terminal_color_codes_in_the_file_are_reported_as_such() {
        assertThat(parseError(";; saved\n\033[1;32m{:proxies []}\033[0m").getMessage())
                .contains(":2: found a terminal's color code");
    }

    @Test
    void a_huge_number_of_brackets_or_comments_causes_a_syntax_error_and_not_a_crash() {
        assertThat(parseError("[".repeat(100_000)).getMessage()).contains("nested deeper");
        assertThat(parseError("#\n".repeat(100_000)).errors()).hasSize(1);
    }

    private static ConfigException parseError(String text) {
        ConfigException exception =
                catchThrowableOfType(ConfigException.class, () -> ConfigFile.parse(text, "lb.json"));
        assertThat(exception).as("refused").isNotNull();
        return exception;
    }
}
