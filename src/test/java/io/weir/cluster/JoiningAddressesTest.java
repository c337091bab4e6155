// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.PeerAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests which peers a node still expects to join the cluster. The readiness check and {@code weir cluster sync} wait
 * for these peers.
 */
class JoiningAddressesTest {

    private static final PeerAddress SELF = new PeerAddress("192.0.2.1", 7946);
    private static final PeerAddress PEER = new PeerAddress("192.0.2.2", 7946);
    private static final PeerAddress SEED = new PeerAddress("lb-2.example", 7946);
    private static final long TIMEOUT_NANOS = PeerSearch.JOIN_TIMEOUT.toNanos();

    private final Set<PeerAddress> members = new HashSet<>();
    private final Aliases aliases = new Aliases(SELF, members::contains);
    private final PeerSearch search = new PeerSearch(List.of(SEED), SELF, aliases, Duration.ofSeconds(10));

    @Test
    void a_node_stops_waiting_for_a_seed_node_that_does_not_join_within_the_timeout() {
        assertThat(search.joining(_ -> false, 0)).containsExactly(SEED);
        assertThat(search.joining(_ -> false, TIMEOUT_NANOS - 1)).containsExactly(SEED);
        assertThat(search.joining(_ -> false, TIMEOUT_NANOS)).isEmpty();
    }

    @Test
    void a_refused_connection_to_a_seed_resets_the_join_timeout() {
        assertThat(search.joining(_ -> false, 0)).containsExactly(SEED);
        assertThat(search.joining(_ -> true, TIMEOUT_NANOS)).isEmpty();
        assertThat(search.joining(_ -> false, TIMEOUT_NANOS + 1)).containsExactly(SEED);
    }

    @Test
    void a_node_does_not_wait_for_a_seed_that_has_already_joined_under_another_address() {
        // SEED is a host name for PEER, which has already joined.
        aliases.learn(SEED, PEER, 0);
        members.add(PEER);
        assertThat(search.joining(_ -> false, Aliases.TTL_NANOS)).isEmpty();
    }

    @Test
    void a_joining_node_is_listed_by_its_advertised_address_not_its_host_name() {
        aliases.learn(SEED, PEER, 0);
        search.remember(PEER);
        assertThat(search.joining(_ -> false, 0)).containsExactly(PEER);
    }
}
