package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PendingHandshakesTest {

    private final PendingHandshakes pending = new PendingHandshakes();

    private static InetAddress address(int lastOctet) {
        return InetAddress.ofLiteral("192.0.2." + lastOctet);
    }

    @Test
    void the_oldest_pending_handshake_is_evicted_when_the_limit_is_reached() {
        List<PendingHandshakes.Client> callers = new ArrayList<>();
        for (int i = 0; i < PendingHandshakes.LIMIT; i++) {
            callers.add(pending.add(address(i), () -> {}));
        }
        assertThat(callers).allSatisfy(caller -> assertThat(caller.rejection()).isEmpty());
        pending.add(address(200), () -> {});
        assertThat(callers.getFirst().rejection()).contains(LinkRefusal.CROWDED);
        assertThat(callers.get(1).rejection()).isEmpty();
        assertThat(pending.size()).isEqualTo(PendingHandshakes.LIMIT);
    }

    @Test
    void pending_handshakes_are_limited_per_source_address() {
        PendingHandshakes.Client other = pending.add(address(1), () -> {});
        List<PendingHandshakes.Client> callers = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            callers.add(pending.add(address(2), () -> {}));
        }
        assertThat(other.rejection()).isEmpty();
        assertThat(pending.size()).isEqualTo(1 + PendingHandshakes.LIMIT_PER_ADDRESS);
        assertThat(callers.getLast().rejection()).isEmpty();
    }

    @Test
    void a_connection_flood_from_unknown_addresses_does_not_evict_a_peers_pending_handshake() {
        pending.addPeer(address(1));
        PendingHandshakes.Client peer = pending.add(address(1), () -> {});
        for (int i = 0; i < 1000; i++) {
            pending.add(address(2 + i % 250), () -> {});
        }
        assertThat(peer.rejection()).isEmpty();
    }

    @Test
    void an_authenticated_connection_is_never_evicted() {
        PendingHandshakes.Client peer = pending.add(address(1), () -> {});
        pending.markVerified(peer);
        for (int i = 0; i < 100; i++) {
            pending.add(address(1), () -> {});
        }
        assertThat(peer.rejection()).isEmpty();
        assertThat(pending.size()).isEqualTo(1 + PendingHandshakes.LIMIT_PER_ADDRESS);
        pending.remove(peer);
        assertThat(pending.size()).isEqualTo(PendingHandshakes.LIMIT_PER_ADDRESS);
    }

    @Test
    void rejecting_a_pending_handshake_a_second_time_has_no_effect() {
        int[] closeCount = {0};
        PendingHandshakes.Client caller = pending.add(address(1), () -> closeCount[0]++);
        caller.reject(LinkRefusal.TIMED_OUT);
        caller.reject(LinkRefusal.CROWDED);
        assertThat(caller.rejection()).contains(LinkRefusal.TIMED_OUT);
        assertThat(closeCount[0]).isEqualTo(1);
    }
}
