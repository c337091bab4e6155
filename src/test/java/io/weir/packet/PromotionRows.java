package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.List;

/** Test cases for taking over a peer's flow. The flow must keep the target that the peer chose. */
final class PromotionRows {

    private static final int FIN_TARGET = 2;
    private static final int RESET = 4;
    private static final int CLOSED_BY_TARGET = 16;

    private PromotionRows() {}

    static List<Row> all() {
        List<Row> rows = new ArrayList<>(takeovers());
        rows.addAll(closing());
        rows.addAll(newConnections());
        rows.addAll(notPromoted());
        return rows;
    }

    private static List<Row> takeovers() {
        return List.of(
                Row.of("a client's segment of a replicated flow goes to that flow's target", script -> {
                            addReplica(script, TCP);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
                            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow())
                                    .returns(State.ESTABLISHED, Tables.Flow::state)
                                    .returns(Setup.PROXY, Tables.Flow::proxy)
                                    .returns(0, Tables.Flow::flags)
                                    .returns(100, Tables.Flow::ageSeconds)
                                    .returns(0, Tables.Flow::idleSeconds);
                            assertThat(script.path().replicas().size()).isZero();
                            script.sendRequest(data);
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                        })
                        .counting(Reason.PROMOTED),
                Row.of("a target's segment of a replicated flow is translated, and the flow continues", script -> {
                            addReplica(script, TCP);
                            Packet data = script.tcp(TARGET, CLIENT, ACK);
                            script.expectSent(script.fromTarget(data).promoting(TARGET), script.returned(data));
                            assertThat(script.path().replicas().size()).isZero();
                            script.sendReply(data);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                        })
                        .atAllHooks()
                        .counting(Reason.PROMOTED),
                Row.of("a client's datagram of a replicated flow goes to that flow's target", script -> {
                            addReplica(script, UDP);
                            Packet datagram = script.udp(CLIENT, VIP);
                            script.fromClient(datagram).promoting(TARGET).sent(script.forwarded(datagram));
                            script.sendRequest(datagram);
                            script.sendReply(script.udp(TARGET, CLIENT));
                        })
                        .counting(Reason.PROMOTED),
                Row.of("a target's datagram of a replicated flow is translated, and the flow continues", script -> {
                            addReplica(script, UDP);
                            Packet datagram = script.udp(TARGET, CLIENT);
                            script.expectSent(script.fromTarget(datagram).promoting(TARGET), script.returned(datagram));
                            script.sendRequest(script.udp(CLIENT, VIP));
                        })
                        .atAllHooks()
                        .counting(Reason.PROMOTED),
                Row.of("a replicated UDP flow is promoted even when unverified flows are not confirmed", script -> {
                            addReplica(script, UDP);
                            script.configure(setup -> setup.withHighWatermark(0));
                            Packet datagram = script.udp(CLIENT, VIP);
                            script.fromClient(datagram).promoting(TARGET).sent(script.forwarded(datagram));
                        })
                        .counting(Reason.PROMOTED),
                Row.of("flows from one client port to several VIPs are distinguished in both directions", script -> {
                            addOtherVip(script);
                            addReplica(script, TCP);
                            script.addReplica(CLIENT, OTHER_VIP, OTHER_TARGET, TCP);
                            Packet reply = script.tcp(OTHER_TARGET, CLIENT, ACK);
                            script.fromTarget(reply)
                                    .promoting(OTHER_TARGET)
                                    .sent(script.returned(reply, OTHER_VIP, CLIENT));
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
                            assertThat(script.path().replicas().size()).isZero();
                            assertThat(script.flow(CLIENT, OTHER_VIP, TCP)
                                            .orElseThrow()
                                            .proxy())
                                    .isEqualTo(Setup.OTHER_PROXY);
                        })
                        .counting(Reason.PROMOTED),
                Row.of("the segment that promotes a flow counts in its totals", script -> {
                            script.configure(Setup::withTotals);
                            addReplica(script, TCP);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
                            assertThat(script.path().tables().read().totals())
                                    .containsEntry(
                                            script.key(CLIENT, VIP, TCP), new Tables.Totals(1, data.ipBytes().length));
                        })
                        .counting(Reason.PROMOTED),
                Row.of("errors about a replicated flow are translated and do not promote it", script -> {
                            addReplica(script, TCP);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            IcmpRows.assertErrorReachesClient(
                                    script, SERVER_ROUTER, data.withDestination(TARGET), data, Integer.MAX_VALUE);
                            if (script.hook() != Hook.EGRESS) {
                                Packet reply = script.tcp(TARGET, CLIENT, ACK);
                                IcmpRows.assertErrorReachesTarget(
                                        script, ROUTER, reply.withSource(VIP), reply, Integer.MAX_VALUE);
                            }
                            assertThat(script.path().replicas().size()).isEqualTo(1);
                        })
                        .atAllHooks());
    }

    private static List<Row> closing() {
        return List.of(
                Row.of("a client's RST as the first local packet reaches the target and is recorded", script -> {
                            addReplica(script, TCP);
                            Packet reset = script.tcp(CLIENT, VIP, RST);
                            script.fromClient(reset).promoting(TARGET).sent(script.forwarded(reset));
                            assertFlow(script, State.ESTABLISHED, RESET);
                        })
                        .counting(Reason.PROMOTED),
                Row.of("a target's RST as the first local packet reaches the client and closes the flow", script -> {
                            addReplica(script, TCP);
                            Packet reset = script.tcp(TARGET, CLIENT, RST);
                            script.expectSent(script.fromTarget(reset).promoting(TARGET), script.returned(reset));
                            assertFlow(script, State.CLOSING, RESET | CLOSED_BY_TARGET);
                        })
                        .atAllHooks()
                        .counting(Reason.PROMOTED),
                Row.of("a flow whose first segments here are both FINs closes", script -> {
                            addReplica(script, TCP);
                            Packet fin = script.tcp(TARGET, CLIENT, FIN | ACK);
                            script.expectSent(script.fromTarget(fin).promoting(TARGET), script.returned(fin));
                            assertFlow(script, State.ESTABLISHED, FIN_TARGET);
                            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                            assertThat(script.flow(CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.CLOSING);
                        })
                        .atAllHooks()
                        .counting(Reason.PROMOTED));
    }

    private static List<Row> newConnections() {
        return List.of(
                Row.of("a SYN does not promote a replicated flow, and a completed handshake replaces it", script -> {
                    addReplica(script, TCP);
                    script.handshake(CLIENT, VIP, OTHER_TARGET);
                    assertThat(script.path().replicas().size()).isZero();
                }),
                Row.of("a forged SYN does not divert a replicated flow", script -> {
                            addReplica(script, TCP);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                            Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
                            script.fromTarget(synAck).sent(script.returned(synAck));
                            Packet data = script.tcp(CLIENT, VIP, ACK, 77, 88);
                            script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.PROMOTED),
                Row.of("a client that aborts a new handshake does not reset a replicated flow", script -> {
                    addReplica(script, TCP);
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
                    Packet reset = script.tcp(CLIENT, VIP, RST);
                    script.fromClient(reset).sent(script.forwarded(reset, OTHER_TARGET));
                    assertThat(script.path().replicas().size()).isEqualTo(1);
                }),
                Row.of("a connection that was picked up by hash moves to the target that a peer reports", script -> {
                            script.setTargets(OTHER_TARGET);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data)
                                    .withReason(Reason.PICKED_UP)
                                    .sent(script.forwarded(data, OTHER_TARGET));
                            script.addReplica(TCP);
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                            assertThat(script.flow(CLIENT, VIP, TCP)).isPresent();
                            script.path().invalidateCounters();
                            script.path().disableChecksumOffload(false);
                            script.sendRequest(data);
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("a local UDP flow keeps its target when a peer reports another", script -> {
                    script.setTargets(OTHER_TARGET);
                    Packet datagram = script.udp(CLIENT, VIP);
                    script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                    script.addReplica(UDP);
                    script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                }),
                Row.of("a local flow has priority over a peer's report of it", script -> {
                            script.handshake();
                            script.advanceTime(5);
                            script.sendReply(script.tcp(TARGET, CLIENT, RST));
                            // A peer reports the same flow with another target. Weir must keep using TARGET.
                            script.addReplica(CLIENT, VIP, OTHER_TARGET, TCP);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                        })
                        .atAllHooks());
    }

    private static List<Row> notPromoted() {
        return List.of(
                Row.of(
                                "a packet with a target's address from the wrong interface does not promote a replicated flow",
                                script -> {
                                    addReplica(script, TCP);
                                    Packet forged = script.tcp(TARGET, CLIENT, RST);
                                    script.expectSent(
                                            script.inject(Side.CLIENTS, forged).withReason(Reason.REPLY_UNPROVEN),
                                            script.returned(forged));
                                    assertThat(script.path().replicas().size()).isEqualTo(1);
                                    assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                                })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a target's SYN-ACK does not promote a replicated flow", script -> {
                            addReplica(script, TCP);
                            script.sendReply(script.tcp(TARGET, CLIENT, SYN | ACK));
                            assertThat(script.path().replicas().size()).isEqualTo(1);
                        })
                        .atAllHooks(),
                Row.of("a replicated flow is served even if the table is full", script -> {
                            addReplica(script, TCP);
                            script.configure(setup -> setup.withMaxFlows(0));
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            Packet reply = script.tcp(TARGET, CLIENT, ACK);
                            for (int i = 0; i < 2; i++) {
                                script.fromClient(data)
                                        .withReason(Reason.TABLE_FULL)
                                        .sent(script.forwarded(data));
                                script.expectSent(
                                        script.fromTarget(reply).withReason(Reason.TABLE_FULL), script.returned(reply));
                            }
                            assertThat(script.path().replicas().size()).isEqualTo(1);
                            assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .atAllHooks()
                        .counting(Reason.TABLE_FULL),
                Row.of(
                                "if a replicated flow's target is not configured here, UDP gets another target and TCP does not",
                                script -> {
                                    script.setTargets(OTHER_TARGET);
                                    for (int protocol : new int[] {TCP, UDP}) {
                                        FlowRecord unknownTargetFlow = PeerFlows.flow(
                                                script.family(),
                                                CLIENT,
                                                CLIENT.port(),
                                                VIP,
                                                ROUTER.address(script.family()),
                                                8000,
                                                protocol);
                                        assertThat(script.path()
                                                        .replicas()
                                                        .put(PeerFlows.PEER, List.of(unknownTargetFlow))
                                                        .unknown())
                                                .containsExactly(unknownTargetFlow);
                                    }
                                    script.fromClient(script.tcp(CLIENT, VIP, ACK))
                                            .dropped(Reason.NO_TARGET);
                                    Packet datagram = script.udp(CLIENT, VIP);
                                    script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                                })
                        .counting(Reason.NO_TARGET),
                Row.of(
                                "a replicated flow is refused if its target has the client's port through another VIP",
                                script -> {
                                    addOtherVip(script);
                                    script.handshake();
                                    script.addReplica(CLIENT, OTHER_VIP, TARGET, TCP);
                                    script.fromClient(script.tcp(CLIENT, OTHER_VIP, ACK))
                                            .dropped(Reason.REPLY_TAKEN);
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                })
                        .counting(Reason.REPLY_TAKEN));
    }

    private static void addReplica(PacketScript script, int protocol) {
        // The replicated flow uses TARGET. Send new flows elsewhere, so that tests can tell the two apart.
        script.setTargets(OTHER_TARGET);
        script.addReplica(protocol);
    }

    private static void addOtherVip(PacketScript script) {
        for (Family family : Family.values()) {
            script.configure(setup -> setup.with(Setup.vipListener(OTHER_VIP, family, Setup.OTHER_PROXY, Setup.GROUP)));
        }
    }

    private static void assertFlow(PacketScript script, State state, int flags) {
        assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow())
                .returns(state, Tables.Flow::state)
                .returns(flags, Tables.Flow::flags);
    }
}
