// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.link.PeerAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests which addresses readiness and {@code weir cluster sync} wait for. */
class JoiningAddressesTest {

    private static final PeerAddress SELF = new PeerAddress("192.0.2.1", 7946);
    private static final PeerAddress PEER = new PeerAddress("192.0.2.2", 7946);
    private static final PeerAddress SEED = new PeerAddress("lb-2.example", 7946);
    private static final long TIMEOUT = PeerSearch.JOIN_TIMEOUT.toNanos();

    private final Set<PeerAddress> members = new HashSet<>();
    private final Aliases aliases = new Aliases(SELF, members::contains);
    private final PeerSearch search = new PeerSearch(List.of(SEED), SELF, aliases, Duration.ofSeconds(10));

    @Test
    void an_address_that_accepts_connections_but_never_joins_is_awaited_only_until_the_timeout() {
        assertThat(search.joining(_ -> false, 0)).containsExactly(SEED);
        assertThat(search.joining(_ -> false, TIMEOUT - 1)).containsExactly(SEED);
        assertThat(search.joining(_ -> false, TIMEOUT)).isEmpty();
    }

    @Test
    void the_timeout_restarts_after_the_address_has_refused_a_connection() {
        assertThat(search.joining(_ -> false, 0)).containsExactly(SEED);
        assertThat(search.joining(_ -> true, TIMEOUT)).isEmpty();
        assertThat(search.joining(_ -> false, TIMEOUT + 1)).containsExactly(SEED);
    }

    @Test
    void the_host_name_of_a_member_is_not_awaited_when_its_alias_has_expired() {
        aliases.answered(SEED, PEER, 0);
        members.add(PEER);
        assertThat(search.joining(_ -> false, Aliases.VALID_NANOS)).isEmpty();
    }

    @Test
    void a_node_with_a_host_name_is_listed_once_under_its_advertised_address() {
        aliases.answered(SEED, PEER, 0);
        search.met(PEER);
        assertThat(search.joining(_ -> false, 0)).containsExactly(PEER);
    }
}
