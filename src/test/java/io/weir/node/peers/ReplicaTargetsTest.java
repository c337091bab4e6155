// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.Conditions;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.testing.EdnFixtures;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a node adds the targets of replicated connections to its BPF target map. */
class ReplicaTargetsTest {

    private static final String PROXIES = """
            {:name "web" :listen {:address "192.0.2.1" :port 80} :default-target ["10.0.0.1:80"]}
            {:name "reset" :listen {:address "192.0.2.2" :port 80} :on-unhealthy :reset :default-target ["10.0.0.1:80"]}
            {:name "range" :listen {:address "192.0.2.3" :ports [80 81]} :default-target [{:ip "10.0.0.1"}]}""";

    private static final Endpoint USED_TARGET = Endpoint.of("10.0.0.8", 80);

    private final List<Event.Fact> events = new ArrayList<>();
    private final ReplicaTargets targets = new ReplicaTargets(
            events::add,
            candidates -> candidates.stream().filter(USED_TARGET::equals).collect(Collectors.toSet()));

    private static Snapshot snapshot(Map<Integer, Endpoint> indices) {
        List<Snapshot.ProxyStatus> proxies = EdnFixtures.desired(PROXIES, "").proxies().stream()
                .map(proxy -> new Snapshot.ProxyStatus(proxy, 1, List.of(), List.of()))
                .toList();
        return new Snapshot(
                1,
                true,
                Optional.empty(),
                proxies,
                List.of(),
                indices,
                Map.of(),
                Conditions.NONE,
                Optional.empty(),
                0,
                0);
    }

    @ParameterizedTest
    @CsvSource({
        "TCP, web,   10.0.0.9,  80, 10.0.0.9:80",
        "TCP, range, 10.0.0.9,  80, 10.0.0.9:any",
        "TCP, range, 10.0.0.9,  90, 10.0.0.9:90",
        "UDP, web,   10.0.0.9,  80, ''",
        "TCP, other, 10.0.0.9,  80, ''",
        "TCP, reset, 10.0.0.9,  80, ''",
        "TCP, web,   127.0.0.1, 80, ''",
        "TCP, web,   fe80::1%eth0, 80, ''"
    })
    void the_targets_of_replicated_tcp_flows_are_reported_to_the_engine(
            Protocol protocol, String proxy, String address, int port, String expected) {
        Flow.Peer client = new Flow.Peer(Endpoint.of("198.51.100.1", 1).address(), 40_000);
        Flow.Peer vip = new Flow.Peer(Endpoint.of("192.0.2.1", 80).address(), 80);
        FlowRecord flow =
                new FlowRecord(protocol, client, vip, Endpoint.of(address, port), proxy, Duration.ZERO, Duration.ZERO);

        targets.onReplicasStored(List.of(flow), snapshot(Map.of()));

        assertThat(events.stream()
                        .flatMap(event -> ((Event.ReplicasStored) event).targets().stream())
                        .map(Endpoint::toString)
                        .collect(Collectors.joining(" ")))
                .isEqualTo(expected);
    }

    @Test
    void a_removed_target_is_restored_in_the_bpf_map_if_replicated_flows_still_use_it() {
        Snapshot before = snapshot(Map.of(1, USED_TARGET, 2, Endpoint.of("10.0.0.9", 80)));

        targets.onTargetsChanged(before, snapshot(Map.of(1, USED_TARGET)));
        assertThat(events).isEmpty();

        targets.onTargetsChanged(before, snapshot(Map.of()));
        assertThat(events).containsExactly(new Event.ReplicasStored(Set.of(USED_TARGET)));
    }
}
