// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.model.Group;
import io.weir.model.Proxy;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class WeightsApiTest {

    private static final String PROXY_PATH = "/api/v1/proxies/web/";

    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    private Proxy webProxy() {
        return fixture.operations.status().proxies().getFirst().proxy();
    }

    private static List<String> weights(Group group) {
        return group.targets().stream()
                .map(target -> target.destination().text() + "=" + target.weight())
                .toList();
    }

    private int putWeight(String path) {
        return fixture.put(PROXY_PATH + "weights/" + path, "").statusCode();
    }

    @Test
    void a_weight_change_does_not_bring_back_a_removed_target() {
        fixture.put(PROXY_PATH + "targets", "[{\"ip\": \"10.0.0.1\", \"port\": 8080, \"name\": \"one\"}]");

        assertThat(putWeight("10.0.0.1:8080?weight=4")).isEqualTo(200);
        assertThat(putWeight("one?weight=5")).isEqualTo(200);
        assertThat(putWeight("10.0.0.2:8080?weight=6")).isEqualTo(404);

        assertThat(weights(webProxy().defaultGroup())).containsExactly("10.0.0.1:8080=5");
    }

    @Test
    void a_weight_change_can_select_its_route_with_a_query_parameter() {
        fixture.addSniRoute();
        fixture.post(
                PROXY_PATH + "routes",
                "{\"source\": \"10.7.0.0/16\", \"target\": {\"ip\": \"10.0.0.9\", \"port\": 443}}");

        assertThat(putWeight("10.0.0.9:443?weight=6&sni-hostname=API.example.com"))
                .isEqualTo(200);
        assertThat(putWeight("10.0.0.9:443?weight=7&source=10.7.0.0/16")).isEqualTo(200);
        assertThat(putWeight("10.0.0.9:443?weight=8")).isEqualTo(404);
        assertThat(putWeight("10.0.0.9:443?weight=8&source=10.8.0.0/16")).isEqualTo(404);
        assertThat(putWeight("10.0.0.9:443?weight=8&source=10.7.0.0/16&sni-hostname=api.example.com"))
                .isEqualTo(422);

        assertThat(weights(webProxy().sniRoutes().getFirst().group())).containsExactly("10.0.0.9:443=6");
        assertThat(weights(webProxy().sourceRoutes().getLast().group())).containsExactly("10.0.0.9:443=7");
    }
}
