// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.testing.LabTest;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the script {@code weir-vips}, which keepalived runs to announce VIPs to the neighbours. */
@LabTest
class VipAnnouncementTest {

    private static final String MASTER_MAC = "02:00:00:00:00:01";
    private static final String OTHER_MASTER_MAC = "02:00:00:00:00:02";
    private static final List<String> VIPS = List.of("192.0.2.81", "2001:db8::81");

    @Test
    void each_VIP_announcement_corrects_stale_ipv4_and_ipv6_neighbour_entries() {
        try (Lab lab = new Lab()) {
            Host master = lab.host("master");
            Host router = lab.host("router");
            lab.link(master, "eth0", router, "eth0");
            master.run("ip link set eth0 address " + MASTER_MAC);
            master.address("eth0", "192.0.2.1/24", "2001:db8::1/64", "192.0.2.80/32");
            router.address("eth0", "192.0.2.254/24", "2001:db8::254/64");
            Path runDirectory = lab.file("run");
            master.run("mkdir -p " + runDirectory + "/weir/vips");
            lab.write("run/weir/vips/pins", "192.0.2.81/32 eth0\n2001:db8::81/128 eth0\n");
            String script = "unshare --mount sh -ec 'mount --bind %s /run; bash %s /pins 192.0.2.80'"
                    .formatted(runDirectory, Path.of("cluster-config/weir-vips").toAbsolutePath());

            for (String announcement : List.of("first", "repeated")) {
                VIPS.forEach(vip -> router.run(
                        "ip neighbour replace " + vip + " lladdr " + OTHER_MASTER_MAC + " nud stale dev eth0"));
                Await.until("the router has the " + announcement + " announcement", () -> {
                    master.run(script);
                    return VIPS.stream()
                            .allMatch(vip ->
                                    router.run("ip neighbour show " + vip).contains(MASTER_MAC));
                });
            }
        }
    }
}
