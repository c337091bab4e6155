package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the firewall rules in docs/firewall.md, which stop clients from bypassing Weir to reach the backends. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ManualFirewallCases {

    private static final Path MANUAL_PAGE = Path.of("docs/firewall.md");
    private static final Pattern TABLE = Pattern.compile("(?ms)^table inet weir \\{.*?^}$");
    private static final int OTHER_PORT = 7777;
    private static final String LARGE_PAYLOAD = "x".repeat(5000);

    private final Site site;
    private final Weir weir;

    ManualFirewallCases(Site site, Weir weir) {
        this.site = site;
        this.weir = weir;
    }

    @BeforeAll
    void build() throws IOException {
        site.links().forEach(Link::withoutOffloads);
        backendLink().mtu(1300);
        site.balancer().run("nft -f " + site.lab().write("rules.nft", rules()));
        Backend.start(site.serverHost(1), "past", OTHER_PORT);
        Backend.start(site.client(), "outside", OTHER_PORT);
        site.client().setEphemeralPorts(22_000, 3000);
    }

    @AfterAll
    void restoreSite() {
        site.balancer().run("nft delete table inet weir");
        backendLink().mtu(1500);
        site.client().flushPathMtus();
    }

    private Link backendLink() {
        return site.links().get(1);
    }

    /**
     * Uses large payloads, so that the firewall sees the traffic. Weir normally forwards packets in BPF, bypassing the
     * firewall. But packets that exceed the backend link's MTU go through the kernel and its firewall rules.
     */
    @ParameterizedTest
    @EnumSource(names = {"NATIVE", "GENERIC", "TC"})
    void the_documented_firewall_rules_let_clients_reach_backends_only_through_weir(XdpMode mode) throws Exception {
        weir.runOrReconfigure(weir.configText(site.desired(Settings.DEFAULT.withXdpMode(mode), 100)));
        assertThat(weir.attachMode("front")).isEqualToIgnoringCase(mode.name());
        site.client().flushPathMtus(); // deletes the path MTU that an earlier case has learned

        try (EchoClient tcp = EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT);
                EchoClient udp = EchoClient.udp(site.client(), Site.VIP_V4, Site.PORT);
                EchoClient outboundTcp = EchoClient.tcp(site.serverHost(1), Site.CLIENT_V4, OTHER_PORT);
                EchoClient outboundUdp = EchoClient.udp(site.serverHost(1), Site.CLIENT_V4, OTHER_PORT)) {
            assertThat(tcp.request(LARGE_PAYLOAD)).isEqualTo("web1");
            assertThat(udp.request(LARGE_PAYLOAD)).isEqualTo("web1");
            assertThat(outboundTcp.request(LARGE_PAYLOAD)).isEqualTo("outside");
            assertThat(outboundUdp.request(LARGE_PAYLOAD)).isEqualTo("outside");
        }
        assertThatThrownBy(this::connectBypassingWeir).isInstanceOf(SocketTimeoutException.class);
    }

    private void connectBypassingWeir() throws IOException {
        InetAddress any = new InetSocketAddress(0).getAddress();
        String target = site.serverV4(1).address().toString();
        EchoClient.tcp(site.client(), any, target, OTHER_PORT, 1500).close();
    }

    /** The manual's rules, adapted to the lab's interfaces and port. */
    private static String rules() throws IOException {
        Matcher table = TABLE.matcher(Files.readString(MANUAL_PAGE));
        assertThat(table.find()).isTrue();
        return table.group()
                .replace("eth0", "front")
                .replace("eth1", "back1")
                .replace("8053", String.valueOf(Site.SERVER_PORT));
    }
}
