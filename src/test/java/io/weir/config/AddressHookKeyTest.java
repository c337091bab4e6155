// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Desired;
import org.junit.jupiter.api.Test;

class AddressHookKeyTest {

    private static final String COMMANDS = ":commands {\"cloud\" [\"/bin/true\"] \"check\" [\"/bin/false\"]}";
    private static final String HOOK = COMMANDS + " :address-hook \"cloud\"";

    private static Desired config(String settings) {
        return ConfigFile.parse("""
                {:proxies [{:name "web" :listen {:address "192.0.2.80" :port 80} :default-target ["10.0.0.1:80"]}]
                 :settings {%s}}""".formatted(settings), "test.edn");
    }

    @Test
    void the_address_hook_must_name_a_configured_command() {
        assertThatThrownBy(() -> config(":address-hook \"cloud\""))
                .hasMessageContainingAll("settings.address-hook", "there is no command \"cloud\"");
    }

    @Test
    void an_address_hook_is_refused_if_BGP_is_enabled() {
        assertThatThrownBy(() -> config(HOOK + " :bgp {:enabled true}"))
                .hasMessageContainingAll("settings.address-hook", "remove :address-hook or :bgp");
    }

    @Test
    void the_admin_api_cannot_set_or_change_the_address_hook() {
        assertThat(FilePaths.forbiddenChanges(config(HOOK), config(HOOK))).isEmpty();
        assertThat(FilePaths.forbiddenChanges(config(COMMANDS), config(HOOK)))
                .containsOnlyKeys("settings.address-hook");
        assertThat(FilePaths.forbiddenChanges(config(HOOK), config(COMMANDS + " :address-hook \"check\"")))
                .containsOnlyKeys("settings.address-hook");
    }

    @Test
    void the_address_hook_setting_is_local_to_each_node() {
        assertThat(SharedText.of(config(HOOK))).doesNotContain("address-hook");
        assertThat(SharedText.localChanges(
                        config(COMMANDS).settings(), config(HOOK).settings()))
                .containsOnlyKeys("settings.address-hook");
    }
}
