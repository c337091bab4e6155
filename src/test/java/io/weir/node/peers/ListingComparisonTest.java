// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.revision.ConfigFrame;
import io.weir.engine.facts.Listing;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Simulates two nodes that exchange the hashes of their discovered target lists once a second. A difference is reported
 * after it has lasted for 20 s.
 */
class ListingComparisonTest {

    private static final NodeId PEER = new NodeId("peer");
    private static final String SOURCE = "file:web";

    /**
     * Simulates 100 seconds, and returns the seconds in which this node reports a target list mismatch.
     *
     * @param localVersion gives the version of this node's target list at each second
     * @param peerVersion gives the version of the peer's target list at each second
     */
    private static List<Integer> alarmSeconds(IntUnaryOperator localVersion, IntUnaryOperator peerVersion) {
        ListingComparison self = new ListingComparison();
        ListingComparison peer = new ListingComparison();
        return IntStream.range(0, 100)
                .filter(second -> {
                    update(self, localVersion.applyAsInt(second), second);
                    byte[] frame = new ConfigFrame.DiscoveryHashes(update(peer, peerVersion.applyAsInt(second), second))
                            .bytes();
                    self.onPeerHashes(
                            PEER,
                            ((ConfigFrame.DiscoveryHashes)
                                            ConfigFrame.read(frame).orElseThrow())
                                    .lists(),
                            second * 1000L);
                    return !self.differences(second * 1000L).isEmpty();
                })
                .boxed()
                .toList();
    }

    private static Map<String, String> update(ListingComparison node, int version, int second) {
        Listing.Member member = new Listing.Member(Endpoint.of("10.0.0.1", 100 + version), 1, 0, Optional.empty());
        return node.update(
                Map.of(SOURCE, Duration.ofSeconds(10)),
                Map.of(SOURCE, new Listing(List.of(member), Set.of())),
                Set.of(PEER),
                second * 1000L);
    }

    @Test
    void a_ten_second_lag_between_the_target_lists_of_two_nodes_raises_no_alarm() {
        assertThat(alarmSeconds(second -> second, second -> second - 10)).isEmpty();
        assertThat(alarmSeconds(second -> second - 10, second -> second)).isEmpty();
    }

    @Test
    void a_peer_with_an_outdated_target_list_causes_an_alarm_until_it_catches_up() {
        assertThat(alarmSeconds(second -> second < 30 ? 1 : 2, second -> second < 70 ? 1 : 2))
                .isEqualTo(IntStream.range(50, 70).boxed().toList());
    }

    @Test
    void an_alarm_is_raised_if_the_target_lists_of_two_nodes_differ_for_20_seconds() {
        assertThat(alarmSeconds(_ -> 1, _ -> 2)).startsWith(20).hasSize(80);
    }
}
