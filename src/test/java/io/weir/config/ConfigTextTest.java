// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ConfigTextTest {

    @Test
    void quotes_backslashes_tabs_and_line_breaks_are_escaped() {
        assertThat(ConfigText.line("\"a\\b\r\n\tc")).isEqualTo("\"\\\"a\\\\b\\r\\n\\tc\"");
    }
}
