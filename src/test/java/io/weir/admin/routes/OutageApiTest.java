package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.Rig;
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
        try (Rig rig = new Rig()) {
            rig.outages =
                    List.of(new Ongoing(new Outage(Kind.PEER_DEAD, "lb-2", "lb-2 is dead"), Duration.ofSeconds(4)));
            assertThat(rig.get("/ready").statusCode()).isEqualTo(200);
            assertThat(Rig.json(rig.get("/api/v1/status")).path("outages")).hasToString("""
                    [{"kind":"peer_dead","subject":"lb-2","message":"lb-2 is dead","stops-traffic":false,"since-ms":4000}]""");

            rig.outages = List.of(new Ongoing(new Outage(Kind.FORWARDING_OFF, "", "it is off", true), Duration.ZERO));
            HttpResponse<String> ready = rig.get("/ready");
            assertThat(ready.statusCode()).isEqualTo(503);
            assertThat(ready.body()).contains("it is off");
            JsonNode status = Rig.json(rig.get("/api/v1/status"));
            assertThat(status.path("obstacles").path(0).asText()).isEqualTo("it is off");
        }
    }
}
