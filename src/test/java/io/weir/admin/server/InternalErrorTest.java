// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import java.net.http.HttpResponse;
import org.junit.jupiter.api.Test;

class InternalErrorTest {

    @Test
    void a_java_error_during_a_request_gets_a_json_response() {
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.isLocalAddress = _ -> {
                throw new NoClassDefFoundError("a missing class");
            };

            HttpResponse<String> response = fixture.post("/api/v1/reload", "{}");

            assertThat(response.statusCode()).isEqualTo(500);
            assertThat(AdminFixture.json(response).path("code").asText()).isEqualTo("internal");
        }
    }
}
