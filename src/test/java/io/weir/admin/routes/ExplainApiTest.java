// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.stats.Failure;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ExplainApiTest {

    @Test
    void the_output_of_weir_explain_does_not_suggest_running_weir_explain() {
        try (AdminFixture fixture = new AdminFixture(
                AdminFixture.NO_AUTH, AdminFixture.WEB.replace(":name \"web\"", ":name \"web\" :mode :full-nat"))) {
            for (Failure failure : Failure.values()) {
                fixture.failures.add(failure, 40_000, Instant.now());
            }
            // /connections/failed suggests running "weir explain". The response of /explain must omit that suggestion,
            // because the user is already running that command.
            assertThat(fixture.get("/api/v1/connections/failed").body()).contains("'weir explain' shows the address");
            assertThat(fixture.get("/api/v1/explain?client=198.51.100.7&vip=192.0.2.80:80")
                            .body())
                    .contains("has no route to Weir's source address")
                    .doesNotContain("weir explain");
        }
    }
}
