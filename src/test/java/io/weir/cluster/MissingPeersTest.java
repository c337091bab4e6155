package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.PeerAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MissingPeersTest {

    private static PeerAddress address(int lastOctet) {
        return new PeerAddress("192.0.2." + lastOctet, 7946);
    }

    private final PeerSearch search = new PeerSearch(
            List.of(address(2), address(3)), address(1), new Aliases(address(1), _ -> false), Duration.ZERO);

    private Set<PeerAddress> dialedAddresses(Set<PeerAddress> members) {
        Set<PeerAddress> dialed = new HashSet<>();
        for (int i = 0; i < 20; i++) {
            dialed.addAll(search.nextMissing(members::contains));
        }
        return dialed;
    }

    @Test
    void seed_addresses_that_have_not_joined_the_cluster_are_retried_indefinitely() {
        assertThat(dialedAddresses(Set.of(address(2)))).containsExactly(address(3));
    }

    @Test
    void the_address_of_a_lost_peer_is_retried_like_a_seed_address() {
        search.remember(address(9));
        assertThat(dialedAddresses(Set.of())).containsExactlyInAnyOrder(address(2), address(3), address(9));
    }

    /** The new seed list includes the node's own address, {@code address(1)}, which the node must not contact. */
    @Test
    void a_new_seed_list_replaces_the_old_one() {
        search.seeds(List.of(address(1), address(3), address(4)));
        assertThat(dialedAddresses(Set.of())).containsExactlyInAnyOrder(address(3), address(4));
    }

    @Test
    void a_node_does_not_redial_connected_peers() {
        search.remember(address(1));
        assertThat(dialedAddresses(Set.of(address(2), address(3)))).isEmpty();
    }

    @Test
    void only_the_most_recent_256_peers_are_remembered() {
        for (int i = 0; i < 1000; i++) {
            search.remember(new PeerAddress("192.0.2.9", 1 + i));
        }
        Set<PeerAddress> dialed = new HashSet<>();
        for (int i = 0; i < 1000; i++) {
            dialed.addAll(search.nextMissing(_ -> false));
        }
        assertThat(dialed).hasSize(2 + 256).contains(new PeerAddress("192.0.2.9", 1000));
    }

    @Test
    void a_node_never_stops_dialing_its_configured_peers() {
        search.remember(address(9));

        search.forget(address(3));
        search.forget(address(9));

        assertThat(dialedAddresses(Set.of())).containsExactlyInAnyOrder(address(2), address(3));
        assertThat(search.seeds()).containsExactly(address(2));
        search.remember(address(3));
        assertThat(search.seeds()).containsExactly(address(2), address(3));
    }
}
