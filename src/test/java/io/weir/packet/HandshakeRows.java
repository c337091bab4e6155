package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.UNLINKED_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.IntStream;

/** Test cases for TCP handshakes, from the first SYN until the flow is established. */
final class HandshakeRows {

    /**
     * To complete a handshake, the client's ACK number must be within this many bytes after the target's initial
     * sequence number.
     */
    private static final int ACK_WINDOW_BYTES = 65536;

    private HandshakeRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a SYN to a VIP is sent to the chosen target and leaves a half-open flow", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).contains(halfOpen(script, State.SYN_SENT, 0));
                    assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of("a SYN to any address is taken by the listener of its interface", script -> {
                    Packet syn = script.syn(CLIENT, NON_VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                }),
                Row.of(
                                "an interface listener ignores packets from other interfaces",
                                script -> script.inject(Side.SERVERS, script.syn(CLIENT, NON_VIP))
                                        .passed(Reason.NOT_SERVICE))
                        .counting(Reason.NOT_SERVICE),
                Row.of("a handshake confirms both directions and nothing stays half open", script -> {
                            script.handshake();
                            assertThat(script.flow(CLIENT, VIP, TCP)).contains(forwardFlow(script));
                            assertThat(script.flow(TARGET, CLIENT, TCP)).contains(replyFlow(script));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .atAllHooks(),
                Row.of("a handshake whose target's next hop is cached leaves the same records as the first", script -> {
                    script.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).contains(halfOpen(script, State.SYN_SENT, 0));
                    script.sendReply(script.synAck(TARGET, CLIENT));
                    assertThat(script.halfOpen(CLIENT, VIP, TCP))
                            .contains(halfOpen(script, State.SYN_RECEIVED, PacketScript.TARGET_ISN + 1));
                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                    script.fromClient(ack)
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET)
                            .sent(script.forwarded(ack));
                    assertThat(script.flow(CLIENT, VIP, TCP)).contains(forwardFlow(script));
                    assertThat(script.flow(TARGET, CLIENT, TCP)).contains(replyFlow(script));
                }),
                Row.of("a SYN-ACK is translated and its sequence number is remembered", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            for (int i = 0; i < 2; i++) {
                                Packet synAck = script.synAck(TARGET, CLIENT);
                                script.sendReply(synAck);
                                assertThat(script.halfOpen(CLIENT, VIP, TCP))
                                        .contains(halfOpen(script, State.SYN_RECEIVED, PacketScript.TARGET_ISN + 1));
                            }
                        })
                        .atAllHooks(),
                Row.of("a SYN sent again keeps its target though the weights changed", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    script.setTargets(OTHER_TARGET);
                    script.fromClient(syn).sent(script.forwarded(syn));
                    script.advanceTime(Setup.SYN_SECONDS - 1);
                    script.fromClient(syn).sent(script.forwarded(syn));
                }),
                Row.of("a SYN after the half-open flow has timed out chooses a new target", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(Setup.SYN_SECONDS + 1);
                    script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
                }),
                Row.of("an ACK of data that the target never sent establishes no flow", script -> {
                    startHandshake(script);
                    for (int wrongAck :
                            new int[] {PacketScript.TARGET_ISN, 0, PacketScript.TARGET_ISN + 1 + ACK_WINDOW_BYTES}) {
                        Packet ack = script.tcp(CLIENT, VIP, ACK, PacketScript.CLIENT_ISN + 1, wrongAck);
                        script.fromClient(ack).sent(script.forwarded(ack));
                    }
                    assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).isPresent();
                }),
                Row.of("an ACK of data sent with the SYN-ACK establishes the flow", script -> {
                    startHandshake(script);
                    Packet ack = script.tcp(
                            CLIENT, VIP, ACK, PacketScript.CLIENT_ISN + 1, PacketScript.TARGET_ISN + ACK_WINDOW_BYTES);
                    script.fromClient(ack)
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET)
                            .sent(script.forwarded(ack));
                }),
                Row.of("an ACK before the SYN-ACK establishes no flow", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    Packet ack = script.tcp(CLIENT, VIP, ACK, PacketScript.CLIENT_ISN + 1, 0);
                    script.fromClient(ack).sent(script.forwarded(ack));
                    assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of("a target that refuses is counted and the half-open flow is gone", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            Packet refusal = script.tcp(TARGET, CLIENT, RST | ACK);
                            script.expectSent(
                                    script.fromTarget(refusal).counting(Count.HANDSHAKE_RESETS),
                                    script.returned(refusal));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .atAllHooks(),
                Row.of("a client's RST removes its half-open flow", script -> {
                    startHandshake(script);
                    Packet reset = script.tcp(CLIENT, VIP, RST);
                    script.fromClient(reset).sent(script.forwarded(reset));
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of("in a full bucket a half-open flow evicts the one that was idle longest", script -> {
                            script.configure(setup -> setup.withBuckets(1));
                            int capacity = bucketCapacity(script);
                            for (int i = 0; i <= capacity; i++) {
                                Packet syn =
                                        script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), 5000 + i);
                                Step step = script.fromClient(syn).counting(Count.SYNS);
                                (i < capacity ? step : step.withReason(Reason.HALF_OPEN_EVICTED))
                                        .sent(script.forwarded(syn));
                                script.advanceTime(0.5);
                            }
                            assertThat(script.path().tables().read().halfOpen().keySet())
                                    .extracting(Tables.Key::sourcePort)
                                    .hasSize(capacity)
                                    .doesNotContain(5000);
                        })
                        .counting(Reason.HALF_OPEN_EVICTED),
                Row.of("no flow is created if none can be evicted", script -> {
                            script.configure(setup -> setup.withBuckets(1));
                            List<FlowRecord> replicas = IntStream.rangeClosed(1, 16 * bucketCapacity(script))
                                    .mapToObj(port -> PeerFlows.flow(
                                            script.family(),
                                            Role.OTHER_CLIENT,
                                            port,
                                            VIP,
                                            TARGET.address(script.family()),
                                            TARGET.port(),
                                            TCP))
                                    .toList();
                            assertThat(script.path()
                                            .replicas()
                                            .put(PeerFlows.PEER, replicas)
                                            .stored())
                                    .isEqualTo(replicas.size());
                            script.fromClient(script.syn(CLIENT, VIP)).dropped(Reason.NO_ROOM);
                        })
                        .counting(Reason.NO_ROOM),
                Row.of("an expired flow is replaced without counting an eviction", script -> {
                    script.configure(setup -> setup.withBuckets(1));
                    for (int i = 0; i <= bucketCapacity(script); i++) {
                        Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), 5000 + i);
                        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                        script.advanceTime(i == 0 ? Setup.SYN_SECONDS + 1 : 0.5);
                    }
                }),
                Row.of("a forged SYN-ACK from the clients' side and its ACK establish no flow", script -> {
                            startUnverifiedHandshake(script);
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).contains(halfOpen(script, State.SYN_SENT, 0));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a forged RST from the clients' side counts against no target and ends no handshake", script -> {
                            startHandshake(script);
                            Packet forged = script.tcp(TARGET, CLIENT, RST | ACK);
                            script.expectSent(
                                    script.inject(Side.CLIENTS, forged).withReason(Reason.REPLY_UNPROVEN),
                                    script.returned(forged));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isPresent();
                        })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of(
                                "a VLAN tag does not make forged replies valid if the route to the target has no tag",
                                script -> {
                                    startHandshake(script);
                                    for (int flags : new int[] {SYN | ACK, RST | ACK}) {
                                        Packet forged = script.tcp(TARGET, CLIENT, flags, 77, 1)
                                                .tagged(7);
                                        script.inject(Side.CLIENTS, forged)
                                                .withReason(Reason.REPLY_UNPROVEN)
                                                .passed(Reason.REPLY_BY_STACK);
                                    }
                                    assertThat(script.halfOpen(CLIENT, VIP, TCP))
                                            .contains(
                                                    halfOpen(script, State.SYN_RECEIVED, PacketScript.TARGET_ISN + 1));
                                })
                        .counting(Reason.REPLY_UNPROVEN, Reason.REPLY_BY_STACK),
                Row.of("a VLAN tag is trusted if the route to the target leads to a VLAN device", script -> {
                            script.setTargets(UNLINKED_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(UNLINKED_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, UNLINKED_TARGET));
                            Packet synAck =
                                    script.synAck(UNLINKED_TARGET, CLIENT).tagged(7);
                            script.inject(Side.SERVERS, synAck).passed(Reason.REPLY_BY_STACK);
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(UNLINKED_TARGET, Count.HANDSHAKES)
                                    .confirming(UNLINKED_TARGET)
                                    .sent(script.forwarded(ack, UNLINKED_TARGET));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.REPLY_BY_STACK),
                Row.of("a target's reply is verified against the interface that leads to that target", script -> {
                            script.setTargets(LOW_MTU_TARGET);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(LOW_MTU_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, LOW_MTU_TARGET));
                            Packet synAck = script.synAck(LOW_MTU_TARGET, CLIENT);
                            script.inject(Side.SERVERS, synAck)
                                    .withReason(Reason.REPLY_UNPROVEN)
                                    .sent(script.returned(synAck));
                            script.inject(Side.LOW_MTU, synAck).sent(script.returned(synAck));
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(LOW_MTU_TARGET, Count.HANDSHAKES)
                                    .confirming(LOW_MTU_TARGET)
                                    .sent(script.forwarded(ack, LOW_MTU_TARGET));
                        })
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a connection with unverified replies has the established timeout", script -> {
                            startUnverifiedHandshake(script);
                            script.setTargets(OTHER_TARGET);
                            script.advanceTime(Setup.ESTABLISHED_SECONDS - 1);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a connection with unverified replies is evicted by a flood like any half-open flow", script -> {
                            script.configure(setup -> setup.withBuckets(1));
                            startUnverifiedHandshake(script);
                            int capacity = bucketCapacity(script);
                            for (int i = 1; i <= capacity; i++) {
                                script.advanceTime(0.5);
                                Packet syn =
                                        script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), 5000 + i);
                                Step step = script.fromClient(syn).counting(Count.SYNS);
                                (i < capacity ? step : step.withReason(Reason.HALF_OPEN_EVICTED))
                                        .sent(script.forwarded(syn));
                            }
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.REPLY_UNPROVEN, Reason.HALF_OPEN_EVICTED),
                Row.of(
                                "a connection to a VIP that began elsewhere is adopted, and confirmed by the target's reply",
                                script -> {
                                    Packet data = script.tcp(CLIENT, VIP, ACK);
                                    script.fromClient(data)
                                            .withReason(Reason.PICKED_UP)
                                            .sent(script.forwarded(data));
                                    assertThat(script.halfOpen(CLIENT, VIP, TCP))
                                            .contains(halfOpen(script, State.PICKED_UP, 0));
                                    script.fromClient(data).sent(script.forwarded(data));
                                    assertThat(script.flow(CLIENT, VIP, TCP)).isEmpty();
                                    Packet reply = script.tcp(TARGET, CLIENT, ACK);
                                    script.fromTarget(reply).confirming(TARGET).sent(script.returned(reply));
                                    assertThat(script.flow(CLIENT, VIP, TCP)).contains(forwardFlow(script));
                                    assertThat(script.flow(TARGET, CLIENT, TCP)).contains(replyFlow(script));
                                })
                        .counting(Reason.PICKED_UP),
                Row.of("an adopted connection is confirmed by the target's reply at egress", script -> {
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).withReason(Reason.PICKED_UP).sent(script.forwarded(data));
                            Packet reply = script.tcp(TARGET, CLIENT, ACK);
                            script.fromTarget(reply).confirming(TARGET).translated(script.returned(reply));
                            assertThat(script.flow(CLIENT, VIP, TCP)).contains(forwardFlow(script));
                            assertThat(script.flow(TARGET, CLIENT, TCP)).contains(replyFlow(script));
                        })
                        .at(Hook.EGRESS),
                Row.of("an adopted connection that the target resets is forgotten", script -> {
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).withReason(Reason.PICKED_UP).sent(script.forwarded(data));
                            Packet reset = script.tcp(TARGET, CLIENT, RST);
                            script.fromTarget(reset).sent(script.returned(reset));
                            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("an interface listener adopts no connection, because the packet may be in transit", script -> {
                            script.fromClient(script.tcp(CLIENT, NON_VIP, ACK)).passed(Reason.NO_FLOW);
                            script.fromClient(script.tcp(CLIENT, NON_VIP, SYN | ACK))
                                    .passed(Reason.NO_FLOW);
                        })
                        .counting(Reason.NO_FLOW));
    }

    /** Exchanges SYN and SYN-ACK. */
    static void startHandshake(PacketScript script) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        Packet synAck = script.synAck(TARGET, CLIENT);
        script.sendReply(synAck);
    }

    /** Sends a SYN, and then a SYN-ACK that arrives on the wrong interface. */
    static void startUnverifiedHandshake(PacketScript script) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        Packet synAck = script.synAck(TARGET, CLIENT);
        script.expectSent(
                script.inject(Side.CLIENTS, synAck).withReason(Reason.REPLY_UNPROVEN), script.returned(synAck));
    }

    private static Tables.HalfOpen halfOpen(PacketScript script, State state, int acknowledgment) {
        return new Tables.HalfOpen(state, Setup.index(TARGET, script.family()), Setup.PROXY, acknowledgment, 0);
    }

    private static Tables.Flow forwardFlow(PacketScript script) {
        return new Tables.Flow(
                TARGET.address(script.family()),
                TARGET.port(),
                false,
                State.ESTABLISHED,
                Setup.index(TARGET, script.family()),
                Setup.PROXY,
                0,
                0,
                0);
    }

    private static Tables.Flow replyFlow(PacketScript script) {
        return new Tables.Flow(
                VIP.address(script.family()),
                VIP.port(),
                true,
                State.ESTABLISHED,
                Setup.index(TARGET, script.family()),
                0,
                0,
                0,
                0);
    }

    /** The number of flows that fit into a bucket. */
    static int bucketCapacity(PacketScript script) {
        return script.family() == Family.V4 ? 30 : 15;
    }
}
