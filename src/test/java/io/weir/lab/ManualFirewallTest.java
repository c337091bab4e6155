package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.lab.Site.Frames;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the manual's firewall rules, which stop clients from reaching backends without passing a listener. */
@LabTest
class ManualFirewallTest {

    private static final Path PAGE = Path.of("docs/firewall.md");
    private static final Pattern TABLE = Pattern.compile("(?ms)^table inet weir \\{.*?^}$");
    private static final int OTHER_PORT = 7777;
    private static final String LARGE = "x".repeat(5000);

    private static Site site;
    private static Weir weir;

    @BeforeAll
    static void build() throws IOException {
        site = Site.twoArm(1, Frames.WHOLE);
        site.balancer().run("ip link set back1 mtu 1300");
        site.serverHost(1).run("ip link set eth0 mtu 1300");
        site.balancer().run("nft -f " + site.lab().write("rules.nft", rules()));
        Backend.start(site.serverHost(1), "past", OTHER_PORT);
        Backend.start(site.client(), "outside", OTHER_PORT);
        weir = new Weir(site.balancer(), "weir");
    }

    @AfterAll
    static void close() {
        site.close();
    }

    /**
     * The backend link has a smaller MTU, so the data path leaves large packets to the kernel for fragmentation. Those
     * packets pass through the firewall, which must accept them.
     */
    @ParameterizedTest
    @EnumSource(names = {"NATIVE", "GENERIC", "TC"})
    void the_documented_firewall_rules_block_direct_connections_to_backends_but_not_listener_traffic(XdpMode mode)
            throws Exception {
        weir.runOrReconfigure(weir.text(site.desired(Settings.DEFAULT.withXdpMode(mode), 100)));
        assertThat(weir.attachedAs("front")).isEqualToIgnoringCase(mode.name());
        site.client().run("ip route flush cache"); // deletes the path MTU that an earlier case has learned

        try (Conversation tcp = Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT);
                Conversation udp = Conversation.udp(site.client(), Site.VIP_V4, Site.PORT);
                Conversation opened = Conversation.tcp(site.serverHost(1), Site.CLIENT_V4, OTHER_PORT);
                Conversation asked = Conversation.udp(site.serverHost(1), Site.CLIENT_V4, OTHER_PORT)) {
            assertThat(tcp.ask(LARGE)).isEqualTo("web1");
            assertThat(udp.ask(LARGE)).isEqualTo("web1");
            assertThat(opened.ask(LARGE)).isEqualTo("outside");
            assertThat(asked.ask(LARGE)).isEqualTo("outside");
        }
        assertThatThrownBy(ManualFirewallTest::past).isInstanceOf(SocketTimeoutException.class);
    }

    private static void past() throws IOException {
        InetAddress any = new InetSocketAddress(0).getAddress();
        String target = site.serverV4(1).address().toString();
        Conversation.tcp(site.client(), any, target, OTHER_PORT, 1500).close();
    }

    /** The manual's rules, adapted to the lab's interfaces and port. */
    private static String rules() throws IOException {
        Matcher table = TABLE.matcher(Files.readString(PAGE));
        assertThat(table.find()).isTrue();
        return table.group()
                .replace("eth0", "front")
                .replace("eth1", "back1")
                .replace("8053", String.valueOf(Site.SERVER_PORT));
    }
}
