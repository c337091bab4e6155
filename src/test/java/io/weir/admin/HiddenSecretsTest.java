package io.weir.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.Changes;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.ConfigParts;
import io.weir.config.schema.Keyword;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.node.reload.RunningConfig;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HiddenSecretsTest {

    private static final Desired RUNNING = ConfigFile.parse("""
            {:proxies []
             :settings {:hash-seed "s3cret-of-the-nodes" :admin-api {:enabled true :api-key "s3cret-key"}}}
            """, "weir.edn");

    private static Desired parseKeepingSecrets(Map<String, Object> tree) {
        return ConfigParts.file(HiddenSecrets.restore(tree, RUNNING)).desired();
    }

    @Test
    void sending_a_redacted_configuration_back_to_the_admin_api_keeps_the_secrets() {
        Map<String, Object> redacted = HiddenSecrets.hide(RUNNING);
        assertThat(redacted.toString()).contains("admin-api").doesNotContain("s3cret");
        Map<String, Object> json = toJsonTree(redacted);
        assertThat(parseKeepingSecrets(json)).isEqualTo(RUNNING);
        assertThat(RunningConfig.fromAdminApi(json).changesTo(RUNNING)).isEmpty();
    }

    private static Map<String, Object> toJsonTree(Map<?, ?> tree) {
        Map<String, Object> json = new LinkedHashMap<>();
        tree.forEach((key, value) -> json.put(
                key.toString(),
                value instanceof Map<?, ?> subtree
                        ? toJsonTree(subtree)
                        : value instanceof Keyword keyword ? keyword.name() : value));
        return json;
    }

    @Test
    void a_secret_can_be_replaced_and_removed() {
        Map<String, Object> settings = new HashMap<>(Map.of("hash-seed", "another-s3cret-of-all"));
        Map<String, Object> tree = new LinkedHashMap<>(Map.of("proxies", List.of(), "settings", settings));
        assertThat(parseKeepingSecrets(tree)
                        .settings()
                        .guards()
                        .hashSeed()
                        .orElseThrow()
                        .text())
                .isEqualTo("another-s3cret-of-all");
        settings.put("hash-seed", Optional.empty()); // an empty Optional stands for a JSON null
        assertThat(parseKeepingSecrets(tree).settings().guards().hashSeed()).isEmpty();
    }

    @Test
    void configuring_an_api_key_file_removes_the_inline_api_key() {
        Map<String, Object> settings = Map.of("admin-api", Map.of("enabled", true, "api-key-file", "/etc/weir/key"));
        assertThat(parseKeepingSecrets(Map.of("proxies", List.of(), "settings", settings))
                        .settings()
                        .control()
                        .adminApi()
                        .apiKey())
                .isEmpty();
    }

    private static Desired withCommands(String commands) {
        return ConfigFile.parse("{:proxies [] :settings {:commands {" + commands + "}}}", "weir.edn");
    }

    @Test
    void diffs_and_error_messages_hide_the_arguments_of_check_commands() {
        Desired config = withCommands("\"db\" [\"/bin/check\" \"-p\" \"s3cret\"]");
        Desired changedConfig = withCommands("\"db\" [\"/bin/check\" \"-p\" \"new-s3cret\"]");

        assertThat(Changes.between(config, changedConfig))
                .extracting(Change::line)
                .containsExactly("settings.commands.db: [\"/bin/check\" \"***\"] -> [\"/bin/check\" \"***\"]");
        assertThat(Changes.between(config, withCommands("")).toString())
                .contains("/bin/check")
                .doesNotContain("s3cret");
        assertThatThrownBy(() -> withCommands("\"db\" \"/bin/check -p s3cret\""))
                .hasMessageContaining("settings.commands")
                .hasMessageNotContaining("s3cret");
    }

    @ParameterizedTest
    @ValueSource(strings = {"s3cret]", "]\"s3cret\"", "s3cret\"]", "12s3cret]", "“s3cret”]", "#s3cret 1]"})
    void a_syntax_error_in_a_check_command_does_not_reveal_its_arguments(String suffix) {
        assertThatThrownBy(() -> withCommands("\"db\" [\"/bin/check\" " + suffix))
                .isInstanceOf(ConfigException.class)
                .hasMessageNotContaining("s3cret");
    }

    @Test
    void redacted_command_arguments_do_not_count_as_a_configuration_change() {
        Desired config = withCommands("\"db\" [\"/bin/check\" \"s3cret\"]");
        RunningConfig redacted = RunningConfig.fromAdminApi(toJsonTree(HiddenSecrets.hideForReaders(config)));

        assertThat(redacted.changesTo(config)).isEmpty();
        assertThat(redacted.changesTo(withCommands("\"db\" [\"/bin/other\" \"s3cret\"]")))
                .hasSize(1);
    }
}
