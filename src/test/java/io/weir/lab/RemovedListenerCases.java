// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what happens to open connections when the last listener on their interface is removed. */
abstract class RemovedListenerCases {

    private final RestartableNode node;
    private final ControlSite control;
    private final Weir weir;

    RemovedListenerCases(RestartableNode node) {
        this.node = node;
        this.control = node.control();
        this.weir = control.weir();
    }

    @ParameterizedTest
    @ValueSource(strings = {"removed", "moved"})
    void open_connections_survive_the_removal_of_their_listener(String change) throws Exception {
        String oldConfig = node.config(control.targets(100));
        String newConfig = change.equals("moved")
                ? oldConfig.replace("\"front\"", "\"back1\"")
                : oldConfig.replaceFirst("(?s):proxies .*:settings", ":proxies [] :settings");
        node.startOrReload(oldConfig);
        try (EchoClient connection = control.open()) {
            assertThat(connection.request()).isEqualTo("web1");

            weir.writeConfig(newConfig);
            control.api().post("reload", "");
            assertThat(connection.request()).isEqualTo("web1");
            assertThat(control.request()).isEqualTo(ControlSite.NO_RESPONSE);

            node.process().kill();
            node.start(newConfig);
            assertThat(connection.request()).isEqualTo("web1");
            assertThat(control.request()).isEqualTo(ControlSite.NO_RESPONSE);
            assertThat(frontAttachments())
                    .singleElement()
                    .extracting(attachment -> attachment.path("why").asText())
                    .isEqualTo("no listener is left; it is detached when its connections have ended");
        }
        Await.until("the interface is detached", () -> frontAttachments().isEmpty());
        assertThat(weir.attachMode("front")).isEmpty();
    }

    /**
     * The interface "front" loses its two listeners in two steps. First, a restart moves the proxy "web" to another
     * interface. Then a reload removes the proxy "other".
     */
    @Test
    void a_connection_survives_when_its_interface_loses_all_listeners() throws Exception {
        String web = node.config(control.targets(100));
        String moved = web.replace("\"front\"", "\"back1\"");
        String otherProxy =
                ":proxies [{:name \"other\" :listen {:interfaces [\"front\"] :port 81} :default-target [%s]}"
                        .formatted(control.targets(100));
        node.startOrReload(web.replace(":proxies [", otherProxy));
        try (EchoClient connection = control.open()) {
            assertThat(connection.request()).isEqualTo("web1");

            node.process().kill();
            node.start(moved.replace(":proxies [", otherProxy));
            weir.writeConfig(moved);
            control.api().post("reload", "");
            assertThat(connection.request()).isEqualTo("web1");
        }
        Await.until("the interface is detached", () -> frontAttachments().isEmpty());
    }

    @Test
    void a_drain_waits_for_connections_that_were_opened_before_the_listener_port_changed() throws Exception {
        // Only this test uses the third server, so the drain neither counts nor affects other tests' connections.
        String oldConfig = node.config("\"" + control.site().serverV4(3) + "\"");
        node.startOrReload(oldConfig);
        try (EchoClient connection = control.open()) {
            assertThat(connection.request()).isEqualTo("web3");
            weir.writeConfig(oldConfig.replaceFirst(":port " + Site.PORT, ":port 81"));
            control.api().post("reload", "");

            control.api().post("drains", "{\"target\":\"" + control.site().serverV4(3) + "\"}");
            JsonNode drain = control.api().get("drains").get(0);
            assertThat(drain.required("status").asText()).isEqualTo("draining");
            assertThat(drain.required("current-connections").asInt()).isOne();
        }
        Await.until(
                "the drain is complete",
                () -> control.api().get("drains").at("/0/status").asText().equals("completed"));
        control.api().delete("drains/" + control.site().serverV4(3));
    }

    private List<JsonNode> frontAttachments() {
        return control.api()
                .get("interfaces")
                .valueStream()
                .filter(attachment -> attachment.path("name").asText().equals("front"))
                .toList();
    }
}
