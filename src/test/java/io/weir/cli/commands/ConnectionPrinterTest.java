package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpServer;
import io.weir.admin.AdminFixture;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.cli.CliJson;
import io.weir.cli.ConnectionParser;
import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.cli.render.ConnectionPrinter;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import io.weir.stats.Events;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConnectionPrinterTest {

    private final StringWriter output = new StringWriter();
    private final PrintWriter out = new PrintWriter(output);
    private int visitedFlows;

    private static List<ConnectionView> page(List<JsonNode> rows) throws IOException {
        return ConnectionParser.page(CliJson.write(Map.of("connections", rows)).getBytes(StandardCharsets.UTF_8));
    }

    private static ObjectNode row(String client) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("protocol", "tcp")
                .put("client", client)
                .put("proxy", "web")
                .put("target", "10.0.0.1:80")
                .put("state", "closing")
                .put("age-sec", 12)
                .put("idle-sec", 3);
    }

    /**
     * Page 2 fits into the columns of page 1, so the heading is not repeated. Page 3 adds the column SNI ROUTE, so it
     * gets a new heading.
     */
    @Test
    void the_heading_is_printed_again_if_a_later_page_adds_a_column() throws IOException {
        ConnectionPrinter printer = new ConnectionPrinter(out, false);
        printer.print(page(List.of(row("192.0.2.9:40000"))));
        printer.print(page(List.of(row("192.0.2.10:1"))));
        printer.print(page(List.of(row("192.0.2.11:1").put("hello-read", true).put("sni-route", "a\033b"))));
        printer.finish();

        assertThat(output).hasToString("""
                PROTO  CLIENT           PROXY  TARGET       STATE    AGE s  IDLE s
                tcp    192.0.2.9:40000  web    10.0.0.1:80  closing     12       3
                tcp    192.0.2.10:1     web    10.0.0.1:80  closing     12       3
                PROTO  CLIENT           PROXY  TARGET       STATE    AGE s  IDLE s  SNI ROUTE
                tcp    192.0.2.11:1     web    10.0.0.1:80  closing     12       3  a\ufffdb
                """);
    }

    @Test
    void several_pages_of_connections_are_printed_as_one_json_array() {
        List<JsonNode> rows = List.of(row("a"), row("b"), row("c"));
        for (int count = 0; count <= rows.size(); count++) {
            output.getBuffer().setLength(0);
            ConnectionPrinter printer = new ConnectionPrinter(out, true);
            printer.printJson(rows.subList(0, count / 2));
            printer.printJson(rows.subList(count / 2, count));
            printer.finish();

            assertThat(output).hasToString(CliJson.write(rows.subList(0, count)) + "\n");
        }
    }

    @Test
    void the_connections_command_fails_if_the_node_dies_between_two_pages() throws IOException {
        // The CLI fetches pages so quickly that the test cannot stop a real node between two pages. So use a fake node
        // that serves only the first page.
        HttpServer firstPageOnly = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.flows.add(1_200);
            byte[] page = fixture.get("/api/v1/connections?limit=1000").body().getBytes(StandardCharsets.UTF_8);
            firstPageOnly.createContext("/api/v1/connections", exchange -> {
                try (exchange) {
                    if (!exchange.getRequestURI().getQuery().contains("after=")) {
                        exchange.sendResponseHeaders(200, page.length);
                        exchange.getResponseBody().write(page);
                    }
                }
            });
            String notFoundBody = fixture.get("/api/v1/connections/newer").body();
            // The 404 makes the CLI fall back to the plain connection list.
            stubResponse(firstPageOnly, "connections/compact", 404, notFoundBody);
            stubResponse(
                    firstPageOnly, "status", 200, fixture.get("/api/v1/status").body());
            firstPageOnly.start();
            String url = "http://127.0.0.1:" + firstPageOnly.getAddress().getPort();
            StringWriter err = new StringWriter();

            int exitCode = new Cli(new FakeCommandServices(), out, new PrintWriter(err, true))
                    .run("connections", "--limit", "2000", "--url", url);

            assertThat(exitCode).as(err.toString()).isEqualTo(ExitCode.FAILED);
            assertThat(output.toString().lines()).hasSize(1 + 1_000);
            assertThat(err.toString())
                    .startsWith("weir: the list was interrupted after 1000 connections: cannot reach");
        } finally {
            firstPageOnly.stop(0);
        }
    }

    @ParameterizedTest
    @CsvSource({"404, true", "429, false", "500, false", "503, false"})
    void listing_connections_falls_back_to_the_older_api_on_404(int status, boolean fallsBack) throws IOException {
        HttpServer node = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.flows.add(3);
            stubResponse(node, "status", 200, fixture.get("/api/v1/status").body());
            stubResponse(
                    node, "connections", 200, fixture.get("/api/v1/connections").body());
            stubResponse(node, "connections/compact", status, "{\"code\":\"refused\",\"error\":\"refused\"}");
            node.start();
            String url = "http://127.0.0.1:" + node.getAddress().getPort();

            int exitCode = new Cli(new FakeCommandServices(), out, new PrintWriter(new StringWriter()))
                    .run("connections", "--limit", "2000", "--url", url);

            assertThat(exitCode).isEqualTo(fallsBack ? ExitCode.DONE : ExitCode.FAILED);
            assertThat(output.toString().lines()).hasSize(fallsBack ? 1 + 3 : 0);
        } finally {
            node.stop(0);
        }
    }

    private static void stubResponse(HttpServer server, String path, int status, String body) {
        byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
        server.createContext("/api/v1/" + path, exchange -> {
            try (exchange) {
                exchange.sendResponseHeaders(status, bytes.length);
                exchange.getResponseBody().write(bytes);
            }
        });
    }

    /** Simulates a scan of a table with a million flows, and counts how many flows the visitor reads. */
    private void scanFlowTable(BiPredicate<Flow, Optional<TranslatedSource>> visitor) {
        Flow.Peer peer = Events.peer("192.0.2.9", 1);
        Flow flow = new Flow(
                peer, peer, peer, Protocol.TCP, Flow.State.CLOSING, Duration.ZERO, Duration.ZERO, Optional.empty());
        do {
            visitedFlows++;
        } while (visitor.test(flow, Optional.empty()) && visitedFlows < 1_000_000);
    }

    @Test
    void the_scan_of_the_flow_table_stops_when_the_row_limit_is_reached() {
        ConnectionRows.print(this::scanFlowTable, _ -> visitedFlows % 2 == 0, 2_500, new ConnectionPrinter(out, false));

        assertThat(output.toString().lines()).hasSize(1 + 2_500);
        assertThat(visitedFlows).isEqualTo(5_000);
    }

    @Test
    void listing_stops_after_one_page_if_the_output_is_closed() {
        out.close();
        ConnectionRows.print(this::scanFlowTable, _ -> true, Integer.MAX_VALUE, new ConnectionPrinter(out, false));

        assertThat(visitedFlows).isEqualTo(1_000);
    }
}
