// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.model.BgpStatus;
import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class StandbyApiTest {

    @Test
    void the_last_active_node_enters_standby_only_with_the_force_option() {
        try (AdminFixture fixture = new AdminFixture()) {
            assertThat(fixture.post("/api/v1/standby", "").statusCode()).isEqualTo(409);
            assertThat(fixture.post("/api/v1/standby?force=yes", "").body()).contains("write true or false");
            assertThat(fixture.get("/api/v1/standby").body()).contains("false");

            assertThat(AdminFixture.json(fixture.post("/api/v1/standby?force=true", ""))
                            .path("success")
                            .asBoolean())
                    .isTrue();
            assertThat(fixture.get("/api/v1/standby").body()).contains("true");
            fixture.delete("/api/v1/standby");
            assertThat(fixture.get("/api/v1/standby").body()).contains("false");
        }
    }

    @Test
    void the_status_reports_bgp_announcements_and_sessions() {
        try (AdminFixture fixture = new AdminFixture()) {
            fixture.bgp = new BgpStatus(
                    List.of(new BgpStatus.Vip(IpAddress.parse("192.0.2.10"), Optional.of("web has no healthy target"))),
                    List.of(new BgpStatus.Session("router1", "192.0.2.1", "established", List.of(), "")),
                    Optional.empty());
            JsonNode status = AdminFixture.json(fixture.get("/api/v1/status"));

            assertThat(status.path("announcements")).hasToString("""
                    [{"vip":"192.0.2.10","announced":false,"why":"web has no healthy target"}]""");
            assertThat(status.path("bgp-sessions")).hasToString("""
                    [{"name":"router1","neighbor":"192.0.2.1","state":"established","exported":[],"error":""}]""");
        }
    }
}
