// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.views.ApiJson;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FieldsTest {

    @ParameterizedTest
    @ValueSource(strings = {"{}", "{\"proxy\": null}"})
    void a_required_string_field_must_be_present_and_not_null(String body) {
        Fields fields = new Fields(ApiJson.parse(body.getBytes(StandardCharsets.UTF_8)));
        fields.requiredText("proxy", "write a name");

        assertThatThrownBy(fields::close).hasMessage("proxy: is missing; write a name");
    }
}
