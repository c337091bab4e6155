package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cluster.Member.State;
import io.weir.cluster.link.LinkHandler.DialResult;
import io.weir.cluster.link.PeerAddress;
import io.weir.engine.Notice.MemberChange;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class RosterTest {

    private static final NodeId LB1 = new NodeId("lb-1");
    private static final NodeId LB2 = new NodeId("lb-2");
    private static final UUID BOOT_ID = new UUID(0, 1);
    private static final UUID LATER_BOOT_ID = new UUID(0, 2);
    private static final PeerAddress ADDRESS = new PeerAddress("192.0.2.2", 7946);
    private static final PeerAddress OTHER_ADDRESS = new PeerAddress("192.0.2.3", 7946);

    private final Roster peers = new Roster(LB1);

    private State state() {
        return peers.snapshot(0).getFirst().state();
    }

    @Test
    void adding_a_node_twice_causes_only_one_join_event() {
        assertThat(peers.added(LB2, BOOT_ID, ADDRESS, 0))
                .containsExactly(new MembershipEvent(MemberChange.JOIN, LB2, BOOT_ID, ADDRESS));
        assertThat(peers.added(LB2, BOOT_ID, ADDRESS, 0)).isEmpty();
        assertThat(peers.address(LB2)).contains(ADDRESS);
    }

    @Test
    void a_suspected_node_recovers_only_by_announcing_a_higher_incarnation_number() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.suspect(BOOT_ID, 0, 0))
                .containsExactly(new MembershipEvent(MemberChange.SUSPECT, LB2, BOOT_ID, ADDRESS));
        assertThat(peers.alive(BOOT_ID, 0, 0)).as("same incarnation number").isEmpty();
        assertThat(peers.alive(BOOT_ID, 1, 0))
                .containsExactly(new MembershipEvent(MemberChange.RECOVER, LB2, BOOT_ID, ADDRESS));
        assertThat(peers.suspect(BOOT_ID, 0, 0)).as("outdated suspicion").isEmpty();
        assertThat(state()).isEqualTo(State.ALIVE);
    }

    @Test
    void a_connection_to_a_cluster_member_is_refused_if_the_wrong_node_answers() {
        NodeId lb3 = new NodeId("lb-3");
        PeerAddress newAddress = new PeerAddress("192.0.2.9", 7946);
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        peers.added(lb3, LATER_BOOT_ID, OTHER_ADDRESS, 0);
        assertThat(peers.checkDialed(ADDRESS, LB2, ADDRESS)).isEqualTo(DialResult.WANTED);
        assertThat(peers.checkDialed(ADDRESS, LB2, newAddress))
                .as("lb-2 has a new address")
                .isEqualTo(DialResult.WANTED);
        assertThat(peers.checkDialed(ADDRESS, lb3, ADDRESS))
                .as("lb-3 took over the address")
                .isEqualTo(DialResult.WANTED);
        assertThat(peers.checkDialed(ADDRESS, lb3, OTHER_ADDRESS)).isEqualTo(DialResult.WRONG_NODE);
        assertThat(peers.checkDialed(ADDRESS, new NodeId("lb-4"), newAddress)).isEqualTo(DialResult.WRONG_NODE);
    }

    @Test
    void a_peer_connection_through_a_vip_is_closed_if_the_peer_is_already_a_member() {
        PeerAddress vip = new PeerAddress("vip.example", 7946);
        assertThat(peers.checkDialed(vip, LB2, ADDRESS)).isEqualTo(DialResult.WANTED);
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.checkDialed(vip, LB2, ADDRESS)).isEqualTo(DialResult.MEMBER_ELSEWHERE);
        peers.removed(BOOT_ID, 0);
        assertThat(peers.checkDialed(vip, LB2, ADDRESS)).isEqualTo(DialResult.WANTED);
    }

    @Test
    void a_dead_node_can_join_again() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.removed(BOOT_ID, 5))
                .containsExactly(new MembershipEvent(MemberChange.DEAD, LB2, BOOT_ID, ADDRESS));
        assertThat(peers.address(LB2)).isEmpty();
        assertThat(peers.snapshot(12).getFirst().timeInState()).isEqualTo(Duration.ofNanos(7));
        assertThat(peers.added(LB2, LATER_BOOT_ID, ADDRESS, 6))
                .containsExactly(new MembershipEvent(MemberChange.JOIN, LB2, LATER_BOOT_ID, ADDRESS));
    }

    @Test
    void a_node_that_left_cleanly_is_not_declared_dead_later() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.leaving(BOOT_ID, 0))
                .containsExactly(new MembershipEvent(MemberChange.LEAVE, LB2, BOOT_ID, ADDRESS));
        assertThat(peers.removed(BOOT_ID, 0)).isEmpty();
        assertThat(state()).isEqualTo(State.LEFT);
    }

    @Test
    void a_node_that_restarts_at_the_same_address_is_not_declared_dead() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.added(LB2, LATER_BOOT_ID, ADDRESS, 0))
                .containsExactly(new MembershipEvent(MemberChange.RESTART, LB2, LATER_BOOT_ID, ADDRESS));
        assertThat(peers.removed(BOOT_ID, 0)).isEmpty();
        assertThat(state()).isEqualTo(State.ALIVE);
    }

    /**
     * During a restart, the failure detector may remove a node's old process before the new process joins. The node
     * must not be declared dead at that point.
     */
    @Test
    void a_restarting_node_gets_time_to_rejoin_before_it_is_declared_dead() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        peers.onHandshake(LB2, LATER_BOOT_ID, ADDRESS);
        assertThat(peers.removed(BOOT_ID, 0)).isEmpty();
        assertThat(peers.expire(Roster.REJOIN_TIMEOUT_NANOS)).isEmpty();
        assertThat(peers.added(LB2, LATER_BOOT_ID, ADDRESS, 0))
                .containsExactly(new MembershipEvent(MemberChange.RESTART, LB2, LATER_BOOT_ID, ADDRESS));
        assertThat(peers.expire(10 * Roster.REJOIN_TIMEOUT_NANOS)).isEmpty();

        peers.onHandshake(LB2, new UUID(0, 3), ADDRESS);
        peers.removed(LATER_BOOT_ID, 0);
        assertThat(peers.expire(Roster.REJOIN_TIMEOUT_NANOS + 1))
                .containsExactly(new MembershipEvent(MemberChange.DEAD, LB2, LATER_BOOT_ID, ADDRESS));
    }

    @Test
    void a_node_with_a_duplicate_name_joins_only_after_the_original_node_dies() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.added(LB2, LATER_BOOT_ID, OTHER_ADDRESS, 0))
                .containsExactly(new MembershipEvent(MemberChange.NAME_TAKEN, LB2, LATER_BOOT_ID, OTHER_ADDRESS));
        assertThat(peers.address(LB2)).contains(ADDRESS);
        assertThat(peers.removed(BOOT_ID, 0))
                .containsExactly(
                        new MembershipEvent(MemberChange.DEAD, LB2, BOOT_ID, ADDRESS),
                        new MembershipEvent(MemberChange.JOIN, LB2, LATER_BOOT_ID, OTHER_ADDRESS));
        assertThat(peers.address(LB2)).contains(OTHER_ADDRESS);
    }

    @Test
    void a_node_at_another_address_cannot_take_the_name_of_a_live_node() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        assertThat(peers.isTaken(LB2, LATER_BOOT_ID, OTHER_ADDRESS)).isTrue();
        assertThat(peers.isTaken(LB2, LATER_BOOT_ID, ADDRESS)).isFalse();
        assertThat(peers.isTaken(LB2, BOOT_ID, ADDRESS)).isFalse();
        peers.removed(BOOT_ID, 0);
        assertThat(peers.isTaken(LB2, LATER_BOOT_ID, OTHER_ADDRESS)).isFalse();
    }

    @Test
    void a_node_is_not_declared_dead_when_another_node_with_the_same_name_is_removed() {
        peers.added(LB2, BOOT_ID, ADDRESS, 0);
        peers.added(LB2, LATER_BOOT_ID, OTHER_ADDRESS, 0);
        assertThat(peers.removed(LATER_BOOT_ID, 0)).isEmpty();
        assertThat(peers.removed(BOOT_ID, 0))
                .containsExactly(new MembershipEvent(MemberChange.DEAD, LB2, BOOT_ID, ADDRESS));
    }

    @Test
    void this_node_is_not_its_own_peer() {
        assertThat(peers.added(LB1, LATER_BOOT_ID, OTHER_ADDRESS, 0)).isEmpty();
        assertThat(peers.snapshot(0)).isEmpty();
    }

    @Test
    void only_the_most_recently_departed_nodes_are_listed() {
        for (int i = 0; i < 2 * Roster.MAX_GONE_MEMBERS; i++) {
            UUID bootId = new UUID(1, i);
            peers.added(new NodeId("node-" + i), bootId, ADDRESS, i);
            peers.removed(bootId, i);
        }
        assertThat(peers.snapshot(0)).hasSize(Roster.MAX_GONE_MEMBERS);
        assertThat(peers.snapshot(0).stream().map(Member::node)).doesNotContain(new NodeId("node-0"));
        assertThat(Optional.of(peers.isPresent(ADDRESS))).contains(false);
    }
}
