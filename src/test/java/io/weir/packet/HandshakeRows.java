package io.weir.packet;

import static io.weir.packet.Role.ANYWHERE;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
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
    private static final int WINDOW = 65536;

    private HandshakeRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a SYN to a VIP is sent to the chosen target and leaves a half-open flow", story -> {
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    assertThat(story.halfOpen(CLIENT, VIP, TCP)).contains(halfOpen(story, State.SYN_SENT, 0));
                    assertThat(story.flow(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of("a SYN to any address is taken by the listener of its interface", story -> {
                    Packet syn = story.syn(CLIENT, ANYWHERE);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                }),
                Row.of(
                                "an interface listener ignores packets from other interfaces",
                                story -> story.here(Side.SERVERS, story.syn(CLIENT, ANYWHERE))
                                        .passed(Reason.NOT_SERVICE))
                        .counting(Reason.NOT_SERVICE),
                Row.of("a handshake confirms both directions and nothing stays half open", story -> {
                            story.handshake();
                            assertThat(story.flow(CLIENT, VIP, TCP)).contains(forward(story));
                            assertThat(story.flow(TARGET, CLIENT, TCP)).contains(reply(story));
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .everywhere(),
                Row.of("a handshake whose target's next hop is cached leaves the same records as the first", story -> {
                    story.handshake(OTHER_CLIENT, VIP, TARGET);
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    assertThat(story.halfOpen(CLIENT, VIP, TCP)).contains(halfOpen(story, State.SYN_SENT, 0));
                    story.answers(story.synAck(TARGET, CLIENT));
                    assertThat(story.halfOpen(CLIENT, VIP, TCP))
                            .contains(halfOpen(story, State.SYN_RECEIVED, Story.TARGET_ISN + 1));
                    Packet ack = story.tcp(CLIENT, VIP, ACK);
                    story.client(ack)
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET)
                            .sent(story.forwarded(ack));
                    assertThat(story.flow(CLIENT, VIP, TCP)).contains(forward(story));
                    assertThat(story.flow(TARGET, CLIENT, TCP)).contains(reply(story));
                }),
                Row.of("a SYN-ACK is translated and its sequence number is remembered", story -> {
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            for (int i = 0; i < 2; i++) {
                                Packet synAck = story.synAck(TARGET, CLIENT);
                                story.answers(synAck);
                                assertThat(story.halfOpen(CLIENT, VIP, TCP))
                                        .contains(halfOpen(story, State.SYN_RECEIVED, Story.TARGET_ISN + 1));
                            }
                        })
                        .everywhere(),
                Row.of("a SYN sent again keeps its target though the weights changed", story -> {
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    story.weights(OTHER_TARGET);
                    story.client(syn).sent(story.forwarded(syn));
                    story.later(Setup.SYN_SECONDS - 1);
                    story.client(syn).sent(story.forwarded(syn));
                }),
                Row.of("a SYN after the half-open flow has timed out chooses a new target", story -> {
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    story.weights(OTHER_TARGET);
                    story.later(Setup.SYN_SECONDS + 1);
                    story.client(syn).counting(OTHER_TARGET, Count.SYNS).sent(story.forwarded(syn, OTHER_TARGET));
                }),
                Row.of("an ACK of data that the target never sent establishes no flow", story -> {
                    opened(story);
                    for (int wrong : new int[] {Story.TARGET_ISN, 0, Story.TARGET_ISN + 1 + WINDOW}) {
                        Packet ack = story.tcp(CLIENT, VIP, ACK, Story.CLIENT_ISN + 1, wrong);
                        story.client(ack).sent(story.forwarded(ack));
                    }
                    assertThat(story.flow(CLIENT, VIP, TCP)).isEmpty();
                    assertThat(story.halfOpen(CLIENT, VIP, TCP)).isPresent();
                }),
                Row.of("an ACK of data sent with the SYN-ACK establishes the flow", story -> {
                    opened(story);
                    Packet ack = story.tcp(CLIENT, VIP, ACK, Story.CLIENT_ISN + 1, Story.TARGET_ISN + WINDOW);
                    story.client(ack)
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET)
                            .sent(story.forwarded(ack));
                }),
                Row.of("an ACK before the SYN-ACK establishes no flow", story -> {
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    Packet ack = story.tcp(CLIENT, VIP, ACK, Story.CLIENT_ISN + 1, 0);
                    story.client(ack).sent(story.forwarded(ack));
                    assertThat(story.flow(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of("a target that refuses is counted and the half-open flow is gone", story -> {
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            Packet refusal = story.tcp(TARGET, CLIENT, RST | ACK);
                            story.leaves(
                                    story.target(refusal).counting(Count.HANDSHAKE_RESETS), story.returned(refusal));
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .everywhere(),
                Row.of("a client's RST removes its half-open flow", story -> {
                    opened(story);
                    Packet reset = story.tcp(CLIENT, VIP, RST);
                    story.client(reset).sent(story.forwarded(reset));
                    assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                }),
                Row.of("in a full bucket a half-open flow evicts the one that was idle longest", story -> {
                            story.node(setup -> setup.withBuckets(1));
                            int room = room(story);
                            for (int i = 0; i <= room; i++) {
                                Packet syn = story.syn(CLIENT, VIP).outOf(CLIENT.address(story.family()), 5000 + i);
                                Step step = story.client(syn).counting(Count.SYNS);
                                (i < room ? step : step.noting(Reason.HALF_OPEN_EVICTED)).sent(story.forwarded(syn));
                                story.later(0.5);
                            }
                            assertThat(story.path().tables().read().halfOpen().keySet())
                                    .extracting(Tables.Key::sourcePort)
                                    .hasSize(room)
                                    .doesNotContain(5000);
                        })
                        .counting(Reason.HALF_OPEN_EVICTED),
                Row.of("no flow is created if none can be evicted", story -> {
                            story.node(setup -> setup.withBuckets(1));
                            List<FlowRecord> carried = IntStream.rangeClosed(1, 16 * room(story))
                                    .mapToObj(port -> PeerFlows.flow(
                                            story.family(),
                                            Role.OTHER_CLIENT,
                                            port,
                                            VIP,
                                            TARGET.address(story.family()),
                                            TARGET.port(),
                                            TCP))
                                    .toList();
                            assertThat(story.path()
                                            .shadows()
                                            .put(PeerFlows.PEER, carried)
                                            .stored())
                                    .isEqualTo(carried.size());
                            story.client(story.syn(CLIENT, VIP)).dropped(Reason.NO_ROOM);
                        })
                        .counting(Reason.NO_ROOM),
                Row.of("an expired flow is replaced without counting an eviction", story -> {
                    story.node(setup -> setup.withBuckets(1));
                    for (int i = 0; i <= room(story); i++) {
                        Packet syn = story.syn(CLIENT, VIP).outOf(CLIENT.address(story.family()), 5000 + i);
                        story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                        story.later(i == 0 ? Setup.SYN_SECONDS + 1 : 0.5);
                    }
                }),
                Row.of("a forged SYN-ACK from the clients' side and its ACK establish no flow", story -> {
                            unproven(story);
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).contains(halfOpen(story, State.SYN_SENT, 0));
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            assertThat(story.flow(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .everywhere()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a forged RST from the clients' side counts against no target and ends no handshake", story -> {
                            opened(story);
                            Packet forged = story.tcp(TARGET, CLIENT, RST | ACK);
                            story.leaves(
                                    story.here(Side.CLIENTS, forged).noting(Reason.REPLY_UNPROVEN),
                                    story.returned(forged));
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isPresent();
                        })
                        .everywhere()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a VLAN tag does not make forged replies valid if the route to the target has no tag", story -> {
                            opened(story);
                            for (int flags : new int[] {SYN | ACK, RST | ACK}) {
                                Packet forged =
                                        story.tcp(TARGET, CLIENT, flags, 77, 1).tagged(7);
                                story.here(Side.CLIENTS, forged)
                                        .noting(Reason.REPLY_UNPROVEN)
                                        .passed(Reason.REPLY_BY_STACK);
                            }
                            assertThat(story.halfOpen(CLIENT, VIP, TCP))
                                    .contains(halfOpen(story, State.SYN_RECEIVED, Story.TARGET_ISN + 1));
                        })
                        .counting(Reason.REPLY_UNPROVEN, Reason.REPLY_BY_STACK),
                Row.of("a VLAN tag is trusted if the route to the target leads to a VLAN device", story -> {
                            story.weights(UNLINKED_TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(UNLINKED_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, UNLINKED_TARGET));
                            Packet synAck =
                                    story.synAck(UNLINKED_TARGET, CLIENT).tagged(7);
                            story.here(Side.SERVERS, synAck).passed(Reason.REPLY_BY_STACK);
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            story.client(ack)
                                    .counting(UNLINKED_TARGET, Count.HANDSHAKES)
                                    .confirming(UNLINKED_TARGET)
                                    .sent(story.forwarded(ack, UNLINKED_TARGET));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.REPLY_BY_STACK),
                Row.of("a target's reply is verified against the interface that leads to that target", story -> {
                            story.weights(NARROW_TARGET);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(NARROW_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, NARROW_TARGET));
                            Packet synAck = story.synAck(NARROW_TARGET, CLIENT);
                            story.here(Side.SERVERS, synAck)
                                    .noting(Reason.REPLY_UNPROVEN)
                                    .sent(story.returned(synAck));
                            story.here(Side.NARROW, synAck).sent(story.returned(synAck));
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            story.client(ack)
                                    .counting(NARROW_TARGET, Count.HANDSHAKES)
                                    .confirming(NARROW_TARGET)
                                    .sent(story.forwarded(ack, NARROW_TARGET));
                        })
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a connection with unverified replies has the established timeout", story -> {
                            unproven(story);
                            story.weights(OTHER_TARGET);
                            story.later(Setup.ESTABLISHED_SECONDS - 1);
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            story.later(Setup.ESTABLISHED_SECONDS + 1);
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .everywhere()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a connection with unverified replies is evicted by a flood like any half-open flow", story -> {
                            story.node(setup -> setup.withBuckets(1));
                            unproven(story);
                            int room = room(story);
                            for (int i = 1; i <= room; i++) {
                                story.later(0.5);
                                Packet syn = story.syn(CLIENT, VIP).outOf(CLIENT.address(story.family()), 5000 + i);
                                Step step = story.client(syn).counting(Count.SYNS);
                                (i < room ? step : step.noting(Reason.HALF_OPEN_EVICTED)).sent(story.forwarded(syn));
                            }
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.REPLY_UNPROVEN, Reason.HALF_OPEN_EVICTED),
                Row.of(
                                "a connection to a VIP that began elsewhere is adopted, and confirmed by the target's reply",
                                story -> {
                                    Packet data = story.tcp(CLIENT, VIP, ACK);
                                    story.client(data).noting(Reason.PICKED_UP).sent(story.forwarded(data));
                                    assertThat(story.halfOpen(CLIENT, VIP, TCP))
                                            .contains(halfOpen(story, State.PICKED_UP, 0));
                                    story.client(data).sent(story.forwarded(data));
                                    assertThat(story.flow(CLIENT, VIP, TCP)).isEmpty();
                                    Packet answer = story.tcp(TARGET, CLIENT, ACK);
                                    story.target(answer).confirming(TARGET).sent(story.returned(answer));
                                    assertThat(story.flow(CLIENT, VIP, TCP)).contains(forward(story));
                                    assertThat(story.flow(TARGET, CLIENT, TCP)).contains(reply(story));
                                })
                        .counting(Reason.PICKED_UP),
                Row.of("an adopted connection is confirmed by the target's reply at egress", story -> {
                            Packet data = story.tcp(CLIENT, VIP, ACK);
                            story.client(data).noting(Reason.PICKED_UP).sent(story.forwarded(data));
                            Packet answer = story.tcp(TARGET, CLIENT, ACK);
                            story.target(answer).confirming(TARGET).translated(story.returned(answer));
                            assertThat(story.flow(CLIENT, VIP, TCP)).contains(forward(story));
                            assertThat(story.flow(TARGET, CLIENT, TCP)).contains(reply(story));
                        })
                        .at(Hook.EGRESS),
                Row.of("an adopted connection that the target resets is forgotten", story -> {
                            Packet data = story.tcp(CLIENT, VIP, ACK);
                            story.client(data).noting(Reason.PICKED_UP).sent(story.forwarded(data));
                            Packet reset = story.tcp(TARGET, CLIENT, RST);
                            story.target(reset).sent(story.returned(reset));
                            assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                        })
                        .counting(Reason.PICKED_UP),
                Row.of("an interface listener adopts no connection, because the packet may be in transit", story -> {
                            story.client(story.tcp(CLIENT, ANYWHERE, ACK)).passed(Reason.NO_FLOW);
                            story.client(story.tcp(CLIENT, ANYWHERE, SYN | ACK)).passed(Reason.NO_FLOW);
                        })
                        .counting(Reason.NO_FLOW));
    }

    /** Exchanges SYN and SYN-ACK. */
    static void opened(Story story) {
        Packet syn = story.syn(CLIENT, VIP);
        story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
        Packet synAck = story.synAck(TARGET, CLIENT);
        story.answers(synAck);
    }

    /** Sends a SYN, and then a SYN-ACK that arrives on the wrong interface. */
    static void unproven(Story story) {
        Packet syn = story.syn(CLIENT, VIP);
        story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
        Packet synAck = story.synAck(TARGET, CLIENT);
        story.leaves(story.here(Side.CLIENTS, synAck).noting(Reason.REPLY_UNPROVEN), story.returned(synAck));
    }

    private static Tables.HalfOpen halfOpen(Story story, State state, int acknowledgment) {
        return new Tables.HalfOpen(state, Setup.index(TARGET, story.family()), Setup.PROXY, acknowledgment, 0);
    }

    private static Tables.Flow forward(Story story) {
        return new Tables.Flow(
                TARGET.address(story.family()),
                TARGET.port(),
                false,
                State.ESTABLISHED,
                Setup.index(TARGET, story.family()),
                Setup.PROXY,
                0,
                0,
                0);
    }

    private static Tables.Flow reply(Story story) {
        return new Tables.Flow(
                VIP.address(story.family()),
                VIP.port(),
                true,
                State.ESTABLISHED,
                Setup.index(TARGET, story.family()),
                0,
                0,
                0,
                0);
    }

    /** The number of flows that fit into a bucket. */
    static int room(Story story) {
        return story.family() == Family.V4 ? 30 : 15;
    }
}
