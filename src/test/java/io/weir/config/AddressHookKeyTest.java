// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Desired;
import org.junit.jupiter.api.Test;

class AddressHookKeyTest {

    private static final String COMMANDS = ":commands {\"cloud\" [\"/bin/true\"] \"check\" [\"/bin/false\"]}";
    private static final String HOOK = COMMANDS + " :address-hook \"cloud\"";

    private static Desired with(String settings) {
        return ConfigFile.parse("""
                {:proxies [{:name "web" :listen {:address "192.0.2.80" :port 80} :default-target ["10.0.0.1:80"]}]
                 :settings {%s}}""".formatted(settings), "test.edn");
    }

    @Test
    void the_hook_must_be_one_of_the_commands() {
        assertThatThrownBy(() -> with(":address-hook \"cloud\""))
                .hasMessageContainingAll("settings.address-hook", "there is no command \"cloud\"");
    }

    @Test
    void the_hook_is_refused_together_with_BGP() {
        assertThatThrownBy(() -> with(HOOK + " :bgp {:enabled true}"))
                .hasMessageContainingAll("settings.address-hook", "remove :address-hook or :bgp");
    }

    @Test
    void the_admin_api_may_keep_the_hook_but_not_set_or_change_it() {
        assertThat(FilePaths.moved(with(HOOK), with(HOOK))).isEmpty();
        assertThat(FilePaths.moved(with(COMMANDS), with(HOOK))).containsOnlyKeys("settings.address-hook");
        assertThat(FilePaths.moved(with(HOOK), with(COMMANDS + " :address-hook \"check\"")))
                .containsOnlyKeys("settings.address-hook");
    }

    @Test
    void a_revision_neither_contains_nor_changes_the_hook() {
        assertThat(SharedText.of(with(HOOK))).doesNotContain("address-hook");
        assertThat(SharedText.ownChanges(with(COMMANDS).settings(), with(HOOK).settings()))
                .containsOnlyKeys("settings.address-hook");
    }
}
