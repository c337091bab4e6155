// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.BgpStatus;
import io.weir.model.BgpStatus.Session;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BirdTest {

    private static final Session UP = new Session("spine", "10.0.0.254", "established", List.of(), "");
    private static final Session DOWN =
            new Session("leaf", "fe80::1%eth0", "active", List.of(), "Socket: Connection refused");

    @Test
    void parser_returns_bgp_sessions_and_skips_other_protocols() {
        assertThat(Bird.parse("""
                Name       Proto      Table      State  Since         Info
                vips_ipv4  Kernel     master4    up     10:00:00.000
                  Channel ipv4
                    Routes:         2 imported, 7 exported, 2 preferred

                spine      BGP        ---        up     10:00:01.000  Established
                  BGP state:          Established
                    Neighbor address: 10.0.0.254
                  Channel ipv4
                    Routes:         0 imported, 2 exported, 0 preferred
                  Channel ipv6
                    Routes:         0 imported, 4 filtered, 1 exported, 0 preferred

                leaf       BGP        ---        start  10:00:00.000  Active        Socket: Connection refused
                  BGP state:          Active
                    Neighbor address: fe80::1%eth0
                    Last error:       Socket: Connection refused
                """)).containsExactly(UP, DOWN);
    }

    @Test
    void a_missing_or_unresponsive_BIRD_daemon_gives_a_helpful_error(@TempDir Path directory) throws Exception {
        Path socket = directory.resolve("bird.ctl");
        assertThatThrownBy(() -> Bird.sessions(socket, List.of())).hasMessageEndingWith("systemctl restart bird");
        try (ServerSocketChannel unresponsive = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            unresponsive.bind(UnixDomainSocketAddress.of(socket));
            assertThatThrownBy(() -> Bird.sessions(socket, List.of())).hasMessageContaining("silent for 2 s");
        }
    }

    @Test
    void a_problem_is_reported_if_a_bgp_session_is_down_or_BIRD_does_not_announce_a_VIP() {
        List<BgpStatus.Vip> vips = List.of(new BgpStatus.Vip(IpAddress.parse("192.0.2.10"), Optional.empty()));
        Session exporting = new Session("spine", "10.0.0.254", "established", Bird.ownRoutes("""
Table master4:
192.0.2.10/32        blackhole [vips_ipv4 10:00:00.000] * (10)
10.0.0.0/8           blackhole [aggregate 10:00:00.000] * (200)
2001:db8::/32        blackhole [aggregate 10:00:00.000] * (200)
""", List.of()), "");

        assertThat(exporting.exported()).containsExactly("192.0.2.10");
        assertThat(new BgpStatus(vips, List.of(exporting), Optional.empty()).outages())
                .isEmpty();
        assertThat(new BgpStatus(vips, List.of(exporting, DOWN), Optional.empty()).outages())
                .extracting(Outage::subject)
                .containsExactly("leaf");
        for (List<Session> sessions : List.of(List.of(UP), List.<Session>of())) {
            assertThat(new BgpStatus(vips, sessions, Optional.empty()).outages())
                    .singleElement()
                    .extracting(Outage::text)
                    .asString()
                    .startsWith("BIRD does not announce the VIP 192.0.2.10");
        }
    }

    @Test
    void a_problem_is_reported_if_BIRD_does_not_announce_a_source_prefix() {
        List<Cidr> prefixes = List.of(Cidr.parse("10.9.0.1/32"), Cidr.parse("10.9.0.0/28"));
        List<BgpStatus.Source> sources = prefixes.stream()
                .map(prefix -> new BgpStatus.Source(prefix, Optional.empty()))
                .toList();
        Function<String, List<Outage>> outages = routes -> new BgpStatus(
                        List.of(),
                        List.of(new Session(
                                "spine", "10.0.0.254", "established", Bird.ownRoutes(routes, prefixes), "")),
                        Optional.empty())
                .withSources(sources)
                .outages();
        String hostRoute = "10.9.0.1/32          blackhole [vips_ipv4 10:00:00.000] * (10)\n";

        assertThat(outages.apply(hostRoute + "10.9.0.0/28          blackhole [vips_ipv4 10:00:00.000] * (10)\n"))
                .isEmpty();
        assertThat(outages.apply(hostRoute))
                .singleElement()
                .extracting(Outage::text)
                .asString()
                .startsWith("BIRD does not announce the source prefix 10.9.0.0/28");
    }
}
