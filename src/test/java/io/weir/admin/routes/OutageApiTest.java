package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Outage.Ongoing;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how ongoing problems (outages) appear in the status and readiness endpoints. */
class OutageApiTest {

    @Test
    void only_a_problem_that_stops_traffic_makes_the_readiness_check_fail() {
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.outages =
                    List.of(new Ongoing(new Outage(Kind.PEER_DEAD, "lb-2", "lb-2 is dead"), Duration.ofSeconds(4)));
            assertThat(fixture.get("/ready").statusCode()).isEqualTo(200);
            assertThat(AdminFixture.json(fixture.get("/api/v1/status")).path("outages"))
                    .hasToString("""
                    [{"kind":"peer_dead","subject":"lb-2","message":"lb-2 is dead","stops-traffic":false,"since-ms":4000}]""");

            fixture.outages =
                    List.of(new Ongoing(new Outage(Kind.FORWARDING_OFF, "", "it is off", true), Duration.ZERO));
            HttpResponse<String> response = fixture.get("/ready");
            assertThat(response.statusCode()).isEqualTo(503);
            assertThat(response.body()).contains("it is off");
            JsonNode status = AdminFixture.json(fixture.get("/api/v1/status"));
            assertThat(status.path("obstacles").path(0).asText()).isEqualTo("it is off");
        }
    }
}
