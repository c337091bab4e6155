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
    private final Console console;

    ExplainCases(Site site, Weir weir, Console console) {
        super(site, weir);
        this.site = site;
        this.weir = weir;
        this.console = console;
    }

    @Test
    @Order(2)
    void explain_does_not_advance_round_robin_or_create_a_flow() throws IOException {
        for (int round = 0; round < 3; round++) {
            long before =
                    console.get("connections/count?proxy=turns").path("count").asLong();
            JsonNode answer = explain(Site.CLIENT_V4 + ":30000", "86");
            assertThat(explain(Site.CLIENT_V4 + ":30000", "86").path("target")).isEqualTo(answer.path("target"));
            assertThat(console.get("connections/count?proxy=turns")
                            .path("count")
                            .asLong())
                    .isEqualTo(before);

            Conversation.Seen seen = site.lab()
                    .closes(Conversation.tcp(site.client(), Site.VIP_V4, 86))
                    .seen();
            String number = seen.server().substring("web".length());
            assertThat(answer.path("target").asText()).isEqualTo("10.80." + number + ".2:80");
            assertThat(answer.path("source").asText()).isEqualTo("10.80." + number + ".1");
            assertThat(answer.path("next-hop").asText()).isEqualTo("10.80." + number + ".2");
            assertThat(answer.path("interface-name").asText()).isEqualTo("back" + number);
        }
    }

    @Test
    @Order(3)
    void explain_predicts_the_target_of_each_new_connection() throws IOException {
        Set<String> servers = new HashSet<>();
        for (int port = 20_000; port < 20_024; port++) {
            String target =
                    explain(Site.CLIENT_V4 + ":" + port, "80").path("target").asText();
            try (Conversation made = Conversation.tcp(
                    site.client(), new InetSocketAddress(Site.CLIENT_V4, port), Site.VIP_V4, 80, 5000)) {
                servers.add(made.ask());
                assertThat(target).isEqualTo(made.ask().equals("web1") ? "10.80.1.2:80" : "10.80.2.2:80");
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
    void explain_detects_that_the_client_port_already_has_a_connection_to_the_target() throws IOException {
        for (int port = 26_000; port < 26_008; port++) {
            site.lab().closes(from(port, 91)).ask();

            assertThat(explain(Site.CLIENT_V4 + ":" + port, "92").path("reason").asText())
                    .isEqualTo("reply_taken");
            assertThat(explain(Site.CLIENT_V4 + ":" + port, "93").path("target").asText())
                    .isEqualTo("10.80.2.2:80");
        }
    }

    @Test
    @Order(5)
    void explain_accepts_the_udp_and_sni_options() throws IOException {
        Conversation datagrams = site.lab().closes(Conversation.udp(site.client(), Site.VIP_V4, 91));
        datagrams.ask();
        String client = Site.CLIENT_V4 + ":" + datagrams.local().getPort();

        assertThat(weir.startCommand("explain", client, "192.0.2.80:91", "--udp")
                        .finish())
                .anyMatch(line -> line.matches("record .* on this node.*"));
        assertThat(weir.startCommand("explain", client, "192.0.2.80:87", "--sni", "a.shop.test", "--json")
                        .finish())
                .anyMatch(line -> line.matches(".*\"target\" ?: ?\"10.80.2.2:80\".*"));
    }

    @Test
    @Order(6)
    void explain_predicts_the_target_when_a_client_reuses_the_port_of_a_closed_connection() throws IOException {
        for (int round = 0; round < 4; round++) {
            JsonNode answer = explain(Site.CLIENT_V4 + ":25000", "86");
            assertThat(answer.path("state").asText("none")).isEqualTo(round == 0 ? "none" : "closed");
            try (Conversation made = from(25_000, 86)) {
                assertThat(answer.path("target").asText())
                        .isEqualTo("10.80." + made.seen().server().substring("web".length()) + ".2:80");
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
        assertThat(console.get("explain?client=%5B2001:db8::10%5D:9&vip=%5B2001:db8::80%5D:80")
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
        assertThat(explain(STRANGER + ":9", "80").path("target").isNull()).isTrue();
        assertThat(weir.startCommand("explain", STRANGER, "192.0.2.80:80").finish())
                .anyMatch(line -> line.matches("rule +:deny 192.0.2.11.*"))
                .anyMatch(line -> line.matches("refused +denied: .*"));
    }

    private Conversation from(int clientPort, int port) throws IOException {
        return Conversation.tcp(
                site.client(), new InetSocketAddress(Site.CLIENT_V4, clientPort), Site.VIP_V4, port, 5000);
    }

    JsonNode explain(String client, String port) {
        return console.get("explain?client=" + client + "&vip=192.0.2.80:" + port);
    }
}
