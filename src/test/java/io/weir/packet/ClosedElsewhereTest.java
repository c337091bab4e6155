// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.flow.CloseFlags.CLIENT_FIN;
import static io.weir.flow.CloseFlags.CLOSED_BY_TARGET;
import static io.weir.flow.CloseFlags.RESET;
import static io.weir.flow.CloseFlags.TARGET_FIN;
import static io.weir.packet.PeerFlows.PEER;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.lab.Await;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests how a node learns that a connection was closed or deleted on a peer. Either the peer reports it, or the node
 * finds out by sending TCP probes.
 */
@KernelTest
class ClosedElsewhereTest extends SurroundedTest {

    @Test
    void peers_get_one_report_for_each_change_of_the_fin_and_rst_flags() {
        runReplicating(Family.V4, story -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, RST));
            story.later(2);
            story.asks(story.tcp(CLIENT, VIP, ACK));
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            story.answers(story.tcp(TARGET, CLIENT, FIN | ACK));
            assertThat(flagsOfEvents(story, NodeAbi.EVENT_CLOSE_FLAGS))
                    .containsExactly(RESET, 0, CLIENT_FIN, CLIENT_FIN | TARGET_FIN);
        });
    }

    @Test
    void a_connection_adopted_from_a_dead_peer_keeps_its_last_reported_tcp_state() {
        record Case(int flags, State state) {}
        for (Case reported : List.of(
                new Case(CLIENT_FIN, State.ESTABLISHED),
                new Case(RESET, State.ESTABLISHED),
                new Case(CLIENT_FIN | TARGET_FIN, State.CLOSING),
                new Case(TARGET_FIN | RESET, State.CLOSING),
                new Case(RESET | CLOSED_BY_TARGET, State.CLOSING))) {
            runReplicating(Family.V4, story -> {
                report(story, peerFlow(story), 0);
                report(story, peerFlow(story), reported.flags());
                assertThat(story.path().shadows().claim(PEER, _ -> true)).isEqualTo(1);
                assertFlow(story, reported.state(), reported.flags());
                assertThat(flagsOfEvents(story, NodeAbi.EVENT_CLOSE_FLAGS)).containsExactly(reported.flags());
            });
        }
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_connection_closes_even_if_its_two_fins_pass_through_different_nodes(Family family) {
        runReplicating(family, story -> {
            report(story, peerFlow(story), TARGET_FIN);
            Packet fin = story.tcp(CLIENT, VIP, FIN | ACK);
            story.path().pass(Hook.XDP, Side.CLIENTS, fin.frame(), 0);
            assertFlow(story, State.CLOSING, CLIENT_FIN | TARGET_FIN);
        });
        runReplicating(family, story -> {
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            // The node must ignore the FIN in this report. The reported flow is 100 seconds older than the local one,
            // so it is an earlier connection from the same client port.
            report(story, peerFlow(story), TARGET_FIN);
            assertFlow(story, State.ESTABLISHED, CLIENT_FIN);
            report(story, PeerFlows.aged(peerFlow(story), Duration.ZERO), TARGET_FIN);
            assertFlow(story, State.CLOSING, CLIENT_FIN | TARGET_FIN);
        });
    }

    @Test
    void an_idle_flow_is_probed_three_times_after_a_takeover_or_a_fin() {
        runReplicating(Family.V4, story -> {
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            report(story, peerFlow(story), 0);
            story.path().shadows().claim(PEER, _ -> true);
            assertThat(probesAfterSilence(story)).isEqualTo(3);
            assertThat(probesAfterSilence(story)).isZero();
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            assertThat(probesAfterSilence(story)).isEqualTo(3);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_replicated_flow_is_taken_over_and_probed_if_its_client_has_already_closed(Family family) {
        for (int last : new int[] {RST, FIN | ACK}) {
            runReplicating(family, story -> {
                story.path()
                        .pass(
                                Hook.XDP,
                                Side.CLIENTS,
                                story.tcp(CLIENT, VIP, last).frame(),
                                0);
                report(story, peerFlow(story), 0);
                assertThat(story.path().shadows().size()).isZero();
                assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                assertThat(probesAfterSilence(story)).isEqualTo(3);
            });
        }
    }

    @Test
    void probing_of_an_idle_flow_stops_when_the_target_answers_or_the_connection_closes() {
        runReplicating(Family.V4, story -> {
            report(story, peerFlow(story), 0);
            report(story, PeerFlows.flow(story.family(), OTHER_CLIENT, VIP, TARGET, TCP), RESET);
            story.path().shadows().claim(PEER, _ -> true);
            story.later(2);
            story.answers(story.tcp(TARGET, CLIENT, ACK));
            assertThat(probesAfterSilence(story)).isZero();
        });
    }

    @Test
    void a_locally_opened_flow_gets_keepalive_probes_only_on_request() {
        runReplicating(Family.V4, story -> {
            story.handshake();
            assertThat(probesAfterSilence(story)).isZero();
            story.path()
                    .tables()
                    .order(
                            story.key(CLIENT, VIP, TCP),
                            order -> FlowCommandAbi.FlowOrder.WORK.set(order, FlowCommandAbi.ORDER_PROBE_ALL));
            assertThat(probesAfterSilence(story)).isEqualTo(3);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_connection_is_reset_if_a_peer_reports_that_it_was_deleted(Family family) {
        // Test both cases: the peer still owns the connection, or this node has just taken it over.
        for (boolean isPromoted : new boolean[] {false, true}) {
            runReplicating(family, story -> {
                Packet data = story.tcp(CLIENT, VIP, ACK);
                report(story, peerFlow(story), 0);
                if (isPromoted) {
                    story.client(data).promoting(TARGET).sent(story.forwarded(data));
                }
                story.path()
                        .shadows()
                        .remove(PEER, List.of(peerFlow(story).withCloseFlags(new CloseFlags(CloseFlags.DELETED))));
                assertThat(story.path().shadows().size()).isZero();
                assertThat(story.path().tables().flowCount()).isEqualTo(1);
                story.path().rereadCounters();
                story.path().forgetSums(true);
                story.client(data).answered(Reason.ENDED, Translated.reset(data));
            });
        }
    }

    @Test
    void a_stale_report_from_a_peer_does_not_reopen_a_closed_dsr_flow() {
        for (int close : new int[] {FIN | ACK, RST}) {
            runReplicating(Family.V4, story -> {
                takeOverDsrFlow(story);
                story.path()
                        .pass(
                                Hook.XDP,
                                Side.CLIENTS,
                                story.tcp(CLIENT, VIP, close).frame(),
                                0);
                story.later(10);

                report(story, dsrFlow(story, PeerFlows.AGE.plusSeconds(8)), 0);
                assertFlow(story, State.ESTABLISHED, close == RST ? RESET : CLIENT_FIN | TARGET_FIN);
                assertThat(story.path().shadows().size()).isZero();

                report(story, dsrFlow(story, Duration.ofSeconds(1)), 0); // a new connection from the same port
                assertThat(story.path().shadows().size()).isEqualTo(1);
            });
        }
    }

    @Test
    void a_fin_reported_by_a_peer_is_recorded_even_after_this_node_has_taken_over_the_dsr_flow() {
        runReplicating(Family.V4, story -> {
            takeOverDsrFlow(story);

            // The node must ignore these FINs. The reported flow is too old to be the current connection.
            report(story, dsrFlow(story, PeerFlows.AGE.plusSeconds(60)), CLIENT_FIN | TARGET_FIN);
            assertFlow(story, State.ESTABLISHED, 0);

            report(story, dsrFlow(story, PeerFlows.AGE.plusSeconds(3)), CLIENT_FIN | TARGET_FIN);
            assertFlow(story, State.ESTABLISHED, CLIENT_FIN | TARGET_FIN);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_half_closed_full_nat_flow_closes_when_a_peer_reports_the_second_fin(Family family) {
        // This node takes the flow over after the client's FIN. Then the peer reports the target's FIN.
        runReplicating(family, story -> {
            FlowRecord flow = takeOverFullNatFlow(story, CLIENT_FIN);

            report(story, PeerFlows.aged(flow, PeerFlows.AGE.plusSeconds(3)), TARGET_FIN);

            assertFlow(story, State.CLOSING, CLIENT_FIN | TARGET_FIN);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_stale_report_from_a_peer_does_not_reopen_a_closing_full_nat_flow(Family family) {
        runReplicating(family, story -> {
            FlowRecord flow = takeOverFullNatFlow(story, CLIENT_FIN | TARGET_FIN);

            report(story, flow, CLIENT_FIN);
            assertFlow(story, State.CLOSING, CLIENT_FIN | TARGET_FIN);
            assertThat(story.path().shadows().size()).isZero();

            report(story, PeerFlows.aged(flow, Duration.ZERO), 0); // a new connection with the same ports
            assertThat(story.path().shadows().size()).isEqualTo(1);
        });
    }

    private static FlowRecord takeOverFullNatFlow(Story story, int flags) {
        story.forwardBy(Modes.of(Flag.FULL_NAT));
        FlowRecord flow = Translated.usual(story).as(VIP, Modes.FIRST_PORT).asPeerHasIt();
        report(story, flow, flags);
        assertThat(story.path().shadows().claim(PEER, _ -> true)).isEqualTo(1);
        return flow;
    }

    private static void takeOverDsrFlow(Story story) {
        report(story, dsrFlow(story, PeerFlows.AGE), 0);
        assertThat(story.path().shadows().claim(PEER, _ -> true)).isEqualTo(1);
    }

    private static FlowRecord dsrFlow(Story story, Duration age) {
        return DirectWay.ALL.getFirst().of(PeerFlows.aged(peerFlow(story), age), TARGET);
    }

    private static FlowRecord peerFlow(Story story) {
        return PeerFlows.flow(story.family(), CLIENT, VIP, TARGET, TCP);
    }

    private static void report(Story story, FlowRecord flow, int flags) {
        story.path().shadows().put(PEER, List.of(flow.withCloseFlags(new CloseFlags(flags))));
    }

    private static void assertFlow(Story story, State state, int flags) {
        assertThat(story.flow(CLIENT, VIP, TCP).orElseThrow())
                .returns(state, Tables.Flow::state)
                .returns(flags, Tables.Flow::flags);
    }

    /**
     * Leaves all flows idle for five seconds, and runs the expiry timer. Returns the number of TCP probes that the
     * timer requested.
     */
    private static int probesAfterSilence(Story story) {
        story.later(5);
        story.path().objects().startExpiry();
        long before = rounds(story);
        Await.until("expiry has passed all flows", () -> rounds(story) > before + 5);
        return flagsOfEvents(story, NodeAbi.EVENT_PROBE_DUE).size();
    }

    private static long rounds(Story story) {
        try (Arena arena = Arena.ofConfined()) {
            return NodeAbi.Expiry.ROUNDS.get(story.path().tables().expiry(arena));
        }
    }

    private static List<Integer> flagsOfEvents(Story story, int type) {
        List<Integer> flags = new ArrayList<>();
        try (RingBuffer ring = new RingBuffer(story.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> {
                        if (NodeAbi.Event.TYPE.getInt(event) == type) {
                            flags.add(NodeAbi.Event.FLAGS.getInt(event));
                        }
                    },
                    Integer.MAX_VALUE);
        }
        return flags;
    }

    private static void runReplicating(Family family, Consumer<Story> test) {
        run(family, story -> {
            try (SettingsTable settings =
                    new SettingsTable(story.path().objects().map(MapShape.SETTINGS))) {
                settings.writeReplicates(true);
            }
            test.accept(story);
        });
    }
}
