package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.api.Cluster;
import io.weir.engine.Snapshot;
import io.weir.model.ControlPlane;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.stats.Latencies;
import io.weir.testing.FakeCounts;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LargeScrapeTest {

    @Test
    void concurrent_scrapes_each_get_all_metrics_in_a_chunked_response() {
        Endpoint[] targets = IntStream.rangeClosed(1, 1000)
                .mapToObj(port -> Endpoint.of("10.0.0.1", port))
                .toArray(Endpoint[]::new);
        Snapshot snapshot = new Snapshots().proxy(1, "web", 1, targets).build();
        Metrics metrics = new Metrics(
                () -> snapshot,
                new FakeCounts(),
                new CheckLatencies(),
                new Latencies(),
                Cluster.NONE::status,
                new NodeMetrics("1", _ -> Optional.empty(), new ReloadCounts(0), Map::of, Map::of, List::of));
        ControlPlane.Metrics settings = new ControlPlane.Metrics(true, IpAddress.parse("127.0.0.1"), 0, "/metrics");
        try (MetricsServer server = MetricsServer.start(settings, metrics);
                HttpClient client = HttpClient.newHttpClient()) {
            HttpRequest scrape = HttpRequest.newBuilder(URI.create(server.url()))
                    .header("Accept", "application/openmetrics-text")
                    .build();
            List<CompletableFuture<HttpResponse<String>>> responses = Stream.generate(
                            () -> client.sendAsync(scrape, BodyHandlers.ofString()))
                    .limit(8)
                    .toList();
            for (CompletableFuture<HttpResponse<String>> future : responses) {
                HttpResponse<String> response = future.join();
                assertThat(response.headers().firstValue("Transfer-Encoding")).contains("chunked");
                assertThat(response.headers().firstValue("Content-Type"))
                        .contains(Metrics.Format.OPEN_METRICS.contentType);
                assertThat(response.body()
                                .lines()
                                .filter(line -> line.startsWith("lb_backend_health{"))
                                .distinct())
                        .hasSize(1000);
                assertThat(response.body())
                        .contains(
                                "\nlb_heap_limit_bytes " + Runtime.getRuntime().maxMemory() + "\n")
                        .endsWith("# EOF\n");
            }
        }
    }
}
