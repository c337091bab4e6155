package io.weir.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the client against a server that answers slowly, in part, or not at all. */
class NodeClientTest {

    private static final String ROWS = "\"connections\":[" + "{},".repeat(1000) + "{}]";

    private final List<String> requests = new CopyOnWriteArrayList<>();
    private HttpServer server;

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private NodeClient clientWithServer(HttpHandler handler) throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", exchange -> {
            requests.add(exchange.getRequestMethod() + " " + exchange.getRequestURI());
            exchange.getRequestBody().readAllBytes();
            handler.handle(exchange);
            exchange.close();
        });
        server.setExecutor(Thread.ofPlatform().daemon()::start);
        server.start();
        FakeCommandServices services = new FakeCommandServices();
        services.environment.put(
                "WEIR_URL", "http://127.0.0.1:" + server.getAddress().getPort());
        return new NodeClient(NodeAddress.of(new NodeOptions(), services, _ -> {}));
    }

    private static void send(HttpExchange exchange, String text) throws IOException {
        exchange.getResponseBody().write(text.getBytes(StandardCharsets.UTF_8));
        exchange.getResponseBody().flush();
    }

    @Test
    void the_paging_cursor_can_be_read_before_the_whole_response_has_arrived() throws IOException {
        CompletableFuture<Void> cursorRead = new CompletableFuture<Void>().orTimeout(30, TimeUnit.SECONDS);
        NodeClient.Pending page = clientWithServer(exchange -> {
                    exchange.sendResponseHeaders(200, 0);
                    send(exchange, "{\"next\":\"there\"," + ROWS);
                    cursorRead.join();
                    send(exchange, "}");
                })
                .getAsync("connections");

        assertThat(page.peek("next")).contains("there");
        assertThat(cursorRead.complete(null)).isTrue();
        assertThat(page.await().json().path("connections")).hasSize(1001);
    }

    @Test
    void the_paging_cursor_is_found_even_if_it_is_the_last_field_of_a_response() throws IOException {
        NodeClient client = clientWithServer(exchange -> {
            exchange.sendResponseHeaders(200, 0);
            send(exchange, "{" + ROWS + ",\"next\":\"there\"}");
        });

        assertThat(client.getAsync("connections").peek("next")).contains("there");
    }

    @Test
    void a_post_that_gets_no_answer_is_not_sent_again() throws IOException {
        NodeClient client = clientWithServer(_ -> {});

        assertThatThrownBy(() -> client.post("drains", Map.of("target", "10.0.0.1:80")))
                .isInstanceOfSatisfying(CommandFailure.class, NodeClientTest::assertUnreachable);
        assertThat(requests).containsExactly("POST /api/v1/drains");
    }

    @Test
    void reading_a_field_from_a_truncated_response_fails() throws IOException {
        NodeClient client = clientWithServer(exchange -> {
            exchange.sendResponseHeaders(200, 100);
            send(exchange, "{}");
        });

        assertThatThrownBy(() -> client.getAsync("connections").peek("next"))
                .isInstanceOfSatisfying(CommandFailure.class, NodeClientTest::assertUnreachable);
    }

    @Test
    void redirects_are_not_followed_because_they_could_leak_the_api_key() throws IOException {
        NodeClient client = clientWithServer(exchange -> {
            exchange.getResponseHeaders().add("Location", "/elsewhere");
            exchange.sendResponseHeaders(302, -1);
        });

        assertThatThrownBy(() -> client.get("status")).hasMessageContaining("is not a Weir node (HTTP 302");
        assertThat(requests).containsExactly("GET /api/v1/status");
    }

    @Test
    void an_empty_json_response_does_not_count_as_ready() throws IOException {
        NodeClient client = clientWithServer(exchange -> {
            exchange.sendResponseHeaders(200, 0);
            send(exchange, "{}");
        });

        assertThatThrownBy(client::ready)
                .hasMessageContaining("is not a Weir node (its response does not report readiness)");
    }

    @Test
    void a_409_response_for_a_full_table_is_an_error() throws IOException {
        // The client may ignore a 409 that means "the change was already made". This 409 means "the table is full", so
        // the client must report it.
        NodeClient client = clientWithServer(exchange -> {
            exchange.sendResponseHeaders(409, 0);
            send(exchange, "{\"code\": \"no-room\", \"error\": \"the table is full\"}");
        });

        assertThatThrownBy(() -> client.send("POST", "drains", Map.of()).jsonUnless("not-now"))
                .hasMessage("the table is full");
    }

    private static void assertUnreachable(CommandFailure failure) {
        assertThat(failure.exitCode()).isEqualTo(ExitCode.UNREACHABLE);
    }

    @Test
    void every_kind_of_request_gives_up_on_a_frozen_node() throws IOException {
        CompletableFuture<Void> serverResumed = new CompletableFuture<Void>().orTimeout(30, TimeUnit.SECONDS);
        NodeClient client = new NodeClient(
                clientWithServer(_ -> serverResumed.join()).address(),
                new FrozenNodeDetector(Duration.ofMillis(20), Duration.ofMillis(50)));

        assertThatThrownBy(() -> client.get("status"))
                .isInstanceOfSatisfying(CommandFailure.class, NodeClientTest::assertUnreachable)
                .hasMessageEndingWith("its process is stopped or hangs; see its log, or restart it");
        assertThatThrownBy(() -> client.getAsync("status").await().json()).hasMessageContaining("stopped or hangs");
        assertThatThrownBy(() -> client.stream("trace", _ -> true)).hasMessageContaining("stopped or hangs");
        assertThatThrownBy(() -> client.post("reload")).hasMessageContaining("may still take effect");
        assertThat(serverResumed.complete(null)).isTrue();
    }

    @Test
    void a_slow_request_is_not_aborted_while_the_node_answers_liveness_probes() throws IOException {
        CompletableFuture<Void> probesReceived = new CompletableFuture<Void>().orTimeout(30, TimeUnit.SECONDS);
        NodeAddress address = clientWithServer(exchange -> {
                    if (exchange.getRequestMethod().equals("POST")) {
                        probesReceived.join();
                    } else if (Collections.frequency(requests, "GET /health") == 3) {
                        probesReceived.complete(null);
                    }
                    exchange.sendResponseHeaders(200, 0);
                    send(exchange, "{\"success\": true}");
                })
                .address();
        NodeClient client =
                new NodeClient(address, new FrozenNodeDetector(Duration.ofMillis(20), Duration.ofSeconds(30)));

        assertThat(client.post("cluster/sync").path("success").asBoolean()).isTrue();
    }
}
