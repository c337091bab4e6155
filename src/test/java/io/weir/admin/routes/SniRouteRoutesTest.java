package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.Rig;
import io.weir.admin.server.AdminServer;
import io.weir.engine.image.Write;
import java.net.http.HttpResponse;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class SniRouteRoutesTest {

    private static final String ROUTES = "/api/v1/proxies/web/sni-routes";

    @AutoClose
    private final Rig rig = new Rig();

    private static String route(String name, boolean persistent) {
        return "{\"sni-hostname\": \"%s\", \"session-persistence\": %s, \"target\": {\"ip\": \"10.0.0.9\", \"port\": 443}}"
                .formatted(name, persistent);
    }

    @Test
    void equivalent_spellings_of_a_host_name_refer_to_the_same_sni_route() {
        HttpResponse<String> added = rig.post(ROUTES, route("*.Bücher.example.", false));
        String location = added.headers().firstValue("Location").orElseThrow();
        assertThat(location).isEqualTo(ROUTES + "/*.xn--bcher-kva.example");
        assertThat(Rig.json(rig.get("/api/v1/proxies/web")).path("sni-routes")).containsExactly(Rig.json(added));

        assertThat(rig.put(location, route("*.bücher.example", true)).statusCode())
                .isEqualTo(200);
        JsonNode changed = Rig.json(rig.put(location + "/targets", "{\"ip\": \"10.0.0.8\", \"port\": 443}"));
        assertThat(changed.at("/config/session-persistence").asBoolean()).isTrue();
        assertThat(changed.at("/targets/0/address").asText()).isEqualTo("10.0.0.8:443");
        assertThat(rig.dataplane.writes).noneMatch(Write.RemoveRoute.class::isInstance);

        assertThat(rig.delete(ROUTES + "/%2A.B%C3%9CCHER.example.").statusCode())
                .isEqualTo(200);
        assertThat(Rig.json(rig.get(ROUTES))).isEmpty();
        assertThat(Rig.json(rig.post(ROUTES, changed.path("config").toString())))
                .isEqualTo(changed);
    }

    @Test
    void the_log_names_the_route_that_was_added() {
        Logger log = (Logger) LoggerFactory.getLogger(AdminServer.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        log.addAppender(lines);
        try {
            rig.post(ROUTES, route("a.example", false));
        } finally {
            log.detachAppender(lines);
        }
        assertThat(lines.list)
                .map(ILoggingEvent::getFormattedMessage)
                .contains("admin API: POST " + ROUTES + " by 127.0.0.1: created " + ROUTES + "/a.example");
    }

    @Test
    void invalid_requests_are_refused_without_writing_to_the_data_path() {
        rig.routeByName();
        rig.dataplane.takeWrites();

        assertRefused(rig.post(ROUTES, route("API.example.com.", false)), 409, "two routes for api.example.com");
        assertRefused(rig.post(ROUTES, route("a.example:443", false)), 422, "has a port");
        assertRefused(rig.post(ROUTES, route("a.example", false).replace("10.0.0.9", "2001:db8::9")), 422, "family");
        assertRefused(rig.put(ROUTES + "/api.example.com", route("b.example", false)), 422, "the path names");
        assertRefused(rig.delete(ROUTES + "/b.example"), 404, "no SNI route for b.example");
        assertRefused(rig.delete(ROUTES + "/192.0.2.1"), 422, "is an IP address");
        assertRefused(rig.post("/api/v1/proxies/none/sni-routes", "{}"), 404, "no proxy");
        assertThat(rig.dataplane.writes).isEmpty();
    }

    private static void assertRefused(HttpResponse<String> answer, int status, String why) {
        assertThat(answer.body()).contains(why);
        assertThat(answer.statusCode()).isEqualTo(status);
    }
}
