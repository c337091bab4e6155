package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.model.AdminApi;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests variant spellings of URL paths and CORS origins. */
class SpellingsTest {

    @Test
    void a_trailing_slash_is_accepted_only_on_non_api_paths() {
        Map<String, Integer> statuses = Map.of(
                "/health/", 200,
                "/ready/", 200,
                "/dashboard/main.js/", 200,
                "/dashboard/", 404,
                "/health/x", 404,
                "/HEALTH", 404,
                "/health;a", 404,
                "/health//", 400,
                "/api/v1/status/", 404,
                "/a/../health", 404);
        try (AdminFixture fixture = new AdminFixture(AdminFixture.NO_AUTH)) {
            statuses.forEach((path, status) ->
                    assertThat(fixture.get(path).statusCode()).as(path).isEqualTo(status));
            assertThat(fixture.send("POST", "/health/", Optional.empty()).statusCode())
                    .isEqualTo(405);
            assertThat(fixture.send("DELETE", "/api/v1/connections/", Optional.empty())
                            .statusCode())
                    .isEqualTo(404);
        }
    }

    @Test
    void allowed_origins_are_normalized_before_matching() {
        Map<String, String> normalizedOrigins = Map.of(
                "https://slash.example/", "https://slash.example",
                "https://Port.example:443", "https://port.example",
                "http://plain.example:80/", "http://plain.example",
                "https://other.example:8443/", "https://other.example:8443",
                "https://büro.example", "https://xn--bro-hoa.example",
                "http://[2001:DB8:0:0::1]:3000", "http://[2001:db8::1]:3000");
        AdminApi settings = new AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                0,
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.of(List.copyOf(normalizedOrigins.keySet())));
        try (AdminFixture fixture = new AdminFixture(settings)) {
            for (String origin : normalizedOrigins.values()) {
                assertThat(fixture.get("/api/v1/status", "Origin", origin)
                                .headers()
                                .firstValue("Access-Control-Allow-Origin"))
                        .contains(origin);
            }
            for (String origin : List.of("https://other.example", "http://slash.example", "https://plain.example")) {
                assertThat(fixture.get("/api/v1/status", "Origin", origin).statusCode())
                        .as(origin)
                        .isEqualTo(403);
            }
        }
    }
}
