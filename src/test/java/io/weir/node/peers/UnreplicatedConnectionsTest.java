// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static io.weir.node.peers.UnreplicatedConnections.PROBING_PERIOD;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Destination;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.policy.Weights;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnreplicatedConnectionsTest {

    private static final IpAddress OWN_ADDRESS = IpAddress.parse("192.0.2.2");
    private static final IpAddress VIP = IpAddress.parse("192.0.2.80");
    private static final Flow.Peer TARGET = new Flow.Peer(IpAddress.parse("10.0.0.1"), 8080);
    private static final String WEB = ":listen {:address \"192.0.2.80\" :port 80} :default-target [\"10.0.0.1:8080\"]";

    private final UnreplicatedConnections connections = new UnreplicatedConnections();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            :listen {:address "192.0.2.9" :ports [80 81]} :default-target ["10.0.0.1:8080"]            | 192.0.2.9:80 192.0.2.9:81
            :listen {:address "192.0.2.9" :ports ["8000-9000"]} :default-target [{:ip "10.0.0.1"}]     | 192.0.2.9:8080
            :listen {:interfaces ["eth0"] :port 80} :default-target ["10.0.0.1:8080"]                  | 192.0.2.80:80
            :listen {:address "192.0.2.9" :ports ["7000-8000"]} :default-target [{:ip "10.0.0.1"}]     | ''
            :listen {:address "192.0.2.9" :port 80} :default-target ["10.0.0.1:80" "10.0.0.2:8080"]    | ''
            :listen {:address "192.0.2.9" :port 80 :protocols [:udp]} :default-target ["10.0.0.1:8080"] | ''
            :listen {:address "192.0.2.9" :port 80} :mode :full-nat :default-target ["10.0.0.1:8080"]  | ''
            """)
    void a_client_is_probed_from_each_nat_listener_that_leads_to_the_target(String proxy, String expected) {
        failOver();
        assertThat(String.join(" ", listeners(proxy, 0))).isEqualTo(expected);
    }

    @Test
    void a_large_port_range_with_one_target_port_gets_a_limited_number_of_probes() {
        failOver();
        String proxy = ":listen {:address \"192.0.2.9\" :ports [\"1000-9000\"]} :default-target [\"10.0.0.1:8080\"]";
        assertThat(listeners(proxy, 0)).hasSize(UnreplicatedConnections.MAX_LISTENERS);
    }

    @Test
    void addresses_present_at_startup_do_not_start_probing() {
        connections.updateAddresses(Set.of(OWN_ADDRESS, VIP), 0);
        assertThat(listeners(WEB, 0)).isEmpty();
    }

    @Test
    void probing_ends_after_the_probing_period() {
        failOver();
        assertThat(listeners(WEB, PROBING_PERIOD.toNanos())).containsExactly("192.0.2.80:80");
        assertThat(listeners(WEB, PROBING_PERIOD.toNanos() + 1)).isEmpty();
    }

    @Test
    void probing_ends_when_the_vip_leaves() {
        failOver();
        connections.updateAddresses(Set.of(OWN_ADDRESS), 0);
        assertThat(listeners(WEB, 0)).isEmpty();
    }

    private void failOver() {
        connections.updateAddresses(Set.of(OWN_ADDRESS), 0);
        connections.updateAddresses(Set.of(OWN_ADDRESS, VIP), 0);
    }

    private List<String> listeners(String proxyKeys, long nowNanos) {
        Proxy proxy = ConfigFile.parse("{:proxies [{:name \"web\" " + proxyKeys + "}]}", "test")
                .proxies()
                .getFirst();
        List<TargetStatus> targets = proxy.targets()
                .map(target -> new TargetStatus(
                        target,
                        Optional.of(((Destination.Fixed) target.destination()).endpoint()),
                        1,
                        1,
                        new Weights.Reason.Configured()))
                .toList();
        return connections
                .listenersOf(TARGET, List.of(new ProxyStatus(proxy, 1, targets, List.of())), nowNanos)
                .stream()
                .map(vip -> vip.address() + ":" + vip.port())
                .toList();
    }
}
