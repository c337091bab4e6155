// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.Site.VIP_V4;
import static io.weir.lab.Site.VIP_V6;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a server whose replies reach the load balancer on another link than the one that leads to the server. */
@LabTest
class AsymmetricRoutingTest {

    private static final String SNI_ROUTE = ":sni-routes [{:sni-hostname \"a.test\" :target \"%s\"}]";

    /** A listener on "return" makes Weir attach there. Otherwise NAT translates the replies as they leave "front". */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            :nat      | false | :tc     | "front"
            :nat      | false | :native | "front" "return"
            :nat      | true  | :tc     | "front" "return"
            :full-nat | false | :native | "front" "return"
            :full-nat | true  | :tc     | "front" "return"
            """)
    void connections_work_and_survive_a_restart(String mode, boolean hasSniRoute, String xdpMode, String interfaces)
            throws Exception {
        try (Site site = Site.twoArm(1, Site.Frames.NO_OFFLOADS)) {
            addReturnLink(site);
            Weir weir = new Weir(site.balancer(), "lb");
            String config = "{:proxies [%s %s] :settings {:pin-path \"%s\" :max-connections 1000 :xdp-mode %s}}"
                    .formatted(
                            proxy("web", VIP_V4, site.serverV4(1).toString(), mode, hasSniRoute, interfaces),
                            proxy("web6", VIP_V6, site.serverV6(1).toString(), mode, hasSniRoute, interfaces),
                            weir.pinPath(),
                            xdpMode);
            weir.runOrReconfigure(config);
            List<EchoClient> clients = new ArrayList<>();
            for (String vip : List.of(VIP_V4, VIP_V6)) {
                clients.add(site.lab().autoClose(EchoClient.tcp(site.client(), vip, Site.PORT)));
                clients.add(site.lab().autoClose(EchoClient.udp(site.client(), vip, Site.PORT)));
            }

            assertServed(clients);
            assertThat(weir.packetCount("reply_unproven")).isPositive();
            weir.stopSharedNode();
            weir.runOrReconfigure(config);
            assertServed(clients);
        }
    }

    private static void addReturnLink(Site site) {
        Host server = site.serverHost(1);
        site.lab().link(site.balancer(), "return", server, "eth1").withoutOffloads();
        site.balancer().address("return", "10.81.1.1/24", "fd81:1::1/64");
        site.balancer().sysctl("net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.return.rp_filter=0");
        server.address("eth1", "10.81.1.2/24", "fd81:1::2/64");
        server.sysctl("net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.eth0.rp_filter=0");
        // Replies go to the client in NAT, and to the load balancer's own address in full NAT. Without "src", the UDP
        // server would answer from its address on the return link.
        for (String destination : List.of(Site.CLIENT_V4, "10.80.1.1")) {
            server.ip("route add " + destination + " via 10.81.1.1 src 10.80.1.2");
        }
        for (String destination : List.of(Site.CLIENT_V6, "fd80:1::1")) {
            server.ip("route add " + destination + " via fd81:1::1 src fd80:1::2");
        }
    }

    private static String proxy(
            String name, String vip, String target, String mode, boolean hasSniRoute, String interfaces) {
        return """
                {:name "%s" :listen {:interfaces [%s] :address "%s" :port %d :protocols [:tcp :udp]}
                 :mode %s :default-target "%s" %s}
                """.formatted(
                        name, interfaces, vip, Site.PORT, mode, target, hasSniRoute ? SNI_ROUTE.formatted(target) : "");
    }

    private static void assertServed(List<EchoClient> clients) throws IOException {
        for (EchoClient client : clients) {
            assertThat(client.requestDetails().server()).isEqualTo(Site.serverName(1));
        }
    }
}
