package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.AdminFixture;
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

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    private final class EventReader implements AutoCloseable {
        final Socket socket;
        final BufferedReader lines;

        EventReader(String query) throws IOException {
            this(query, "HTTP/1.1");
        }

        /** @param version the HTTP version; HTTP/1.0 avoids chunk boundaries in the middle of an event */
        EventReader(String query, String version) throws IOException {
            URI url = URI.create(fixture.admin.url());
            socket = new Socket();
            socket.setReceiveBufferSize(4096);
            socket.connect(new java.net.InetSocketAddress(url.getHost(), url.getPort()));
            socket.getOutputStream()
                    .write(("GET /api/v1/events" + query + " " + version + "\r\nHost: localhost\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            readUntil(": weir"); // the server sends this SSE comment once the subscription is active
        }

        String readUntil(String prefix) throws IOException {
            String line = lines.readLine();
            while (line != null && !line.startsWith(prefix)) {
                line = lines.readLine();
            }
            if (line == null) {
                throw new AssertionError("the stream ended before '" + prefix + "'");
            }
            return line;
        }

        JsonNode nextEvent() throws IOException {
            return new ObjectMapper().readTree(readUntil("data: ").substring(6));
        }

        String nextRouteEvent() throws IOException {
            readUntil("event: routes");
            JsonNode event = nextEvent();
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

    private void forceHealth(boolean healthy) {
        fixture.engine
                .submit(new Event.ForceHealth("web", Endpoint.parse("10.0.0.1:8080"), Optional.of(healthy)))
                .join();
    }

    @Test
    void an_event_stream_client_receives_health_and_weight_changes() throws IOException {
        try (EventReader reader = new EventReader("")) {
            forceHealth(false);

            JsonNode healthEvent = reader.nextEvent();
            assertThat(healthEvent.path("kind").asText()).isEqualTo("health");
            assertThat(healthEvent.path("target-id").asText()).isEqualTo("10.0.0.1:8080");
            assertThat(healthEvent.path("state").asText()).isEqualTo("unhealthy");
            assertThat(reader.nextEvent().path("type").asText()).isEqualTo("weights-updated");
            assertThat(AdminFixture.json(fixture.get("/api/v1/status"))
                            .at("/events/streams")
                            .asInt())
                    .isEqualTo(1);
        }
    }

    @Test
    void event_stream_clients_are_disconnected_when_the_api_keys_change() throws IOException {
        try (EventReader reader = new EventReader("")) {
            fixture.admin.prepareReload(AdminFixture.NO_AUTH).run();
            forceHealth(false);
            reader.readUntil("event: weights"); // the API keys are unchanged, so the stream continues
            fixture.admin
                    .prepareReload(AdminFixture.settings(Optional.of("correct-horse")))
                    .run();
            reader.readUntil("0"); // a zero-length chunk ends the HTTP response
        }
        assertThat(fixture.get("/api/v1/events").statusCode()).isEqualTo(401);
    }

    /** The test reads the event stream only to wait until both health changes have taken effect. */
    @Test
    void the_list_of_recent_events_starts_with_the_newest_event() throws IOException {
        try (EventReader reader = new EventReader("?kinds=weights")) {
            forceHealth(false);
            forceHealth(true);
            reader.nextEvent();
            reader.nextEvent();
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
                () -> AdminFixture.json(fixture.get("/api/v1/events/recent")).size() >= count);
        return AdminFixture.json(fixture.get("/api/v1/events/recent"));
    }

    @Test
    void vip_and_cluster_events_appear_in_the_stream_and_in_the_recent_events() throws IOException {
        try (EventReader reader = new EventReader("?kinds=vip,cluster")) {
            fixture.engine.publish(new Notice.VipNotice("clients", new VipRole.Master(0), "backup before"));
            fixture.engine.publish(new Notice.MemberNotice(new NodeId("lb-2"), MemberChange.SUSPECT, ""));

            JsonNode vipEvent = reader.nextEvent();
            assertThat(vipEvent.path("type").asText()).isEqualTo("vip-master");
            assertThat(vipEvent.path("detail").asText()).isEqualTo("VRRP instance clients, backup before");
            JsonNode suspectEvent = reader.nextEvent();
            assertThat(suspectEvent.path("type").asText()).isEqualTo("node-suspect");
            assertThat(suspectEvent.path("detail").asText()).isEqualTo("lb-2");
            assertThat(suspectEvent.path("node-detail").isNull()).isTrue();
        }
        assertThat(recentEvents(2).findValuesAsText("type")).containsExactly("node-suspect", "vip-master");
    }

    @Test
    void a_cluster_event_has_the_node_name_and_the_detail_in_separate_fields() throws IOException {
        try (EventReader reader = new EventReader("?kinds=cluster")) {
            fixture.engine.publish(new Notice.MemberNotice(new NodeId("lb-2"), MemberChange.JOIN, "at 10.0.0.2:7946"));

            JsonNode joinEvent = reader.nextEvent();
            assertThat(joinEvent.path("detail").asText()).isEqualTo("lb-2, at 10.0.0.2:7946");
            assertThat(joinEvent.path("node-name").asText()).isEqualTo("lb-2");
            assertThat(joinEvent.path("node-detail").asText()).isEqualTo("at 10.0.0.2:7946");
        }
    }

    @Test
    void adding_replacing_or_removing_a_route_sends_an_event() throws IOException {
        String proxyPath = "/api/v1/proxies/web";
        String target = "{\"ip\": \"10.0.0.9\", \"port\": 443}";
        try (EventReader reader = new EventReader("")) {
            fixture.post(proxyPath + "/sni-routes", "{\"sni-hostname\": \"A.example\", \"target\": " + target + "}");
            assertThat(reader.nextRouteEvent()).isEqualTo("web sni-route-added a.example to 10.0.0.9:443");
            fixture.put(proxyPath + "/sni-routes/a.example/targets", target.replace(".9", ".8"));
            assertThat(reader.nextRouteEvent()).isEqualTo("web sni-route-replaced a.example to 10.0.0.8:443");
            fixture.operations.sniRoutes("web").remove("a.example");
            assertThat(reader.nextRouteEvent()).isEqualTo("web sni-route-removed a.example to 10.0.0.8:443");

            fixture.post(proxyPath + "/routes", "{\"source\": \"172.20.0.0/16\", \"target\": " + target + "}");
            assertThat(reader.nextRouteEvent()).isEqualTo("web source-route-added 172.20.0.0/16 to 10.0.0.9:443");
            fixture.put(proxyPath + "/routes/172.20.0.0%2F16/targets", target.replace(".9", ".8"));
            assertThat(reader.nextRouteEvent()).isEqualTo("web source-route-replaced 172.20.0.0/16 to 10.0.0.8:443");
            fixture.delete(proxyPath + "/routes/172.20.0.0%2F16");
            assertThat(reader.nextRouteEvent()).isEqualTo("web source-route-removed 172.20.0.0/16 to 10.0.0.8:443");
        }
        Await.until(
                "all route events are recorded",
                () -> AdminFixture.json(fixture.get("/api/v1/events/recent")).size() == 6);
        assertThat(AdminFixture.json(fixture.get("/api/v1/events/recent")).findValuesAsText("route"))
                .containsOnly("a.example", "172.20.0.0/16");
    }

    @Test
    void an_event_stream_client_can_filter_events_by_kind() throws IOException {
        try (EventReader reader = new EventReader("?kinds=weights")) {
            forceHealth(false);
            assertThat(reader.nextEvent().path("kind").asText()).isEqualTo("weights");
        }
        assertThat(fixture.get("/api/v1/events?kinds=nothing").statusCode()).isEqualTo(422);
        assertThat(fixture.get("/api/v1/events?kinds=,").statusCode()).isEqualTo(422);
    }

    @Test
    void connection_events_are_streamed_to_a_client_that_subscribes_to_them() throws IOException {
        try (EventReader reader = new EventReader("?kinds=connections")) {
            fixture.sourcedEvents.tell(new Sourced<>(openedEvent(), Optional.empty()));
            JsonNode event = reader.nextEvent();
            assertThat(event.path("type").asText()).isEqualTo("connection-opened");
            assertThat(event.path("detail").asText()).isEqualTo("tcp 198.51.100.1:4711 to 192.0.2.80:80");
        }
    }

    @Test
    void dns_events_are_streamed_to_a_client_that_subscribes_to_them() throws IOException {
        try (EventReader reader = new EventReader("?kinds=dns")) {
            List<IpAddress> addresses = List.of(IpAddress.parse("10.0.0.1"), IpAddress.parse("2001:db8::1"));
            fixture.lookups.tell(
                    new NameStatus("app.example", addresses, Optional.of(Instant.EPOCH), 0, Optional.empty()));
            JsonNode resolvedEvent = reader.nextEvent();
            assertThat(resolvedEvent.path("type").asText()).isEqualTo("dns-resolved");
            assertThat(resolvedEvent.path("detail").asText()).isEqualTo("app.example: 10.0.0.1, 2001:db8::1");

            fixture.lookups.tell(
                    new NameStatus("app.example", addresses, Optional.of(Instant.EPOCH), 1, Optional.of("timeout")));
            JsonNode failedEvent = reader.nextEvent();
            assertThat(failedEvent.path("type").asText()).isEqualTo("dns-failed");
            assertThat(failedEvent.path("detail").asText())
                    .isEqualTo("app.example: timeout; still 10.0.0.1, 2001:db8::1");
        }
    }

    @Test
    void a_slow_event_stream_client_is_disconnected_and_counted() throws Exception {
        try (EventReader reader = new EventReader("?kinds=connections")) {
            long deadline = System.nanoTime() + Duration.ofSeconds(120).toNanos();
            while (droppedStreams() == 0 && System.nanoTime() < deadline) {
                for (int i = 0; i < 20_000; i++) {
                    fixture.sourcedEvents.tell(new Sourced<>(openedEvent(), Optional.empty()));
                }
                // The server notices a slow client only between writes, and its current write may be blocked on the
                // full socket. Read some data, so that the write can finish.
                reader.socket.getInputStream().skip(1 << 16);
            }
            assertThat(droppedStreams()).isEqualTo(1);
        }
    }

    private static FlowEvent.Opened openedEvent() {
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

    private long droppedStreams() {
        return AdminFixture.json(fixture.get("/api/v1/status"))
                .at("/events/dropped")
                .asLong();
    }

    @Test
    void a_connected_event_stream_client_does_not_block_shutdown() throws IOException {
        try (EventReader reader = new EventReader("")) {
            fixture.admin.close();
            assertThat(reader.lines.readLine()).isIn(null, "", "0");
        }
    }

    @Test
    void hundreds_of_route_events_do_not_evict_other_recent_events() throws IOException {
        forceHealth(false);
        Await.until(
                "the health event is recorded",
                () -> fixture.get("/api/v1/events/recent").body().contains("target-forced"));
        try (EventReader reader = new EventReader("", "HTTP/1.0")) {
            fixture.setSniRoutes(600);
            for (int i = 0; i < 600; i++) {
                assertThat(reader.nextEvent().path("route").asText()).isEqualTo("n" + i + ".example");
            }
            assertThat(reader.nextEvent().path("kind").asText()).isEqualTo("weights");
        }
        Await.until(
                "the last route event is recorded",
                () -> fixture.get("/api/v1/events/recent").body().contains("n599.example"));
        assertThat(AdminFixture.json(fixture.get("/api/v1/events/recent")).findValuesAsText("kind"))
                .hasSize(21)
                .endsWith("routes", "health");
    }
}
