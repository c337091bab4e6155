package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests small exchanges, fragments and bulk data over IPv4 and IPv6. Subclasses choose the topology and XDP modes. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class TopologyCases {

    private static final int CONNECTIONS = 30;
    private static final int BULK_MEGABYTES = 48;

    @Parameter
    XdpMode mode;

    private Echo echo;
    private final Site site;
    private final Weir weir;

    TopologyCases(Site site, Weir weir) {
        this.site = site;
        this.weir = weir;
    }

    @BeforeAll
    void startEcho() {
        echo = Echo.serve(site.serverHost(1), BULK_MEGABYTES);
    }

    @BeforeParameterizedClassInvocation
    void switchMode(XdpMode newMode) {
        site.client().setEphemeralPorts(10_000 + 3000 * newMode.ordinal(), 3000);
        String text = weir.configText(site.withEcho(site.desired(Settings.DEFAULT.withXdpMode(newMode), 50, 50)));
        site.switchMode(newMode, () -> weir.runOrReconfigure(text));
        assertThat(weir.attachMode("front")).isEqualToIgnoringCase(newMode.name());
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void short_tcp_and_udp_requests_are_balanced_over_both_servers(String vip) {
        assertThat(ParallelClients.countByServer(CONNECTIONS, () -> EchoClient.tcp(site.client(), vip, Site.PORT))
                        .keySet())
                .containsExactly("web1", "web2");
        assertThat(ParallelClients.countByServer(CONNECTIONS, () -> EchoClient.udp(site.client(), vip, Site.PORT))
                        .keySet())
                .containsExactly("web1", "web2");
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void fragmented_udp_requests_and_their_fragmented_replies_are_delivered(String vip) {
        String eightKilobytes = "x".repeat(8192);
        ParallelClients.repeat(CONNECTIONS, () -> {
            try (EchoClient connection = EchoClient.udp(site.client(), vip, Site.PORT)) {
                String first = connection.request(eightKilobytes);
                assertThat(connection.request(eightKilobytes)).isEqualTo(first);
                return first;
            }
        });
        assertThat(weir.packetCount("fragment_unknown")).isZero();
        Measurements.report(
                "%s: %d datagrams of 8 KB in fragments, and their replies, through %s", mode, 2 * CONNECTIONS, vip);
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void bulk_data_is_echoed_intact_through_the_vip(String vip) throws Exception {
        echo.assertRoundTrip(site.client(), vip);
        Measurements.report("%s: %d MB echoed intact through %s", mode, echo.megabytes(), vip);
    }
}
