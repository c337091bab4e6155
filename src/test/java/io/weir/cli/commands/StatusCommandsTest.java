package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.weir.cli.CliJson;
import io.weir.cli.ExitCode;
import io.weir.cli.render.Table;
import io.weir.engine.DataplaneException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.stats.DataPathCounts.Failures;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.Failure;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests the status, ready and top commands. */
class StatusCommandsTest extends NodeCommandFixture {

    @Test
    void status_shows_sni_routes_and_tls_hello_outcomes() throws IOException {
        fixture.addSniRoute();

        assertThat(run("status")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .containsPattern("web, server name api.example.com\n.*\n  10.0.0.9:443 ")
                .containsPattern("PROXY +SNI RESULT .*\nweb +routed +41\nweb +unknown_name +2\n\n");
        assertThat(runJson("status", "--json").at("/hellos/0/connections").asLong())
                .isEqualTo(41);
    }

    @Test
    void status_shows_and_explains_the_effective_weight_of_each_target() {
        setUpCounters();
        fixture.operations.health().force("web", FIRST_TARGET, false);
        fixture.operations.circuits().open(Optional.of("web"), Endpoint.parse("10.0.0.3:8080"));

        assertThat(run("status")).isEqualTo(ExitCode.DONE);

        assertThat(out.toString().lines())
                .contains(
                        "web",
                        "  TARGET         WEIGHT  EFFECTIVE  ACTIVE  HEALTH       REASON",
                        "  10.0.0.1:8080      70          0      12  forced down  administratively down",
                        "  10.0.0.2:8080      30        100      12  unknown      took over from disabled",
                        "                                                         targets",
                        "web, clients from 192.168.0.0/16",
                        "OTHER PACKETS  VERDICT  PACKETS",
                        "no_target      dropped        7");
        assertThat(out.toString())
                .containsPattern("\\Aweir 1\\.2\\.3 at \\Q" + fixture.admin.url()
                        + "\\E, up \\d+ s\nthe configuration is applied\n"
                        + "warning: the firewall drops something: accept it\n\nweb\n")
                .doesNotContain("INTERFACE")
                .containsPattern("10.0.0.3:8080 +web +open +\\d+ s +opened by the operator")
                .containsPattern("VRRP INSTANCE +ROLE +SINCE\nclients +master ");
        assertThat(out.toString().lines()).allMatch(line -> line.length() <= Table.WIDTH);
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void status_says_that_failures_are_counted_since_the_last_reboot_or_detach() {
        int proxy = fixture.operations.status().proxies().getFirst().number();
        fixture.counts.failures.add(new Failures(new Place(proxy, 0), Failure.DENIED, 4));

        assertThat(run("status")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines())
                .containsSequence(
                        "",
                        "PROXY  TARGET  REASON  FAILED CONNECTIONS",
                        "web    -       denied                   4",
                        "these are totals since the last reboot or 'weir detach'");
    }

    @Test
    void the_status_command_also_works_with_an_older_node_that_has_no_pools_endpoint() throws IOException {
        fixture.addSniRoute();
        setUpCounters();
        ProxyStatus web = fixture.operations.status().proxies().getFirst();
        fixture.connectionLimits.put(web.targets().getLast().index(), 20);
        fixture.counts.failures.add(new Failures(new Place(web.number(), 0), Failure.DENIED, 4));
        fixture.operations.health().force("web", FIRST_TARGET, false);
        fixture.operations.circuits().open(Optional.of("web"), Endpoint.parse("10.0.0.3:8080"));
        String expected = statusWithoutTimes();
        HttpServer olderNode = HttpServer.create(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", this::respondAsOlderNode);
        olderNode.start();
        try {
            services.environment.put(
                    "WEIR_URL", "http://127.0.0.1:" + olderNode.getAddress().getPort());

            assertThat(statusWithoutTimes())
                    .isEqualTo(expected)
                    .contains("0 of 20", "forced down", "server name", "FAILED CONNECTIONS", "CIRCUIT BREAKER");
        } finally {
            olderNode.stop(0);
        }
    }

    @Test
    void status_fails_if_the_pools_endpoint_returns_503() throws IOException {
        HttpServer failingNode = HttpServer.create(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", this::respondAsOlderNode);
        failingNode.createContext("/api/v1/pools", exchange -> {
            exchange.sendResponseHeaders(503, 0);
            try (OutputStream body = exchange.getResponseBody()) {
                body.write("{\"error\":\"no memory\",\"code\":\"unavailable\"}".getBytes(StandardCharsets.UTF_8));
            }
        });
        failingNode.start();
        try {
            services.environment.put(
                    "WEIR_URL", "http://127.0.0.1:" + failingNode.getAddress().getPort());

            assertThat(run("status")).isEqualTo(ExitCode.FAILED);
            assertThat(err.toString()).contains("no memory");
        } finally {
            failingNode.stop(0);
        }
    }

    private void respondAsOlderNode(HttpExchange exchange) throws IOException {
        HttpResponse<String> response =
                fixture.get(exchange.getRequestURI().getPath().replace("/pools", "/unknown"));
        exchange.sendResponseHeaders(response.statusCode(), 0);
        try (OutputStream body = exchange.getResponseBody()) {
            body.write(response.body().getBytes(StandardCharsets.UTF_8));
        }
    }

    private String statusWithoutTimes() {
        assertThat(run("status")).as(err.toString()).isEqualTo(ExitCode.DONE);
        return out.toString().replaceFirst(".*\n", "").replaceAll("\\d+ s +", "");
    }

    @Test
    void verbose_status_lists_the_interfaces() {
        assertThat(run("status", "-v")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).contains("\nINTERFACE  ATTACHED  REASON\neth0       native    the driver has it\n");
    }

    @Test
    void the_status_command_uses_the_same_json_field_names_as_the_admin_api() throws IOException {
        setUpCounters();
        JsonNode status = runJson("status", "--json");

        assertThat(status.path("source").asText()).isEqualTo("node");
        assertThat(status.path("node").path("synchronised").asBoolean()).isTrue();
        assertThat(status.path("interfaces").get(0).path("mode").asText()).isEqualTo("native");
        assertThat(status.path("verdicts").get(0).path("reason").asText()).isEqualTo("no_target");
        JsonNode target = status.path("targets").get(0);
        assertThat(target.path("proxy-name").asText()).isEqualTo("web");
        assertThat(target.path("target-id").asText()).isEqualTo("10.0.0.1:8080");
        assertThat(target.path("reason").asText()).isEqualTo("as configured");
        assertThat(target.path("opened").asInt()).isEqualTo(40);
        assertThat(target.path("volume").path("bytes-to-target").asInt()).isEqualTo(100_000);
    }

    @Test
    void the_ready_command_reports_readiness_in_its_exit_code() throws IOException {
        assertThat(run("ready")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("ready\n");

        fixture.dataplane.failsWrite = _ -> true;
        assertThatThrownBy(() -> fixture.operations.enableStatistics(true)).isInstanceOf(DataplaneException.class);

        assertThat(run("ready")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).startsWith("not ready: the configuration is not fully applied yet");
        assertThat(run("ready", "--json")).isEqualTo(ExitCode.FAILED);
        assertThat(out.toString()).contains("\"ready\" : false", "\"why\" : \"the configuration");
    }

    @Test
    void the_top_command_prints_no_escape_sequences_if_there_is_no_terminal() throws IOException {
        setUpCounters();
        assertThat(run("top", "-n", "2", "--interval", "0.1")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .startsWith("weir at " + fixture.admin.url()
                        + ", by new\n0 new/s, 36 active, 0 B/s to targets, 0 B/s from them\n\n")
                .doesNotContain("\u001b");
        assertThat(out.toString().lines())
                .filteredOn(line -> line.startsWith("PROXY  TARGET"))
                .hasSize(2);
        assertThat(run("top", "--json", "--interval", "0.1", "--sort", "target"))
                .isEqualTo(ExitCode.DONE);
        JsonNode frame = CliJson.read(out.toString().getBytes(StandardCharsets.UTF_8));
        assertThat(frame.path("targets").findValuesAsText("target-id"))
                .containsExactly("10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080");
        assertThat(frame.path("targets").get(0).path("active").asInt()).isEqualTo(12);
    }
}
