package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests small exchanges, fragments and bulk data in both families, for several topologies and XDP modes. */
@LabTest
@ParameterizedClass(name = "{0}, {1}")
@CsvSource({"TWO_ARM, TC", "TWO_ARM, GENERIC", "ONE_ARM, NATIVE"})
class ShapesTest {

    private static final int FEW = 30;
    private static final int BULK_MEGABYTES = 48;

    enum Shape {
        ONE_ARM,
        TWO_ARM
    }

    private record Network(Shape shape, Frames frames) {}

    private static Network network;
    private static Site site;
    private static Weir weir;
    private static Echo echo;

    @Parameter(0)
    Shape shape;

    @Parameter(1)
    XdpMode mode;

    /** Consecutive rows that need the same network share it, together with its node. */
    @BeforeParameterizedClassInvocation
    static void run(Shape shape, XdpMode mode) {
        Network wanted = new Network(shape, mode == XdpMode.NATIVE ? Frames.WHOLE : Frames.OFFLOADED);
        if (!wanted.equals(network)) {
            close();
            site = shape == Shape.TWO_ARM ? Site.twoArm(2, wanted.frames()) : Site.oneArm(2, wanted.frames());
            network = wanted;
            echo = Echo.serve(site.serverHost(1), BULK_MEGABYTES);
            weir = new Weir(site.balancer(), "weir");
        }
        // Each mode has its own client ports, so that new connections never match flows of an earlier mode.
        int firstPort = 25_000 + 10_000 * mode.ordinal();
        site.client().run("sysctl -qw net.ipv4.ip_local_port_range='%d %d'".formatted(firstPort, firstPort + 9_999));
        weir.runOrReconfigure(weir.text(site.withEcho(site.desired(Settings.DEFAULT.withXdpMode(mode), 50, 50))));
        assertThat(weir.attachedAs("front")).isEqualToIgnoringCase(mode.name());
    }

    @AfterAll
    static void close() {
        if (network != null) {
            network = null;
            site.close();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void small_exchanges_reach_both_servers(String vip) {
        assertThat(Crowd.ask(FEW, () -> Conversation.tcp(site.client(), vip, Site.PORT))
                        .keySet())
                .containsExactly("web1", "web2");
        assertThat(Crowd.ask(FEW, () -> Conversation.udp(site.client(), vip, Site.PORT))
                        .keySet())
                .containsExactly("web1", "web2");
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void fragments_of_a_large_datagram_reach_the_same_host_in_both_directions(String vip) {
        String eightKilobytes = "x".repeat(8192);
        Crowd.repeat(FEW, () -> {
            try (Conversation conversation = Conversation.udp(site.client(), vip, Site.PORT)) {
                String first = conversation.ask(eightKilobytes);
                assertThat(conversation.ask(eightKilobytes)).isEqualTo(first);
                return first;
            }
        });
        assertThat(weir.verdict("fragment_unknown")).isZero();
        Proof.say("%s %s: %d datagrams of 8 KB in fragments, and their answers, through %s", shape, mode, 2 * FEW, vip);
    }

    @ParameterizedTest
    @ValueSource(strings = {Site.VIP_V4, Site.VIP_V6})
    void bulk_data_arrives_intact(String vip) {
        echo.returnsTo(site.client(), vip);
        Proof.say("%s %s: %d MB there and back, byte for byte, through %s", shape, mode, echo.megabytes(), vip);
    }
}
