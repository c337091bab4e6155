// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Listing;
import io.weir.model.Endpoint;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class OneTargetRoutesTest {

    private static final String TARGETS_PATH = "/api/v1/proxies/web/targets/";
    private final AdminFixture fixture = new AdminFixture();

    @AfterEach
    void stop() {
        fixture.close();
    }

    private List<String> targets() {
        return fixture.configurations.changedConfig.proxies().getFirst().defaultGroup().targets().stream()
                .map(target -> target.destination().text() + "=" + target.weight())
                .toList();
    }

    @Test
    void a_single_target_can_be_added_changed_and_removed() {
        fixture.post(TARGETS_PATH + "10.0.0.7:80?weight=3", "");
        assertThat(targets()).hasSize(3).endsWith("10.0.0.7:80=3");
        fixture.put(TARGETS_PATH + "10.0.0.1:8080?weight=0", "");
        assertThat(targets()).hasSize(2).startsWith("10.0.0.1:8080=0");
        fixture.delete(TARGETS_PATH + "10.0.0.1:8080");
        assertThat(targets()).singleElement().asString().startsWith("10.0.0.2:8080");
        assertThat(fixture.configurations.author).isEqualTo("the admin API from 127.0.0.1");
    }

    @Test
    void the_api_refuses_duplicate_targets_and_invalid_targets() {
        assertThat(fixture.post(TARGETS_PATH + "10.0.0.1:8080?weight=1", "").statusCode())
                .isEqualTo(409);
        assertThat(fixture.delete(TARGETS_PATH + "10.0.0.9:80").statusCode()).isEqualTo(404);
        assertThat(fixture.post(TARGETS_PATH + "10.0.0.9:99999?weight=1", "").statusCode())
                .isEqualTo(422);
        assertThat(fixture.put(TARGETS_PATH + "10.0.0.1:8080", "").statusCode()).isEqualTo(422);
        assertThat(fixture.configurations.changedConfig).isNull();
    }

    @Test
    void the_api_refuses_to_add_a_target_file_and_suggests_a_cli_command() {
        assertThat(fixture.post(TARGETS_PATH + "file:new.txt", "").body()).contains("'weir reload'");

        fixture.operations.replace(ConfigFile.parse(
                AdminFixture.WEB.replace("{:proxies", "{:settings {:revisions true} :proxies"), "web.edn"));
        assertThat(fixture.post(TARGETS_PATH + "file:new.txt", "").body())
                .contains("'weir edit' or 'weir apply'")
                .doesNotContain("reload");
    }

    @Test
    void a_target_from_an_srv_record_cannot_be_changed() {
        var member = new Listing.Member(Endpoint.of("10.0.0.23", 8080), 100, 0, Optional.empty());
        fixture.engine.report(new Event.Discovered(Map.of("srv:a", new Listing(List.of(member), Set.of()))));
        fixture.operations.replace(
                ConfigFile.parse(AdminFixture.WEB.replace(":ip \"10.0.0.2\" :port 8080", ":srv \"a\""), "web.edn"));

        assertThat(List.of(
                        fixture.delete(TARGETS_PATH + "10.0.0.23:8080"),
                        fixture.put(TARGETS_PATH + "10.0.0.23:8080?weight=1", "")))
                .allSatisfy(response -> {
                    assertThat(response.statusCode()).isEqualTo(422);
                    assertThat(response.body()).contains("comes from srv:a", "'weir drain 10.0.0.23:8080'");
                });
        assertThat(fixture.delete(TARGETS_PATH + "10.0.0.24:8080").statusCode()).isEqualTo(404);
    }
}
