package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.Route.Access;
import io.weir.model.HealthCheck;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Unknown parameters and unexpected bodies are refused instead of ignored. */
class KnownParametersTest {

    private final AdminFixture fixture = new AdminFixture();

    @BeforeEach
    void addFlows() {
        fixture.flows.add(10);
    }

    @AfterEach
    void stop() {
        fixture.close();
    }

    @Test
    void a_delete_request_with_a_misspelt_filter_is_refused_with_a_suggestion() {
        HttpResponse<String> response = fixture.delete("/api/v1/connections?proxy=web&taget=10.0.0.1:8080");

        assertThat(response.statusCode()).isEqualTo(422);
        assertThat(AdminFixture.json(response).path("error").asText())
                .isEqualTo("?taget: unknown parameter \"taget\"; the nearest known one is \"target\"");
        assertThat(fixture.flows.table).hasSize(10);
    }

    @Test
    void every_route_refuses_an_unknown_parameter() {
        for (Route route : fixture.routeTable().routes()) {
            String path = route.path().replaceAll("\\{\\w+}", "web");
            HttpResponse<String> response = fixture.send(route.method().name(), path + "?bogus=1", Optional.empty());

            assertThat(response.statusCode()).as(route.method() + " " + path).isEqualTo(422);
            assertThat(response.body()).contains("unknown parameter \\\"bogus\\\"");
        }
    }

    @Test
    void write_endpoints_refuse_an_unexpected_request_body() {
        for (Route route : fixture.routeTable().routes()) {
            if (route.request().isEmpty() && route.access() == Access.WRITE) {
                String path = route.path().replaceAll("\\{\\w+}", "web");
                HttpResponse<String> response =
                        fixture.send(route.method().name(), path, Optional.of("{\"target\": \"10.0.0.1:8080\"}"));

                assertThat(response.statusCode())
                        .as(route.method() + " " + path)
                        .isEqualTo(422);
                assertThat(response.body()).contains("this path takes no body");
            }
        }
        assertThat(fixture.flows.table).hasSize(10);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "{}", " { }\n", "null"})
    void an_endpoint_that_takes_no_body_accepts_an_empty_json_body(String body) {
        assertThat(fixture.post("/api/v1/reload", body).statusCode()).isEqualTo(200);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "proxy=web&proxy=web           | 422 | ?proxy: is given 2 times; give it once",
                "proxy=                        | 422 | ?proxy: is empty; give it a value, or leave it out",
                "proxy                         | 422 | ?proxy: is empty; give it a value, or leave it out",
                "proxy=web&target=%20          | 422 | ?target: is empty; give it a value, or leave it out",
                "Proxy=web                     | 422 | ?Proxy: unknown parameter \"Proxy\"; the nearest known one is \"proxy\"",
                "proxy=wbe                     | 404 | there is no proxy 'wbe'; the nearest known one is web",
            })
    void a_delete_request_ends_no_connections_if_its_filter_is_invalid(String query, int status, String error) {
        HttpResponse<String> response = fixture.delete("/api/v1/connections?" + query);

        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        assertThat(AdminFixture.json(response).path("error").asText()).isEqualTo(error);
        assertThat(fixture.flows.table).hasSize(10);
    }

    @Test
    void a_query_parameter_is_refused_if_the_endpoint_takes_no_parameters() {
        assertThat(AdminFixture.json(fixture.get("/api/v1/status?verbose=true"))
                        .path("error")
                        .asText())
                .isEqualTo("?verbose: unknown parameter \"verbose\"; this path takes none");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "GET    | /api/v1/proxies/wbe                            | there is no proxy 'wbe'; the nearest known one is web",
                "DELETE | /api/v1/proxies/wbe                            | there is no proxy 'wbe'; the nearest known one is web",
                "GET    | /api/v1/connections?proxy=wbe                  | there is no proxy 'wbe'; the nearest known one is web",
                "DELETE | /api/v1/drains/10.0.0.1:8080?proxy=wbe         | there is no proxy 'wbe'; the nearest known one is web",
                "POST   | /api/v1/circuits/10.0.0.1:8080/open?proxy=wbe  | there is no proxy 'wbe'; the nearest known one is web",
                "POST   | /api/v1/circuits/10.0.0.3:8081/open            | no proxy has the target 10.0.0.3:8081; the nearest known one is 10.0.0.3:8080",
                "POST   | /api/v1/circuits/10.0.0.1:any/open             | no proxy has the target 10.0.0.1:any; the nearest known one is 10.0.0.1:8080",
            })
    void the_error_for_an_unknown_proxy_or_target_suggests_a_similar_name(String method, String path, String error) {
        HttpResponse<String> response = fixture.send(method, path, Optional.empty());

        assertThat(response.statusCode()).isEqualTo(404);
        assertThat(AdminFixture.json(response).path("error").asText()).isEqualTo(error);
    }

    @Test
    void a_json_syntax_error_does_not_echo_an_unquoted_api_key() {
        HttpResponse<String> response =
                fixture.post("/api/v1/config", "{\"settings\": {\"admin-api\": {\"api-key\": s3cret}}}");

        assertThat(response.statusCode()).isEqualTo(400);
        assertThat(response.body()).contains("strings need double quotes").doesNotContain("s3cret");
    }

    @Test
    void error_messages_show_suggested_values_in_json_syntax() {
        String target = "{\"ip\": \"10.0.0.1\", \"port\": 80, \"health-check\": {\"type\": \":http\"}}";

        assertThat(AdminFixture.json(fixture.put("/api/v1/proxies/web/targets", target))
                        .path("error")
                        .asText())
                .isEqualTo("health-check.type: found the string \":http\"; write "
                        + Stream.of(HealthCheck.Type.values())
                                .map(type -> '"' + type.name().toLowerCase(Locale.ROOT) + '"')
                                .collect(Collectors.joining(" or ")));
    }

    /** Sends requests that curl allows but Java's HTTP client refuses to send. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "POST /api/v1/circuits/[2001:db8::1]:8080/open   | 404 | no proxy has the target [2001:db8::1]:8080",
                "DELETE /api/v1/connections?proxy=web&target=%zz | 400 | the query is not percent-encoded",
                "DELETE /api/v1/connections?proxy=web&%zz=1      | 400 | the query is not percent-encoded",
            })
    void a_url_may_contain_raw_brackets_but_not_invalid_percent_encoding(String request, int status, String error)
            throws IOException {
        URI url = URI.create(fixture.admin.url());
        try (Socket socket = new Socket(url.getHost(), url.getPort())) {
            socket.setSoTimeout(10_000);
            socket.getOutputStream()
                    .write((request + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

            assertThat(response).startsWith("HTTP/1.1 " + status).contains(error);
        }
        assertThat(fixture.flows.table).hasSize(10);
    }
}
