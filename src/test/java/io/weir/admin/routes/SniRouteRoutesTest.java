package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.server.AdminServer;
import io.weir.engine.image.Write;
import java.net.http.HttpResponse;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class SniRouteRoutesTest {

    private static final String ROUTES = "/api/v1/proxies/web/sni-routes";

    @AutoClose
    private final AdminFixture fixture = new AdminFixture();

    private static String routeJson(String name, boolean persistent) {
        return "{\"sni-hostname\": \"%s\", \"session-persistence\": %s, \"target\": {\"ip\": \"10.0.0.9\", \"port\": 443}}"
                .formatted(name, persistent);
    }

    @Test
    void equivalent_spellings_of_a_host_name_refer_to_the_same_sni_route() {
        HttpResponse<String> added = fixture.post(ROUTES, routeJson("*.Bücher.example.", false));
        String location = added.headers().firstValue("Location").orElseThrow();
        assertThat(location).isEqualTo(ROUTES + "/*.xn--bcher-kva.example");
        assertThat(AdminFixture.json(fixture.get("/api/v1/proxies/web")).path("sni-routes"))
                .containsExactly(AdminFixture.json(added));

        assertThat(fixture.put(location, routeJson("*.bücher.example", true)).statusCode())
                .isEqualTo(200);
        JsonNode changed =
                AdminFixture.json(fixture.put(location + "/targets", "{\"ip\": \"10.0.0.8\", \"port\": 443}"));
        assertThat(changed.at("/config/session-persistence").asBoolean()).isTrue();
        assertThat(changed.at("/targets/0/address").asText()).isEqualTo("10.0.0.8:443");
        assertThat(fixture.dataplane.writes).noneMatch(Write.RemoveRoute.class::isInstance);

        assertThat(fixture.delete(ROUTES + "/%2A.B%C3%9CCHER.example.").statusCode())
                .isEqualTo(200);
        assertThat(AdminFixture.json(fixture.get(ROUTES))).isEmpty();
        assertThat(AdminFixture.json(fixture.post(ROUTES, changed.path("config").toString())))
                .isEqualTo(changed);
    }

    @Test
    void the_log_names_the_route_that_was_added() {
        Logger log = (Logger) LoggerFactory.getLogger(AdminServer.class);
        ListAppender<ILoggingEvent> appender = new ListAppender<>();
        appender.start();
        log.addAppender(appender);
        try {
            fixture.post(ROUTES, routeJson("a.example", false));
        } finally {
            log.detachAppender(appender);
        }
        assertThat(appender.list)
                .map(ILoggingEvent::getFormattedMessage)
                .contains("admin API: POST " + ROUTES + " by 127.0.0.1: created " + ROUTES + "/a.example");
    }

    @Test
    void invalid_requests_are_refused_without_writing_to_the_data_path() {
        fixture.addSniRoute();
        fixture.dataplane.takeWrites();

        assertRefused(
                fixture.post(ROUTES, routeJson("API.example.com.", false)), 409, "two routes for api.example.com");
        assertRefused(fixture.post(ROUTES, routeJson("a.example:443", false)), 422, "has a port");
        assertRefused(
                fixture.post(ROUTES, routeJson("a.example", false).replace("10.0.0.9", "2001:db8::9")), 422, "family");
        assertRefused(fixture.put(ROUTES + "/api.example.com", routeJson("b.example", false)), 422, "the path names");
        assertRefused(fixture.delete(ROUTES + "/b.example"), 404, "no SNI route for b.example");
        assertRefused(fixture.delete(ROUTES + "/192.0.2.1"), 422, "is an IP address");
        assertRefused(fixture.post("/api/v1/proxies/none/sni-routes", "{}"), 404, "no proxy");
        assertThat(fixture.dataplane.writes).isEmpty();
    }

    private static void assertRefused(HttpResponse<String> response, int status, String expectedMessage) {
        assertThat(response.body()).contains(expectedMessage);
        assertThat(response.statusCode()).isEqualTo(status);
    }
}
