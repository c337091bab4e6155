package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.Rig;
import io.weir.engine.Notice;
import io.weir.engine.Notice.MemberChange;
import io.weir.engine.facts.Event;
import io.weir.lab.Await;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import io.weir.policy.VipRole;
import io.weir.probe.NameStatus;
import io.weir.stats.FlowEvent;
import io.weir.stats.Sourced;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the admin API's stream of server-sent events. The tests read the stream over a raw socket. */
@Timeout(180) // generous, because it only has to catch a hung test
class EventsTest {

    private final Rig rig = new Rig();

    @AfterEach
    void stop() {
        rig.close();
    }

    private final class Reader implements AutoCloseable {
        final Socket socket;
        final BufferedReader lines;

        Reader(String query) throws IOException {
            this(query, "HTTP/1.1");
        }

        /** @param version the HTTP version; HTTP/1.0 avoids chunk boundaries in the middle of an event */
        Reader(String query, String version) throws IOException {
            URI url = URI.create(rig.admin.url());
            socket = new Socket();
            socket.setReceiveBufferSize(4096);
            socket.connect(new java.net.InetSocketAddress(url.getHost(), url.getPort()));
            socket.getOutputStream()
                    .write(("GET /api/v1/events" + query + " " + version + "\r\nHost: localhost\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            until(": weir"); // the server sends this SSE comment once the subscription is active
        }

        String until(String start) throws IOException {
            String line = lines.readLine();
            while (line != null && !line.startsWith(start)) {
                line = lines.readLine();
            }
            if (line == null) {
                throw new AssertionError("the stream ended before '" + start + "'");
            }
            return line;
        }

        JsonNode event() throws IOException {
            return new ObjectMapper().readTree(until("data: ").substring(6));
        }

        String route() throws IOException {
            until("event: routes");
            JsonNode event = event();
            return String.join(
                    " ",
                    event.path("proxy").asText(),
                    event.path("type").asText(),
                    event.path("detail").asText());
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    private void force(boolean healthy) {
        rig.engine
                .submit(new Event.ForceHealth("web", Endpoint.parse("10.0.0.1:8080"), Optional.of(healthy)))
                .join();
    }

    @Test
    void an_event_stream_client_receives_health_and_weight_changes() throws IOException {
        try (Reader reader = new Reader("")) {
            force(false);

            JsonNode forced = reader.event();
            assertThat(forced.path("kind").asText()).isEqualTo("health");
            assertThat(forced.path("target-id").asText()).isEqualTo("10.0.0.1:8080");
            assertThat(forced.path("state").asText()).isEqualTo("unhealthy");
            assertThat(reader.event().path("type").asText()).isEqualTo("weights-updated");
            assertThat(Rig.json(rig.get("/api/v1/status")).at("/events/streams").asInt())
                    .isEqualTo(1);
        }
    }

    @Test
    void event_stream_clients_are_disconnected_when_the_api_keys_change() throws IOException {
        try (Reader reader = new Reader("")) {
            rig.admin.prepare(Rig.OPEN).run();
            force(false);
            reader.until("event: weights"); // the API keys are unchanged, so the stream continues
            rig.admin.prepare(Rig.settings(Optional.of("correct-horse"))).run();
            reader.until("0"); // a zero-length chunk ends the HTTP response
        }
        assertThat(rig.get("/api/v1/events").statusCode()).isEqualTo(401);
    }

    /**
     * Forces a target down and then up, and expects the two health events to be listed in reverse order. The stream of
     * weight events serves only to wait until both changes have been applied.
     */
    @Test
    void the_list_of_recent_events_starts_with_the_newest_event() throws IOException {
        try (Reader reader = new Reader("?kinds=weights")) {
            force(false);
            force(true);
            reader.event();
            reader.event();
        }
        assertThat(recentEvents(2)
                        .valueStream()
                        .map(event -> event.path("state").asText()))
                .containsExactly("healthy", "unhealthy");
    }

    /**
     * Waits until the list of recent events has at least this many entries. A separate thread fills the list, so an
     * event can reach a stream before it is listed.
     */
    private JsonNode recentEvents(int count) {
        Await.until(
                count + " events are recorded",
                () -> Rig.json(rig.get("/api/v1/events/recent")).size() >= count);
        return Rig.json(rig.get("/api/v1/events/recent"));
    }

    @Test
    void vip_and_cluster_events_appear_in_the_stream_and_in_the_recent_events() throws IOException {
        try (Reader reader = new Reader("?kinds=vip,cluster")) {
            rig.engine.announce(new Notice.VipNotice("clients", new VipRole.Master(0), "backup before"));
            rig.engine.announce(new Notice.MemberNotice(new NodeId("lb-2"), MemberChange.SUSPECT, ""));

            JsonNode moved = reader.event();
            assertThat(moved.path("type").asText()).isEqualTo("vip-master");
            assertThat(moved.path("detail").asText()).isEqualTo("VRRP instance clients, backup before");
            JsonNode suspected = reader.event();
            assertThat(suspected.path("type").asText()).isEqualTo("node-suspect");
            assertThat(suspected.path("detail").asText()).isEqualTo("lb-2");
            assertThat(suspected.path("node-detail").isNull()).isTrue();
        }
        assertThat(recentEvents(2).findValuesAsText("type")).containsExactly("node-suspect", "vip-master");
    }

    @Test
    void a_cluster_event_has_the_node_name_and_the_detail_in_separate_fields() throws IOException {
        try (Reader reader = new Reader("?kinds=cluster")) {
            rig.engine.announce(new Notice.MemberNotice(new NodeId("lb-2"), MemberChange.JOIN, "at 10.0.0.2:7946"));

            JsonNode joined = reader.event();
            assertThat(joined.path("detail").asText()).isEqualTo("lb-2, at 10.0.0.2:7946");
            assertThat(joined.path("node-name").asText()).isEqualTo("lb-2");
            assertThat(joined.path("node-detail").asText()).isEqualTo("at 10.0.0.2:7946");
        }
    }

    @Test
    void adding_replacing_or_removing_a_route_sends_an_event() throws IOException {
        String web = "/api/v1/proxies/web";
        String target = "{\"ip\": \"10.0.0.9\", \"port\": 443}";
        try (Reader reader = new Reader("")) {
            rig.post(web + "/sni-routes", "{\"sni-hostname\": \"A.example\", \"target\": " + target + "}");
            assertThat(reader.route()).isEqualTo("web sni-route-added a.example to 10.0.0.9:443");
            rig.put(web + "/sni-routes/a.example/targets", target.replace(".9", ".8"));
            assertThat(reader.route()).isEqualTo("web sni-route-replaced a.example to 10.0.0.8:443");
            rig.operations.sniRoutes("web").remove("a.example");
            assertThat(reader.route()).isEqualTo("web sni-route-removed a.example to 10.0.0.8:443");

            rig.post(web + "/routes", "{\"source\": \"172.20.0.0/16\", \"target\": " + target + "}");
            assertThat(reader.route()).isEqualTo("web source-route-added 172.20.0.0/16 to 10.0.0.9:443");
            rig.put(web + "/routes/172.20.0.0%2F16/targets", target.replace(".9", ".8"));
            assertThat(reader.route()).isEqualTo("web source-route-replaced 172.20.0.0/16 to 10.0.0.8:443");
            rig.delete(web + "/routes/172.20.0.0%2F16");
            assertThat(reader.route()).isEqualTo("web source-route-removed 172.20.0.0/16 to 10.0.0.8:443");
        }
        Await.until(
                "all route events are recorded",
                () -> Rig.json(rig.get("/api/v1/events/recent")).size() == 6);
        assertThat(Rig.json(rig.get("/api/v1/events/recent")).findValuesAsText("route"))
                .containsOnly("a.example", "172.20.0.0/16");
    }

    @Test
    void an_event_stream_client_can_filter_events_by_kind() throws IOException {
        try (Reader reader = new Reader("?kinds=weights")) {
            force(false);
            assertThat(reader.event().path("kind").asText()).isEqualTo("weights");
        }
        assertThat(rig.get("/api/v1/events?kinds=nothing").statusCode()).isEqualTo(422);
        assertThat(rig.get("/api/v1/events?kinds=,").statusCode()).isEqualTo(422);
    }

    @Test
    void connection_events_are_streamed_to_a_client_that_subscribes_to_them() throws IOException {
        try (Reader reader = new Reader("?kinds=connections")) {
            rig.sourced.tell(new Sourced<>(opened(), Optional.empty()));
            JsonNode event = reader.event();
            assertThat(event.path("type").asText()).isEqualTo("connection-opened");
            assertThat(event.path("detail").asText()).isEqualTo("tcp 198.51.100.1:4711 to 192.0.2.80:80");
        }
    }

    @Test
    void dns_events_are_streamed_to_a_client_that_subscribes_to_them() throws IOException {
        try (Reader reader = new Reader("?kinds=dns")) {
            List<IpAddress> addresses = List.of(IpAddress.parse("10.0.0.1"), IpAddress.parse("2001:db8::1"));
            rig.lookups.tell(new NameStatus("app.example", addresses, Optional.of(Instant.EPOCH), 0, Optional.empty()));
            JsonNode resolved = reader.event();
            assertThat(resolved.path("type").asText()).isEqualTo("dns-resolved");
            assertThat(resolved.path("detail").asText()).isEqualTo("app.example: 10.0.0.1, 2001:db8::1");

            rig.lookups.tell(
                    new NameStatus("app.example", addresses, Optional.of(Instant.EPOCH), 1, Optional.of("timeout")));
            JsonNode failed = reader.event();
            assertThat(failed.path("type").asText()).isEqualTo("dns-failed");
            assertThat(failed.path("detail").asText()).isEqualTo("app.example: timeout; still 10.0.0.1, 2001:db8::1");
        }
    }

    @Test
    void a_slow_event_stream_client_is_disconnected_and_counted() throws Exception {
        try (Reader reader = new Reader("?kinds=connections")) {
            long deadline = System.nanoTime() + Duration.ofSeconds(120).toNanos();
            while (dropped() == 0 && System.nanoTime() < deadline) {
                for (int i = 0; i < 20_000; i++) {
                    rig.sourced.tell(new Sourced<>(opened(), Optional.empty()));
                }
                // Read some data to unblock the server's write. Only then can the server notice that this client has
                // missed events.
                reader.socket.getInputStream().skip(1 << 16);
            }
            assertThat(dropped()).isEqualTo(1);
        }
    }

    private static FlowEvent.Opened opened() {
        return new FlowEvent.Opened(
                Instant.EPOCH,
                new FlowEvent.Connection(
                        Protocol.TCP,
                        new Flow.Peer(IpAddress.parse("198.51.100.1"), 4711),
                        new Flow.Peer(IpAddress.parse("192.0.2.80"), 80),
                        Optional.of("web"),
                        Optional.of(Endpoint.parse("10.0.0.1:8080"))),
                Optional.empty());
    }

    private long dropped() {
        return Rig.json(rig.get("/api/v1/status")).at("/events/dropped").asLong();
    }

    @Test
    void a_connected_event_stream_client_does_not_block_shutdown() throws IOException {
        try (Reader reader = new Reader("")) {
            rig.admin.close();
            assertThat(reader.lines.readLine()).isIn(null, "", "0");
        }
    }

    @Test
    void hundreds_of_route_events_do_not_evict_other_recent_events() throws IOException {
        force(false);
        Await.until(
                "the health event is recorded",
                () -> rig.get("/api/v1/events/recent").body().contains("target-forced"));
        try (Reader reader = new Reader("", "HTTP/1.0")) {
            rig.setSniRoutes(600);
            for (int i = 0; i < 600; i++) {
                assertThat(reader.event().path("route").asText()).isEqualTo("n" + i + ".example");
            }
            assertThat(reader.event().path("kind").asText()).isEqualTo("weights");
        }
        Await.until(
                "the last route event is recorded",
                () -> rig.get("/api/v1/events/recent").body().contains("n599.example"));
        assertThat(Rig.json(rig.get("/api/v1/events/recent")).findValuesAsText("kind"))
                .hasSize(21)
                .endsWith("routes", "health");
    }
}
