package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PendingHandshakesTest {

    private final PendingHandshakes pending = new PendingHandshakes();

    private static InetAddress address(int last) {
        return InetAddress.ofLiteral("192.0.2." + last);
    }

    @Test
    void the_oldest_pending_handshake_is_evicted_when_the_limit_is_reached() {
        List<PendingHandshakes.Caller> callers = new ArrayList<>();
        for (int i = 0; i < PendingHandshakes.LIMIT; i++) {
            callers.add(pending.enter(address(i), () -> {}));
        }
        assertThat(callers).allSatisfy(caller -> assertThat(caller.rejection()).isEmpty());
        pending.enter(address(200), () -> {});
        assertThat(callers.getFirst().rejection()).contains(LinkRefusal.CROWDED);
        assertThat(callers.get(1).rejection()).isEmpty();
        assertThat(pending.waiting()).isEqualTo(PendingHandshakes.LIMIT);
    }

    @Test
    void pending_handshakes_are_limited_per_source_address() {
        PendingHandshakes.Caller other = pending.enter(address(1), () -> {});
        List<PendingHandshakes.Caller> callers = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            callers.add(pending.enter(address(2), () -> {}));
        }
        assertThat(other.rejection()).isEmpty();
        assertThat(pending.waiting()).isEqualTo(1 + PendingHandshakes.LIMIT_PER_ADDRESS);
        assertThat(callers.getLast().rejection()).isEmpty();
    }

    @Test
    void a_connection_flood_from_unknown_addresses_does_not_evict_a_peers_pending_handshake() {
        pending.addPeer(address(1));
        PendingHandshakes.Caller peer = pending.enter(address(1), () -> {});
        for (int i = 0; i < 1000; i++) {
            pending.enter(address(2 + i % 250), () -> {});
        }
        assertThat(peer.rejection()).isEmpty();
    }

    @Test
    void an_authenticated_connection_is_never_evicted() {
        PendingHandshakes.Caller peer = pending.enter(address(1), () -> {});
        pending.prove(peer);
        for (int i = 0; i < 100; i++) {
            pending.enter(address(1), () -> {});
        }
        assertThat(peer.rejection()).isEmpty();
        assertThat(pending.waiting()).isEqualTo(1 + PendingHandshakes.LIMIT_PER_ADDRESS);
        pending.leave(peer);
        assertThat(pending.waiting()).isEqualTo(PendingHandshakes.LIMIT_PER_ADDRESS);
    }

    @Test
    void rejecting_a_pending_handshake_a_second_time_has_no_effect() {
        int[] hungUp = {0};
        PendingHandshakes.Caller caller = pending.enter(address(1), () -> hungUp[0]++);
        caller.reject(LinkRefusal.TIMED_OUT);
        caller.reject(LinkRefusal.CROWDED);
        assertThat(caller.rejection()).contains(LinkRefusal.TIMED_OUT);
        assertThat(hungUp[0]).isEqualTo(1);
    }
}
