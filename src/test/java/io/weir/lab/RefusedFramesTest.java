package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.Test;

/** Tests a NIC that starts to reject XDP-redirected frames. The kernel reports this only through a tracepoint. */
@LabTest
class RefusedFramesTest {

    @Test
    void frames_refused_by_a_NIC_are_counted_and_forwarding_falls_back_to_tc() throws Exception {
        try (Site site = Site.twoArm(1, Frames.WHOLE)) {
            Weir weir = new Weir(site.balancer(), "weir");
            weir.run(site.desired(Settings.DEFAULT.withXdpMode(XdpMode.NATIVE), 100));
            try (Conversation conversation = Conversation.tcp(site.client(), Site.VIP_V4, Site.PORT)) {
                String server = conversation.ask();
                assertThat(weir.verdict("redirect_lost")).isZero();
                // without GRO, the far end of a veth has no queue for redirected frames
                site.serverHost(1).run("ethtool -K eth0 gro off");
                for (int question = 0; question < 100; question++) {
                    assertThat(conversation.ask()).isEqualTo(server);
                }
                long lost = weir.verdict("redirect_lost");
                assertThat(lost).isPositive();
                Proof.say("a card that stopped taking frames lost %d, then all questions were answered by TC", lost);
            }
        }
    }
}
