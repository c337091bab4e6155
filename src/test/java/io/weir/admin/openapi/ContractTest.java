package io.weir.admin.openapi;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.HiddenSecrets;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.RouteTable;
import io.weir.admin.views.ApiJson;
import io.weir.stats.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares the OpenAPI document with the server's behaviour. */
class ContractTest {

    private static final ObjectMapper MAPPER = new ObjectMapper();
    private final AdminFixture fixture = new AdminFixture();
    private final JsonNode document = AdminFixture.json(fixture.get("/api/v1/openapi.json"));
    private final Contract contract = new Contract(document);

    @AfterEach
    void stop() {
        fixture.close();
    }

    /** A request and its expected HTTP status. {@link #CALLS} has at least one request for every API route. */
    record Call(String method, String template, String path, String body, int status) {}

    private static final List<Call> CALLS = calls();

    private static List<Call> calls() {
        String target = "{\"ip\": \"10.0.0.9\", \"port\": 80}";
        String api = "/api/v1/";
        return List.of(
                new Call("GET", "/health", "/health", "", 200),
                new Call("GET", "/ready", "/ready", "", 200),
                new Call("GET", api + "status", api + "status", "", 200),
                new Call("GET", api + "access", api + "access", "", 200),
                new Call("GET", api + "events/recent", api + "events/recent", "", 200),
                new Call("GET", api + "traffic", api + "traffic", "", 200),
                new Call("GET", api + "config", api + "config", "", 200),
                new Call("POST", api + "reload", api + "reload", "", 200),
                new Call("POST", api + "standby", api + "standby?force=true", "", 200),
                new Call("GET", api + "standby", api + "standby", "", 200),
                new Call("DELETE", api + "standby", api + "standby", "", 200),
                new Call(
                        "POST",
                        api + "config",
                        api + "config?dry-run=true",
                        "{\"proxies\": [{\"name\": \"web\", \"listen\": {\"interfaces\": [\"eth0\"], \"port\": 80},"
                                + " \"default-target\": " + target + "}]}",
                        200),
                new Call("GET", api + "revisions", api + "revisions", "", 200),
                new Call("GET", api + "revisions/{revision}", api + "revisions/current", "", 200),
                new Call("POST", api + "revisions", api + "revisions", "{\"text\": \"{:proxies []}\"}", 200),
                new Call("POST", api + "revisions/rollback", api + "revisions/rollback", "", 200),
                new Call("POST", api + "revisions/confirm", api + "revisions/confirm", "", 200),
                new Call("GET", api + "cluster/diff", api + "cluster/diff", "", 200),
                new Call("POST", api + "cluster/invite", api + "cluster/invite", "", 409),
                new Call(
                        "POST",
                        api + "proxies/{name}/targets/{target}",
                        api + "proxies/web/targets/10.0.0.7:80?weight=3",
                        "",
                        200),
                new Call(
                        "PUT",
                        api + "proxies/{name}/targets/{target}",
                        api + "proxies/web/targets/10.0.0.1:8080?weight=3",
                        "",
                        200),
                new Call(
                        "DELETE",
                        api + "proxies/{name}/targets/{target}",
                        api + "proxies/web/targets/10.0.0.1:8080",
                        "",
                        200),
                new Call("GET", api + "openapi.json", api + "openapi.json", "", 200),
                new Call("GET", api + "health", api + "health", "", 200),
                new Call("GET", api + "health/{proxy}", api + "health/web", "", 200),
                new Call(
                        "PUT",
                        api + "health/{proxy}/{target}",
                        api + "health/web/10.0.0.1:8080",
                        "{\"status\": \"unhealthy\"}",
                        200),
                new Call(
                        "POST", api + "health/{proxy}/{target}/check", api + "health/web/10.0.0.1:8080/check", "", 200),
                new Call(
                        "POST",
                        api + "checks",
                        api + "checks",
                        "{\"target\": \"127.0.0.1:1\", \"type\": \"http\", \"path\": \"/\", \"timeout-ms\": 100,"
                                + " \"expected-codes\": [200]}",
                        200),
                new Call("GET", api + "latencies", api + "latencies", "", 200),
                new Call("GET", api + "dns", api + "dns", "", 200),
                new Call("POST", api + "dns/{hostname}/resolve", api + "dns/app.example/resolve", "", 200),
                new Call("POST", api + "drains", api + "drains", "{\"target\": \"10.0.0.1:8080\"}", 201),
                new Call("GET", api + "drains", api + "drains", "", 200),
                new Call("GET", api + "drains/{target}", api + "drains/10.0.0.1:8080", "", 200),
                new Call("DELETE", api + "drains/{target}", api + "drains/10.0.0.1:8080", "", 200),
                new Call("POST", api + "circuits/{target}/open", api + "circuits/10.0.0.2:8080/open", "", 200),
                new Call("GET", api + "pools", api + "pools", "", 200),
                new Call("GET", api + "circuits", api + "circuits", "", 200),
                new Call("POST", api + "circuits/{target}/close", api + "circuits/10.0.0.2:8080/close", "", 200),
                new Call("POST", api + "circuits/{target}/reset", api + "circuits/10.0.0.2:8080/reset", "", 200),
                new Call("GET", api + "connections", api + "connections?limit=1", "", 200),
                new Call("GET", api + "connections/compact", api + "connections/compact?limit=9", "", 200),
                new Call("GET", api + "connections/count", api + "connections/count?protocol=tcp", "", 200),
                new Call("GET", api + "connections/stats", api + "connections/stats", "", 200),
                new Call("GET", api + "connections/failed", api + "connections/failed", "", 200),
                new Call("GET", api + "explain", api + "explain?client=198.51.100.7&vip=192.0.2.80:80", "", 200),
                new Call("GET", api + "proxies/{name}/rebalance", api + "proxies/web/rebalance", "", 200),
                new Call("POST", api + "proxies/{name}/rebalance", api + "proxies/web/rebalance?rate=0", "", 422),
                new Call("POST", api + "trace", api + "trace", "", 409),
                new Call("DELETE", api + "connections", api + "connections?client=198.51.100.0/24", "", 200),
                new Call("GET", api + "lb", api + "lb", "", 200),
                new Call("POST", api + "lb/update", api + "lb/update", "", 200),
                new Call("GET", api + "cluster/status", api + "cluster/status", "", 200),
                new Call("GET", api + "cluster/nodes", api + "cluster/nodes", "", 200),
                new Call("DELETE", api + "cluster/nodes/{node}", api + "cluster/nodes/lb-3", "", 200),
                new Call("GET", api + "cluster/sync", api + "cluster/sync", "", 200),
                new Call("POST", api + "cluster/sync", api + "cluster/sync", "", 200),
                new Call(
                        "POST",
                        api + "cluster/broadcast",
                        api + "cluster/broadcast",
                        "{\"proxy\": \"web\", \"target\": \"10.0.0.1:8080\", \"fact\": \"unhealthy\", \"why\": \"disk\"}",
                        200),
                new Call("GET", api + "persistence", api + "persistence", "", 200),
                new Call("DELETE", api + "persistence", api + "persistence?all=true", "", 200),
                new Call(
                        "POST",
                        api + "rate-limits/source",
                        api + "rate-limits/source",
                        "{\"requests-per-sec\": 100, \"burst\": 200}",
                        200),
                new Call(
                        "POST",
                        api + "rate-limits/backend",
                        api + "rate-limits/backend",
                        "{\"requests-per-sec\": 1000, \"burst\": 1}",
                        200),
                new Call("GET", api + "rate-limits", api + "rate-limits", "", 200),
                new Call("DELETE", api + "rate-limits", api + "rate-limits", "", 200),
                new Call("PUT", api + "statistics", api + "statistics", "{\"enabled\": true}", 200),
                new Call("GET", api + "interfaces", api + "interfaces", "", 200),
                new Call("POST", api + "interfaces", api + "interfaces", "{\"interfaces\": [\"eth1\"]}", 200),
                new Call("DELETE", api + "interfaces/{name}", api + "interfaces/eth1", "", 200),
                new Call("GET", api + "proxies", api + "proxies", "", 200),
                new Call("GET", api + "proxies/{name}", api + "proxies/web", "", 200),
                new Call(
                        "POST",
                        api + "proxies",
                        api + "proxies",
                        "{\"name\": \"a\", \"mode\": \"dsr\", \"listen\": {\"interfaces\": [\"eth0\"], \"address\": \"192.0.2.10\","
                                + " \"port\": 80}, \"default-target\": "
                                + target + "}",
                        201),
                new Call("GET", api + "proxies/{name}/backend", api + "proxies/a/backend", "", 200),
                new Call("PUT", api + "proxies/{name}/targets", api + "proxies/a/targets", "[" + target + "]", 200),
                new Call(
                        "PUT",
                        api + "proxies/{name}/weights/{target}",
                        api + "proxies/a/weights/10.0.0.9:80?weight=7",
                        "",
                        200),
                new Call("DELETE", api + "proxies/{name}", api + "proxies/a", "", 200),
                new Call("GET", api + "proxies/{name}/routes", api + "proxies/web/routes", "", 200),
                new Call(
                        "POST",
                        api + "proxies/{name}/routes",
                        api + "proxies/web/routes",
                        "{\"source\": \"10.0.0.0/8\", \"target\": " + target + "}",
                        201),
                new Call(
                        "PUT",
                        api + "proxies/{name}/routes/{source}/targets",
                        api + "proxies/web/routes/10.0.0.0%2F8/targets",
                        target,
                        200),
                new Call(
                        "DELETE",
                        api + "proxies/{name}/routes/{source}",
                        api + "proxies/web/routes/10.0.0.0%2F8",
                        "",
                        200),
                new Call("GET", api + "proxies/{name}/sni-routes", api + "proxies/web/sni-routes", "", 200),
                new Call(
                        "POST",
                        api + "proxies/{name}/sni-routes",
                        api + "proxies/web/sni-routes",
                        "{\"sni-hostname\": \"a.example\", \"target\": " + target + "}",
                        201),
                new Call(
                        "GET",
                        api + "proxies/{name}/sni-routes/{hostname}",
                        api + "proxies/web/sni-routes/a.example",
                        "",
                        200),
                new Call(
                        "PUT",
                        api + "proxies/{name}/sni-routes/{hostname}",
                        api + "proxies/web/sni-routes/a.example",
                        "{\"sni-hostname\": \"a.example\", \"target\": " + target + "}",
                        200),
                new Call(
                        "PUT",
                        api + "proxies/{name}/sni-routes/{hostname}/targets",
                        api + "proxies/web/sni-routes/a.example/targets",
                        target,
                        200),
                new Call(
                        "DELETE",
                        api + "proxies/{name}/sni-routes/{hostname}",
                        api + "proxies/web/sni-routes/a.example",
                        "",
                        200));
    }

    @Test
    void every_route_is_documented_and_its_response_matches_the_schema() {
        Set<String> untestedRoutes = new HashSet<>(documentedRoutes());
        fixture.flows.add(3);
        fixture.failures.add(Failure.REFUSED, 40_000, Instant.now());
        fixture.addSniRoute();
        fixture.cluster.join();
        for (Call call : CALLS) {
            assertThat(untestedRoutes.remove(call.method() + " " + call.template()))
                    .as(call.toString())
                    .isTrue();
            Optional<String> body = Optional.of(call.body()).filter(text -> !text.isEmpty());
            HttpResponse<String> response = fixture.send(call.method(), call.path(), body);
            assertThat(response.statusCode()).as(call + response.body()).isEqualTo(call.status());
            JsonNode operation = contract.operation(call.method(), call.template());
            body.ifPresent(json ->
                    contract.assertMatchesSchema(Contract.requestSchema(operation), parse(json), call.toString()));
            contract.assertMatchesSchema(
                    contract.responseSchema(operation, response.statusCode()),
                    AdminFixture.json(response),
                    call.toString());
        }
        assertThat(untestedRoutes).containsExactly("GET /api/v1/events"); // EventsTest covers this endless stream
    }

    @Test
    void the_openapi_document_lists_exactly_the_routes_that_the_server_implements() {
        List<String> implemented = fixture.routeTable().routes().stream()
                .map(route -> route.method() + " " + route.path())
                .toList();
        assertThat(documentedRoutes()).containsExactlyInAnyOrderElementsOf(implemented);
    }

    @Test
    void no_http_route_is_shadowed_by_an_earlier_route_that_matches_the_same_path() {
        RouteTable table = fixture.routeTable();
        for (Route route : table.routes()) {
            assertThat(table.find(route.method().name(), route.path())).containsSame(route);
        }
    }

    @Test
    void the_manual_lists_exactly_the_paths_of_the_api() throws IOException {
        String page = Files.readString(Path.of("docs/admin-api.md"));
        String table =
                page.substring(page.indexOf("\n| path, after `/api/v1` |"), page.indexOf("\n`GET /health` answers"));
        List<String> documented = new ArrayList<>();
        for (String row : table.strip().lines().skip(2).toList()) {
            // The manual abbreviates paths: after "/a/b", it writes "…/c" for "/a/c".
            Pattern.compile("`(?:…)?(/[^`]*)`")
                    .matcher(row.split("\\|")[1])
                    .results()
                    .forEach(path -> documented.add(
                            path.group().contains("…")
                                    ? documented.getLast().replaceFirst("/[^/]*$", path.group(1))
                                    : path.group(1)));
        }
        assertThat(fixture.routeTable().routes().stream()
                        .map(Route::path)
                        .filter(path -> path.startsWith(Route.API))
                        .map(path -> "/" + path.substring(Route.API.length()))
                        .distinct())
                .containsExactlyInAnyOrderElementsOf(documented);
    }

    @Test
    void error_responses_match_the_error_schema() {
        JsonNode schema = contract.responseSchema(contract.operation("GET", "/api/v1/status"), 404);
        for (String path : List.of("/api/v1/none", "/api/v1/proxies/none")) {
            contract.assertMatchesSchema(schema, AdminFixture.json(fixture.get(path)), path);
        }
        contract.assertMatchesSchema(schema, AdminFixture.json(fixture.post("/api/v1/proxies", "{}")), "{}");
    }

    @Test
    void the_openapi_document_passes_lint_rules() {
        assertThat(document.path("openapi").asText()).isEqualTo("3.1.0");
        Set<String> operationIds = new HashSet<>();
        document.path("paths")
                .properties()
                .forEach(path -> path.getValue().properties().forEach(method -> {
                    JsonNode operation = method.getValue();
                    String name = method.getKey() + " " + path.getKey();
                    assertThat(operationIds.add(operation.path("operationId").asText()))
                            .as(name)
                            .isTrue();
                    assertThat(operation.path("summary").asText())
                            .as(name)
                            .isNotBlank()
                            .doesNotEndWith(".");
                    assertThat(operation.path("tags")).as(name).hasSize(1);
                    assertThat(operation.path("responses").has("default"))
                            .as(name)
                            .isTrue();
                    List<String> pathParameters = Stream.of(path.getKey().split("/"))
                            .filter(segment -> segment.startsWith("{"))
                            .map(segment -> segment.substring(1, segment.length() - 1))
                            .toList();
                    assertThat(operation.path("parameters"))
                            .filteredOn(
                                    parameter -> parameter.path("in").asText().equals("path"))
                            .as(name)
                            .extracting(parameter -> parameter.path("name").asText())
                            .containsExactlyElementsOf(pathParameters);
                }));
        document.findValuesAsText("$ref")
                .forEach(reference -> assertThat(
                                document.at(reference.substring(1)).isMissingNode())
                        .as(reference)
                        .isFalse());
    }

    static Stream<Path> examples() throws IOException {
        return Files.list(Path.of("cluster-config"))
                .filter(file -> file.toString().endsWith(".edn"));
    }

    @ParameterizedTest
    @MethodSource("examples")
    void the_example_configurations_match_the_configuration_schema(Path file) {
        JsonNode json = ApiJson.node(HiddenSecrets.hide(io.weir.config.ConfigFile.load(file)));
        ObjectNode schema = MAPPER.createObjectNode().put("$ref", "#/components/schemas/Configuration");
        contract.assertMatchesSchema(schema, json, file.toString());
    }

    private Set<String> documentedRoutes() {
        Set<String> routes = new HashSet<>();
        document.path("paths")
                .properties()
                .forEach(path -> path.getValue()
                        .fieldNames()
                        .forEachRemaining(method -> routes.add(method.toUpperCase(Locale.ROOT) + " " + path.getKey())));
        return routes;
    }

    private static JsonNode parse(String json) {
        try {
            return MAPPER.readTree(json);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
