package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.NetworkNamespace;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each VIP is searched for in the host's subnets, so the VIPs' own /32 and /128 prefixes must not count as subnets. */
@LabTest
class HostSubnetsTest {

    private static final Cidr SUBNET = Cidr.parse("192.0.2.0/24");

    @AutoClose
    private final Namespaces namespaces = new Namespaces("subnets");

    @BeforeEach
    void addAddresses() {
        namespaces.create("lb");
        namespaces.run("lb", """
                ip link add front type veth peer name routed
                for address in 192.0.2.1/24 192.0.2.80/32 2001:db8::80/128; do ip address add $address dev front; done
                for address in 203.0.113.2/32 203.0.113.1/32; do ip address add $address dev routed; done
                """);
    }

    @Test
    void an_interface_keeps_one_host_prefix_only_if_it_has_no_subnet() throws Exception {
        assertThat(NetworkNamespace.run(namespaces.path("lb"), HostListeners::networks))
                .isEqualTo(Map.of("front", Set.of(SUBNET), "routed", Set.of(Cidr.parse("203.0.113.1"))));
    }

    @Test
    void a_routed_vip_is_not_on_link_even_while_it_is_assigned() throws Exception {
        HostAddresses host = NetworkNamespace.run(namespaces.path("lb"), HostAddresses::read);

        assertThat(host.networks()).containsExactly(SUBNET);
        assertThat(host.isOnLink(IpAddress.parse("192.0.2.81"))).isTrue();
        assertThat(host.isOnLink(IpAddress.parse("203.0.113.2"))).isFalse();
    }
}
