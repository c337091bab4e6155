// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.Site.CLIENT_V6;
import static io.weir.lab.Site.VIP_V6;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Settings;
import io.weir.testing.LabTest;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/**
 * Tests the first moments after a failover, in which Linux has assigned an IPv6 VIP but has not yet added its local
 * route. The test prolongs that state by deleting the route.
 */
@LabTest
class NewIpv6VipTest {

    private static final String BALANCER_MAC = "02:00:00:00:00:01";

    @Test
    void an_on_link_client_is_resolved_again_as_soon_as_the_vip_is_local() throws Exception {
        try (Site site = Site.twoArm(1, Site.Frames.OFFLOADED)) {
            Host balancer = site.balancer();
            balancer.ip("link set front address " + BALANCER_MAC);
            // The kernel's own retry must not come in time.
            balancer.sysctl("net.ipv6.neigh.front.retrans_time_ms=600000");
            // A solicitation from the client would tell the balancer the client's MAC address.
            site.client().ip("neighbour replace " + VIP_V6 + " lladdr " + BALANCER_MAC + " dev eth0 nud permanent");
            new Weir(balancer, "lb").run(site.desired(Settings.DEFAULT.withMaxConnections(1000), 1));
            String localRoute = "local " + VIP_V6 + " dev front table local";
            balancer.ip("route delete " + localRoute);

            FutureTask<String> answeringServer = new FutureTask<>(() -> {
                try (EchoClient client = EchoClient.tcp(site.client(), VIP_V6, Site.PORT)) {
                    return client.request();
                }
            });
            Thread.ofPlatform().daemon().start(answeringServer);
            Await.until(
                    "the client's neighbour advertisement is lost",
                    () -> balancer.ip("neighbour show " + CLIENT_V6).contains("INCOMPLETE"));
            // Like the kernel, add the route and report the address.
            balancer.ip("route add " + localRoute, "address replace " + VIP_V6 + "/128 dev front nodad");

            assertThat(answeringServer.get()).isEqualTo(Site.serverName(1));
        }
    }
}
