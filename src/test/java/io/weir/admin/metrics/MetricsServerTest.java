package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.api.Cluster;
import io.weir.engine.Snapshot;
import io.weir.lab.Await;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.stats.Latencies;
import io.weir.testing.FakeCounts;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class MetricsServerTest {

    private static final Snapshot SNAPSHOT =
            new Snapshots().proxy(1, "web", 1, Endpoint.of("10.0.0.1", 80)).build();

    private Supplier<Snapshot> snapshots = () -> SNAPSHOT;
    private final MetricsServer server = start(0, Duration.ofSeconds(60));
    private final HttpClient client = HttpClient.newHttpClient();

    private MetricsServer start(int port, Duration timeout) {
        Metrics metrics = new Metrics(
                () -> snapshots.get(),
                new FakeCounts(),
                new CheckLatencies(),
                new Latencies(),
                Cluster.NONE::status,
                new NodeMetrics("1", _ -> Optional.empty(), new ReloadCounts(0), Map::of, Map::of, List::of));
        return new MetricsServer(
                new ControlPlane.Metrics(true, IpAddress.parse("127.0.0.1"), port, "/metrics"), metrics, timeout);
    }

    @AfterEach
    void close() {
        client.close();
        server.close();
    }

    private HttpResponse<String> send(String method, String path, String... headers) throws Exception {
        return send(server, method, path, headers);
    }

    private HttpResponse<String> send(MetricsServer metricsServer, String method, String path, String... headers)
            throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create(metricsServer.url()).resolve(path))
                .method(method, BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        return client.send(request.build(), BodyHandlers.ofString());
    }

    @Test
    void get_returns_the_prometheus_text_format_by_default() throws Exception {
        HttpResponse<String> response = send("GET", "/metrics?name=x");
        assertThat(response.statusCode()).isEqualTo(200);
        assertThat(response.headers().firstValue("Content-Type")).contains("text/plain; version=0.0.4; charset=utf-8");
        assertThat(Exposition.parse(response.body()).value("lb_up")).isEqualTo(1);
        assertThat(response.headers().map()).doesNotContainKey("server");
    }

    @Test
    void the_openmetrics_format_is_returned_if_the_client_accepts_it() throws Exception {
        HttpResponse<String> response = send(
                "GET",
                "/metrics",
                "Accept",
                "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5,*/*;q=0.1");
        assertThat(response.headers().firstValue("Content-Type"))
                .contains("application/openmetrics-text; version=1.0.0; charset=utf-8");
        assertThat(response.body()).endsWith("# EOF\n");
    }

    @Test
    void head_returns_the_content_length_without_a_body() throws Exception {
        HttpResponse<String> response = send("HEAD", "/metrics");
        assertThat(response.statusCode()).isEqualTo(200);
        assertThat(response.headers().firstValue("Content-Length"))
                .contains(String.valueOf(send("GET", "/metrics").body().length()));
        assertThat(response.body()).isEmpty();
    }

    @Test
    void unsupported_http_methods_and_unknown_paths_are_refused() throws Exception {
        for (String method : List.of("POST", "PUT", "DELETE", "OPTIONS", "TRACE", "NONSENSE")) {
            HttpResponse<String> response = send(method, "/metrics");
            assertThat(response.statusCode()).as(method).isEqualTo(405);
            assertThat(response.headers().firstValue("Allow")).contains("GET, HEAD");
        }
        for (String path : List.of("/", "/metrics/", "/metricsx", "/metrics/..")) {
            assertThat(send("GET", path).statusCode()).as(path).isIn(400, 404);
        }
    }

    @Test
    void a_failure_to_read_the_metrics_returns_503_and_the_next_scrape_succeeds() throws Exception {
        snapshots = () -> {
            throw new IllegalStateException("the maps are gone");
        };
        assertThat(send("GET", "/metrics").statusCode()).isEqualTo(503);
        assertThat(send("GET", "/metrics").body()).isEqualTo("the maps are gone\n");
        snapshots = () -> SNAPSHOT;
        assertThat(send("GET", "/metrics").statusCode()).isEqualTo(200);
    }

    /** The test opens more connections than the server allows, and never completes their requests. */
    @Test
    void unfinished_requests_time_out_and_do_not_block_other_clients() throws Exception {
        List<Socket> stalledSockets = new ArrayList<>();
        try (MetricsServer shortTimeoutServer = start(0, Duration.ofSeconds(1))) {
            URI url = URI.create(shortTimeoutServer.url());
            for (int i = 0; i < 80; i++) {
                Socket socket = new Socket(url.getHost(), url.getPort());
                stalledSockets.add(socket);
                socket.getOutputStream().write("GET /metrics HTTP/1.1\r\nX: ".getBytes(StandardCharsets.US_ASCII));
            }
            for (Socket socket : stalledSockets) {
                socket.setSoTimeout(60_000);
                assertThat(isClosedByServer(socket)).isTrue();
            }
            // On a busy machine a response can take longer than this server's timeout, so retry.
            Await.until("a scrape succeeds", () -> scrapeSucceeds(shortTimeoutServer));
        } finally {
            for (Socket socket : stalledSockets) {
                socket.close();
            }
        }
    }

    private boolean scrapeSucceeds(MetricsServer metricsServer) {
        try {
            return send(metricsServer, "GET", "/metrics").statusCode() == 200;
        } catch (IOException e) {
            return false;
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    private static boolean isClosedByServer(Socket socket) {
        try {
            byte[] response = socket.getInputStream().readAllBytes();
            return response.length == 0 || new String(response, StandardCharsets.US_ASCII).startsWith("HTTP/1.1 4");
        } catch (IOException e) {
            return !(e instanceof java.net.SocketTimeoutException);
        }
    }

    @Test
    void a_port_in_use_is_reported_with_advice() {
        int port = URI.create(server.url()).getPort();
        assertThatThrownBy(() -> start(port, Duration.ofSeconds(60)))
                .isInstanceOf(IllegalStateException.class)
                .hasMessage("the metrics server cannot listen on 127.0.0.1:" + port
                        + ": Address already in use; set another :port or :bind under :metrics");
    }
}
