package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.LargeAdminFixture;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests how the admin API reports the counters of the data path. */
class CountsTest {

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    @Test
    void the_traffic_of_a_shared_target_is_reported_separately_per_proxy() {
        Snapshot snapshot = fixture.operations.status();
        int index = indexOf(snapshot, "10.0.0.2:8080");
        fixture.counts.put(index, 83, 5000); // the target's totals over all proxies
        fixture.counts.put(snapshot.proxies().getFirst().number(), index, 3, 200);
        fixture.counts.put(indexOf(snapshot, "10.0.0.1:8080"), 1, 10);
        fixture.counts.putConnections(snapshot.proxies().getFirst().number(), index, 7, 3);

        JsonNode traffic = AdminFixture.json(fixture.get("/api/v1/traffic"));

        JsonNode target = traffic.path("targets").get(1);
        assertThat(target.path("proxy-name").asText()).isEqualTo("web");
        assertThat(target.path("target-id").asText()).isEqualTo("10.0.0.2:8080");
        assertThat(target.path("opened").asLong()).isEqualTo(7);
        JsonNode volume = target.path("volume");
        assertThat(volume.path("active").asLong()).isEqualTo(3);
        assertThat(volume.path("open").asLong()).isEqualTo(3);
        assertThat(volume.path("packets-to-target").asLong()).isEqualTo(200);
        assertThat(volume.path("bytes-to-target").asLong()).isEqualTo(20_000);
        assertThat(volume.path("packets-to-client").asLong()).isEqualTo(100);
        assertThat(volume.path("bytes-to-client").asLong()).isEqualTo(10_000);
        assertThat(traffic.path("volume").path("active").asLong()).isEqualTo(84);
        assertThat(traffic.path("opened").asLong()).isEqualTo(7);
        assertThat(traffic.path("tables").path("flows").path("capacity").asLong())
                .isEqualTo(200);
        assertThat(traffic.path("events-lost").asLong()).isEqualTo(3);
    }

    @Test
    void the_status_omits_packet_counters_that_are_zero() {
        JsonNode verdicts = AdminFixture.json(fixture.get("/api/v1/status")).path("verdicts");

        assertThat(verdicts).hasSize(1);
        assertThat(verdicts.get(0).path("verdict").asText()).isEqualTo("dropped");
        assertThat(verdicts.get(0).path("reason").asText()).isEqualTo("no_target");
        assertThat(verdicts.get(0).path("packets").asLong()).isEqualTo(7);
    }

    @Test
    void large_responses_are_gzipped_if_the_client_accepts_gzip() throws IOException {
        try (LargeAdminFixture largeFixture = new LargeAdminFixture()) {
            byte[] uncompressed = fetch(largeFixture, "/api/v1/health", "identity");
            byte[] compressed = fetch(largeFixture, "/api/v1/health", "br, gzip;q=0.5");
            assertThat(compressed.length).isLessThan(uncompressed.length / 5);
            try (GZIPInputStream in = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
                assertThat(Pattern.compile("\"target-id\"")
                                .matcher(utf8(in.readAllBytes()))
                                .results())
                        .hasSize(LargeAdminFixture.PROXIES * LargeAdminFixture.TARGETS_PER_PROXY);
            }
            assertThat(utf8(fetch(largeFixture, "/api/v1/health", "gzip;q=0"))).startsWith("[{");
            assertThat(utf8(fetch(largeFixture, "/api/v1/access", "gzip"))).startsWith("{");
        }
    }

    private static String utf8(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }

    private static byte[] fetch(LargeAdminFixture largeFixture, String path, String encoding) throws IOException {
        URLConnection connection =
                URI.create(largeFixture.fixture.admin.url() + path).toURL().openConnection();
        connection.setRequestProperty("Accept-Encoding", encoding);
        try (InputStream in = connection.getInputStream()) {
            return in.readAllBytes();
        }
    }

    private static int indexOf(Snapshot snapshot, String target) {
        return snapshot.targets().entrySet().stream()
                .filter(entry -> entry.getValue().equals(Endpoint.parse(target)))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElseThrow();
    }
}
