package io.weir.lab;

import static io.weir.lab.SynFloodCheck.BUSY_CONNECTIONS;
import static io.weir.lab.SynFloodCheck.FLOOD_DURATION;
import static io.weir.lab.SynFloodCheck.IDLE_CONNECTIONS;
import static io.weir.lab.SynFloodCheck.addFlooder;
import static io.weir.lab.SynFloodCheck.flood;
import static io.weir.lab.SynFloodCheck.onBothInterfaces;
import static io.weir.lab.SynFloodCheck.open;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Mode;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.model.Settings.XdpMode;
import io.weir.testing.LabTest;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests how nodes with non-default settings withstand SYN floods. {@link TwoArmTest} covers the defaults. */
@LabTest
@Tag("slow")
class SynFloodTest {

    @Test
    void a_node_sized_for_a_million_connections_survives_a_syn_flood() throws Exception {
        try (Site site = Site.twoArm(2, Frames.NO_OFFLOADS)) {
            flood(site, new Weir(site.balancer(), "weir"), Settings.DEFAULT.withMaxConnections(1_000_000), Mode.NAT);
        }
    }

    @Test
    void forged_handshakes_in_dsr_mode_do_not_evict_established_connections() throws Exception {
        try (Site site = Site.twoArm(2, Frames.NO_OFFLOADS)) {
            Host flooder = addFlooder(site);
            // The balancer is also the servers' router, so it must accept their replies, whose source is the VIP.
            site.balancer().run("sysctl -qw net.ipv4.conf.all.accept_local=1");
            for (int number = 1; number <= 2; number++) {
                site.serverHost(number).address("lo", Site.VIP_V4 + "/32");
                Backend.start(site.serverHost(number), Site.serverName(number), Site.PORT);
            }
            Weir weir = new Weir(site.balancer(), "weir");
            weir.run(dsrAndNatConfig(site, 50, 50));
            List<EchoClient> idle = new ArrayList<>(open(site, IDLE_CONNECTIONS));
            idle.addAll(ParallelClients.open(
                    IDLE_CONNECTIONS, () -> EchoClient.tcp(site.client(), Site.VIP_V6, Site.PORT)));
            List<EchoClient.EchoReply> repliesBefore = new ArrayList<>();
            for (EchoClient connection : idle) {
                repliesBefore.add(connection.requestDetails());
            }
            // Change the weights, so that the test notices if the flood evicts a flow. With the old weights, an evicted
            // connection would be hashed to the same target again, and survive.
            assertThat(weir.reload(weir.configText(dsrAndNatConfig(site, 1, 99)))
                            .status())
                    .isZero();

            SynFlood.Result result =
                    SynFlood.run(flooder, site.balancer(), "flood", Site.VIP_V4, Site.PORT, FLOOD_DURATION, true);

            assertThat(weir.packetCount("table_full")).isPositive();
            for (int i = 0; i < idle.size(); i++) {
                assertThat(idle.get(i).requestDetails()).as("idle flow %d", i).isEqualTo(repliesBefore.get(i));
            }
            for (String vip : List.of(Site.VIP_V4, Site.VIP_V6)) {
                assertThat(ParallelClients.countByServer(
                                        BUSY_CONNECTIONS, () -> EchoClient.tcp(site.client(), vip, Site.PORT))
                                .values()
                                .stream()
                                .mapToInt(count -> count)
                                .sum())
                        .isEqualTo(BUSY_CONNECTIONS);
            }
            Measurements.report(
                    "direct return: %,d forged SYNs and ACKs, %,d found the table full; %d flows live",
                    result.syns(), weir.packetCount("table_full"), idle.size());
            idle.forEach(EchoClient::close);
        }
    }

    private static Desired dsrAndNatConfig(Site site, int... weights) {
        Group dsrGroup = Site.group(
                number -> new Endpoint(site.serverV4(number).address(), Optional.empty(), Site.PORT), weights);
        return new Desired(
                List.of(
                        Site.proxy("direct", onBothInterfaces(Site.listen(Optional.of(Site.VIP_V4))), dsrGroup)
                                .with(ProxyOption.MODE, Mode.DSR),
                        Site.proxy("nat", Site.VIP_V6, Site.group(site::serverV6, weights))),
                Settings.DEFAULT.withXdpMode(XdpMode.NATIVE));
    }
}
