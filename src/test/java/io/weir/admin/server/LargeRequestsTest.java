package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import java.net.http.HttpResponse;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LargeRequestsTest {

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void close() {
        fixture.close();
    }

    @Test
    void a_large_response_is_chunked_and_complete() {
        fixture.setSniRoutes(2000);
        HttpResponse<String> response = fixture.get("/api/v1/config");
        assertThat(response.headers().firstValue("Transfer-Encoding")).contains("chunked");
        JsonNode routes = AdminFixture.json(response).at("/proxies/0/sni-routes");
        assertThat(routes).hasSize(2000);
        assertThat(routes.get(1999).path("sni-hostname").asText()).isEqualTo("n1999.example");
    }

    /**
     * The server reserves heap memory for each request body, and must release it after an error. The test sends two
     * requests, because a leak would block the second request.
     */
    @Test
    void a_body_with_too_many_json_values_is_refused_with_413() {
        for (int i = 0; i < 2; i++) {
            HttpResponse<String> response =
                    fixture.post("/api/v1/config?dry-run=true", "{\"proxies\":[" + "{},".repeat(1_300_000) + "{}]}");
            assertThat(response.statusCode()).isEqualTo(413);
            assertThat(AdminFixture.json(response).path("error").asText())
                    .isEqualTo("the body has more than 1000000 values");
        }
    }

    @Test
    void a_proxy_that_does_not_fit_into_the_heap_is_refused() {
        String path = "/".repeat(60_000);
        String defaults = "{\"proxies\": [], \"settings\": {\"health-check-defaults\": {\"path\": \"" + path + "\"}}}";
        assertThat(fixture.post("/api/v1/config", defaults).statusCode()).isEqualTo(200);
        String targets = IntStream.rangeClosed(1, 1000)
                .mapToObj(port -> "{\"ip\": \"10.0.0.1\", \"port\": " + port + ", \"weight\": 1, \"health-check\": {}}")
                .collect(Collectors.joining(",", "[", "]"));
        String routes = IntStream.rangeClosed(1, 20)
                .mapToObj(i -> "{\"source\": \"10.1.0." + i + "\", \"targets\": " + targets + "}")
                .collect(Collectors.joining(",", "[", "]"));
        HttpResponse<String> response = fixture.post("/api/v1/proxies", """
                {"name": "large", "listen": {"interfaces": ["eth0"], "port": 81}, "default-target": %s, "source-routes": %s}
                """.formatted(targets, routes));
        assertThat(response.statusCode()).isEqualTo(409);
        assertThat(AdminFixture.json(response).path("error").asText())
                .contains("MiB of heap, and the heap is limited to");
        assertThat(fixture.operations.proxies().list()).isEmpty();
    }
}
