// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code weir explain}. These tests run together with those of {@link DiagnosisCases} and {@link TraceCases}. The
 * three classes share one configuration and one sequence of {@code @Order} numbers.
 */
abstract class ExplainCases extends TraceCases {

    private final Site site;
    private final Weir weir;
    private final LabAdminClient api;

    ExplainCases(Site site, Weir weir, LabAdminClient api) {
        super(site, weir);
        this.site = site;
        this.weir = weir;
        this.api = api;
    }

    @Test
    @Order(2)
    void explain_does_not_advance_round_robin_or_create_a_flow() throws IOException {
        for (int round = 0; round < 3; round++) {
            long before = api.get("connections/count?proxy=turns").path("count").asLong();
            JsonNode explanation = explain(Site.CLIENT_V4 + ":30000", "86");
            assertThat(explain(Site.CLIENT_V4 + ":30000", "86").path("target")).isEqualTo(explanation.path("target"));
            assertThat(api.get("connections/count?proxy=turns").path("count").asLong())
                    .isEqualTo(before);

            EchoClient.EchoReply reply = site.lab()
                    .autoClose(EchoClient.tcp(site.client(), Site.VIP_V4, 86))
                    .requestDetails();
            String number = reply.server().substring("web".length());
            assertThat(explanation.path("target").asText()).isEqualTo("10.80." + number + ".2:80");
            assertThat(explanation.path("source").asText()).isEqualTo("10.80." + number + ".1");
            assertThat(explanation.path("next-hop").asText()).isEqualTo("10.80." + number + ".2");
            assertThat(explanation.path("interface-name").asText()).isEqualTo("back" + number);
        }
    }

    @Test
    @Order(3)
    void explain_predicts_the_target_of_each_new_connection() throws IOException {
        Set<String> servers = new HashSet<>();
        for (int port = 20_000; port < 20_024; port++) {
            String target =
                    explain(Site.CLIENT_V4 + ":" + port, "80").path("target").asText();
            try (EchoClient connection =
                    EchoClient.tcp(site.client(), new InetSocketAddress(Site.CLIENT_V4, port), Site.VIP_V4, 80, 5000)) {
                servers.add(connection.request());
                assertThat(target).isEqualTo(connection.request().equals("web1") ? "10.80.1.2:80" : "10.80.2.2:80");
                JsonNode existing = explain(Site.CLIENT_V4 + ":" + port, "80");
                assertThat(List.of(
                                existing.path("state").asText(),
                                existing.path("target").asText()))
                        .containsExactly("established", target);
            }
        }
        assertThat(servers).hasSize(2);
    }

    /**
     * A client cannot use the same source port to reach one target through two listeners. The target would see the same
     * 5-tuple for both connections.
     */
    @Test
    @Order(4)
    void the_explain_command_detects_a_source_port_conflict() throws IOException {
        for (int port = 26_000; port < 26_008; port++) {
            site.lab().autoClose(connectFrom(port, 91)).request();

            assertThat(explain(Site.CLIENT_V4 + ":" + port, "92").path("reason").asText())
                    .isEqualTo("reply_taken");
            assertThat(explain(Site.CLIENT_V4 + ":" + port, "93").path("target").asText())
                    .isEqualTo("10.80.2.2:80");
        }
    }

    @Test
    @Order(5)
    void explain_accepts_the_udp_and_sni_options() throws IOException {
        EchoClient udp = site.lab().autoClose(EchoClient.udp(site.client(), Site.VIP_V4, 91));
        udp.request();
        String client = Site.CLIENT_V4 + ":" + udp.local().getPort();

        assertThat(weir.startCommand("explain", client, "192.0.2.80:91", "--udp")
                        .awaitSuccess())
                .anyMatch(line -> line.matches("record .* on this node.*"));
        assertThat(weir.startCommand("explain", client, "192.0.2.80:87", "--sni", "a.shop.test", "--json")
                        .awaitSuccess())
                .anyMatch(line -> line.matches(".*\"target\" ?: ?\"10.80.2.2:80\".*"));
    }

    @Test
    @Order(6)
    void the_explain_command_predicts_the_target_of_a_reconnecting_client() throws IOException {
        for (int round = 0; round < 4; round++) {
            JsonNode explanation = explain(Site.CLIENT_V4 + ":25000", "86");
            assertThat(explanation.path("state").asText("none")).isEqualTo(round == 0 ? "none" : "closed");
            try (EchoClient connection = connectFrom(25_000, 86)) {
                assertThat(explanation.path("target").asText())
                        .isEqualTo(
                                "10.80." + connection.requestDetails().server().substring("web".length()) + ".2:80");
            }
            Await.until(
                    "the flow is closed",
                    () -> explain(Site.CLIENT_V4 + ":25000", "86")
                            .path("state")
                            .asText()
                            .equals("closed"));
        }
    }

    @Test
    @Order(7)
    void the_explain_command_shows_the_chosen_targets_or_the_reason_for_a_refusal() {
        assertThat(explain(Site.CLIENT_V4, "80").path("shares").toString())
                .isEqualTo(
                        "[{\"target\":\"10.80.1.2:80\",\"percent\":75.0},{\"target\":\"10.80.2.2:80\",\"percent\":25.0}]");
        assertThat(api.get("explain?client=%5B2001:db8::10%5D:9&vip=%5B2001:db8::80%5D:80")
                        .path("target")
                        .asText())
                .isEqualTo("[fd80:1::2]:80");
        assertThat(explain(Site.CLIENT_V4 + ":9", "87&sni=a.shop.test")
                        .path("target")
                        .asText())
                .isEqualTo("10.80.2.2:80");
        assertThat(explain(Site.CLIENT_V4 + ":9", "87&sni=shop.test")
                        .path("target")
                        .asText())
                .isEqualTo("10.80.1.2:80");
        assertThat(explain(Site.CLIENT_V4, "99").path("reason").asText()).isEqualTo("not_service");
        assertThat(explain(Site.CLIENT_V4, "94").path("reason").asText()).isEqualTo("hello_rejected");
        assertThat(explain(Site.CLIENT_V4, "94&sni=b.test").path("target").asText())
                .isEqualTo("10.80.1.2:80");
        assertThat(explain(OTHER_CLIENT + ":9", "80").path("target").isNull()).isTrue();
        assertThat(weir.startCommand("explain", OTHER_CLIENT, "192.0.2.80:80").awaitSuccess())
                .anyMatch(line -> line.matches("rule +:deny 192.0.2.11.*"))
                .anyMatch(line -> line.matches("refused +denied: .*"));
    }

    private EchoClient connectFrom(int clientPort, int port) throws IOException {
        return EchoClient.tcp(
                site.client(), new InetSocketAddress(Site.CLIENT_V4, clientPort), Site.VIP_V4, port, 5000);
    }

    JsonNode explain(String client, String port) {
        return api.get("explain?client=" + client + "&vip=192.0.2.80:" + port);
    }
}
