// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.Site.CLIENT_V6;
import static io.weir.lab.Site.VIP_V6;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the first moments after a failover, in which Linux has assigned an IPv6 VIP but has not yet added its local
 * route. The test prolongs that state by deleting the route.
 */
@LabTest
class NewIpv6VipTest {

    private static final String BALANCER_MAC = "02:00:00:00:00:01";

    @ParameterizedTest
    @ValueSource(
            strings = {
                ":mode :nat",
                ":mode :nat :proxy-protocol :v1",
                ":mode :full-nat",
                ":mode :full-nat :proxy-protocol :v1",
                ":mode :full-nat :sni-routes [{:sni-hostname \"a.test\" :target \"[fd80:1::2]:8443\"}]"
            })
    void an_on_link_client_is_resolved_again_as_soon_as_the_vip_is_local(String proxyOptions) throws Exception {
        try (Site site = Site.twoArm(1, Site.Frames.OFFLOADED)) {
            Host balancer = site.balancer();
            balancer.ip("link set front address " + BALANCER_MAC);
            // The kernel's own retry must not come in time.
            balancer.sysctl("net.ipv6.neigh.front.retrans_time_ms=600000");
            // A solicitation from the client would tell the balancer the client's MAC address.
            site.client().ip("neighbour replace " + VIP_V6 + " lladdr " + BALANCER_MAC + " dev eth0 nud permanent");
            startWeir(site, proxyOptions);
            String localRoute = "local " + VIP_V6 + " dev front table local";
            balancer.ip("route delete " + localRoute);

            FutureTask<String> firstReply = new FutureTask<>(() -> {
                try (EchoClient client = EchoClient.tcp(site.client(), VIP_V6, Site.PORT)) {
                    return client.exchange("hello");
                }
            });
            Thread.ofPlatform().daemon().start(firstReply);
            Await.until(
                    "the client's neighbour advertisement is lost",
                    () -> balancer.ip("neighbour show " + CLIENT_V6).contains("INCOMPLETE"));
            // Like the kernel, add the route and report the address.
            balancer.ip("route add " + localRoute, "address replace " + VIP_V6 + "/128 dev front nodad");

            // The server echoes the first line that it receives.
            String firstLine = proxyOptions.contains(":proxy-protocol") ? " PROXY TCP6 " + CLIENT_V6 : " hello";
            assertThat(firstReply.get()).startsWith(Site.serverName(1) + " ").contains(firstLine);
        }
    }

    private static void startWeir(Site site, String proxyOptions) {
        Weir weir = new Weir(site.balancer(), "lb");
        String config = """
                {:proxies [{:name "web" :listen {:address "%s" :port %d} :default-target "%s" %s}]
                 :settings {:pin-path "%s" :max-connections 1000}}
                """.formatted(VIP_V6, Site.PORT, site.serverV6(1), proxyOptions, weir.pinPath());
        weir.launch(config).awaitLine(line -> line.contains(" ready: "));
    }
}
