package io.weir.node.problems;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Outage;
import io.weir.node.host.Forwarding;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ForwardingOffTest {

    @ParameterizedTest
    @CsvSource(textBlock = """
            # targets,                  switched off,      reported, unready, releases the VIPs
            10.0.0.1,                   ipv4/conf/eth0,    true,  true,    true
            2001:db8::1,                ipv6/conf/all,     true,  true,    true
            2001:db8::1,                ipv6/conf/eth0,    true,  true,    true
            10.0.0.1,                   ipv4/conf/eth1,    true,  true,    false
            10.0.0.1 2001:db8::1,       ipv6/conf/all,     true,  true,    false
            10.0.0.1 127.0.0.1,         ipv4/conf/eth0,    true,  true,    false
            10.0.0.1,                   ipv4/conf/vrrp.51, true,  false,   false
            10.0.0.1,                   ipv6/conf/all,     false, false,   false
            10.0.0.1,                   ipv4/conf/eth2,    false, false,   false
            127.0.0.1 192.0.2.251,      ipv4/conf/eth0,    false, false,   false
            """)
    void a_node_releases_its_vips_only_if_it_cannot_forward_any_traffic(
            String targets, String disabledScope, boolean isReported, boolean isUnready, boolean releasesVips) {
        Forwarding forwarding = new Forwarding(
                name -> name.equals(disabledScope + "/forwarding") ? "0" : "1",
                name -> name.equals("eth0") ? List.of("vrrp.51") : List.of());
        ForwardingOff detector = new ForwardingOff();

        List<Outage> problems = detector.find(Hosts.node("", targets.split(" ")), forwarding, Hosts.host());

        String text = "IP forwarding is off: sysctl -w net/" + disabledScope + "/forwarding=1";
        assertThat(problems).map(Outage::text).isEqualTo(isReported ? List.of(text) : List.of());
        assertThat(problems.stream().anyMatch(Outage::unready)).isEqualTo(isUnready);
        assertThat(detector.totalFailure().isPresent()).isEqualTo(releasesVips);
    }
}
