// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings;
import io.weir.node.host.Finding;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AddressHookChecksTest {

    @ParameterizedTest
    @CsvSource({"/bin/sh, 0", "/no/such/hook, 1", "/etc/passwd, 1", "/etc, 1"})
    void the_doctor_complains_if_the_address_hook_is_missing_or_not_executable(String program, int problemCount) {
        Settings withoutHook = Settings.DEFAULT.withCommands(Map.of("cloud", List.of(program, "argument")));
        assertThat(HostRequirements.addressHook(withoutHook)).isEmpty();
        assertThat(Finding.texts(HostRequirements.addressHook(withoutHook.withAddressHook(Optional.of("cloud")))))
                .hasSize(problemCount)
                .allMatch(text -> text.contains(program + " is missing or not executable"));
    }
}
