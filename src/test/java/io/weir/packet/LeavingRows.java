package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOOPBACK_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.Arrays;
import java.util.List;

/**
 * Test cases for targets that accept no new connections because they are unhealthy, drained or removed, or because
 * their circuit breaker is open. A new connection from a reused client port must go to another target. Forged packets
 * must not move an existing connection.
 */
final class LeavingRows {

    private LeavingRows() {}

    static List<Row> all() {
        return List.of(
                Row.of(
                                "a SYN from a port whose target is unavailable goes to another target, also after an RST",
                                story -> {
                                    story.handshake();
                                    story.asks(story.tcp(CLIENT, VIP, RST));
                                    leave(story);
                                    begin(story);
                                    Packet ack = story.tcp(CLIENT, VIP, ACK);
                                    story.client(ack)
                                            .ending(TARGET)
                                            .counting(OTHER_TARGET, Count.HANDSHAKES)
                                            .confirming(OTHER_TARGET, Setup.PROXY)
                                            .sent(story.forwarded(ack, OTHER_TARGET));
                                    Packet data = story.tcp(OTHER_TARGET, CLIENT, ACK);
                                    story.leaves(story.target(data), story.returned(data));
                                    assertThat(story.flow(TARGET, CLIENT, TCP)).isEmpty();
                                })
                        .everywhere(),
                Row.of(
                                "the earlier connection continues until the new handshake completes, because the SYN may be forged",
                                story -> {
                                    story.handshake();
                                    leave(story);
                                    begin(story);
                                    for (int i = 0; i < 2; i++) {
                                        Packet data = story.tcp(CLIENT, VIP, ACK, 7, 7);
                                        story.client(data).sent(story.forwarded(data));
                                        story.answers(story.tcp(TARGET, CLIENT, ACK));
                                        story.later(Setup.SYN_SECONDS + 1);
                                    }
                                    assertThat(story.flow(CLIENT, VIP, TCP)
                                                    .orElseThrow()
                                                    .state())
                                            .isEqualTo(State.ESTABLISHED);
                                })
                        .everywhere(),
                Row.of(
                        "a SYN without an answer moves no connection, whatever number its client acknowledges",
                        story -> {
                            story.handshake();
                            leave(story);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, OTHER_TARGET));
                            story.asks(story.tcp(CLIENT, VIP, ACK, 7, 7));
                        }),
                Row.of("an RST ends the handshake of the new connection and not the earlier one", story -> {
                    story.handshake();
                    leave(story);
                    begin(story);
                    Packet reset = story.tcp(CLIENT, VIP, RST);
                    story.client(reset).sent(story.forwarded(reset, OTHER_TARGET));
                    assertThat(story.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                    story.asks(story.tcp(CLIENT, VIP, ACK));
                }),
                Row.of("a retransmitted SYN leaves a target that has become unavailable", story -> {
                    Packet syn = story.syn(CLIENT, VIP);
                    story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                    leave(story);
                    story.client(syn).counting(OTHER_TARGET, Count.SYNS).sent(story.forwarded(syn, OTHER_TARGET));
                }),
                Row.of("a retransmitted SYN is refused if no target is left", story -> {
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            story.weights();
                            story.client(syn).dropped(Reason.NO_TARGET);
                            story.client(story.syn(OTHER_CLIENT, VIP)).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("datagrams leave an unavailable target within a second", story -> {
                            story.exchange();
                            leave(story);
                            story.asks(story.udp(CLIENT, VIP));
                            story.later(1.1);
                            Packet datagram = story.udp(CLIENT, VIP);
                            story.client(datagram).ending(TARGET).sent(story.forwarded(datagram, OTHER_TARGET));
                            story.client(datagram).sent(story.forwarded(datagram, OTHER_TARGET));
                        })
                        .everywhere(),
                Row.of("datagrams of an unconfirmed flow leave an unavailable target at once", story -> {
                    story.asks(story.udp(CLIENT, VIP));
                    leave(story);
                    Packet datagram = story.udp(CLIENT, VIP);
                    story.client(datagram).sent(story.forwarded(datagram, OTHER_TARGET));
                }),
                Row.of("datagrams stay with a target while it is drained, and then leave it", story -> {
                    story.exchange();
                    story.node(setup -> setup.sending(Setup.GROUP, OTHER_TARGET).withholding(true, TARGET));
                    story.later(1.1);
                    story.asks(story.udp(CLIENT, VIP));
                    leave(story);
                    story.later(1.1);
                    Packet datagram = story.udp(CLIENT, VIP);
                    story.client(datagram).ending(TARGET).sent(story.forwarded(datagram, OTHER_TARGET));
                }),
                Row.of("a UDP flow keeps its target if no other is available", story -> {
                    story.exchange();
                    story.weights();
                    story.later(1.1);
                    story.asks(story.udp(CLIENT, VIP));
                    assertThat(story.flow(CLIENT, VIP, UDP)).isPresent();
                }),
                Row.of("a target that is its own client is served by another one", story -> {
                    story.weights(TARGET, OTHER_TARGET);
                    for (int port = 1000; port < 1010; port++) {
                        Packet syn = story.syn(CLIENT, VIP).outOf(TARGET.address(story.family()), port);
                        story.here(Side.SERVERS, syn)
                                .counting(OTHER_TARGET, Count.SYNS)
                                .sent(story.forwarded(syn, OTHER_TARGET));
                    }
                }),
                Row.of("a target that is its own client is refused if there is no other target", story -> {
                            Role[] others = Arrays.stream(Role.values())
                                    .filter(role -> role.isTarget() && role != TARGET)
                                    .toArray(Role[]::new);
                            story.node(setup -> setup.withholding(false, others));
                            Packet syn = story.syn(CLIENT, VIP).outOf(TARGET.address(story.family()), 1000);
                            story.here(Side.SERVERS, syn).dropped(Reason.OWN_CLIENT);
                        })
                        .counting(Reason.OWN_CLIENT),
                Row.of("this host is served as a client by the loopback interface", story -> {
                    Packet syn = story.syn(OWN_TARGET, VIP);
                    story.at(Hook.INGRESS, Side.LOOPBACK, syn.frame())
                            .counting(Count.SYNS)
                            .sent(story.forwarded(syn));
                }),
                Row.of("a loopback client gets a target on a loopback address, even its own address", story -> {
                            story.weights(LOOPBACK_TARGET);
                            Packet syn = story.syn(LOOPBACK_TARGET, VIP)
                                    .outOf(LOOPBACK_TARGET.address(story.family()), 1000);
                            story.here(Side.LOOPBACK, syn)
                                    .counting(LOOPBACK_TARGET, Count.SYNS)
                                    .rewritten(Reason.LOCAL_TARGET, syn.toward(LOOPBACK_TARGET));
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("a loopback client with a remote target in NAT is refused at once", story -> {
                            story.node(setup -> setup.withholding(false, LOOPBACK_TARGET));
                            Packet syn = story.syn(LOOPBACK_TARGET, VIP);
                            story.here(Side.LOOPBACK, syn)
                                    .rejected(RejectRows.reset(syn, RST | ACK, 0, Story.CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a target's packets on a direct connection with a client's port are not translated", story -> {
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            Packet data = story.tcp(TARGET, CLIENT, ACK);
                            story.target(data).passed(Reason.NOT_SERVICE);
                            // TARGET sent data instead of a SYN-ACK. Weir concludes that the client's port is already
                            // connected directly to TARGET, and tries to send retransmitted SYNs elsewhere.
                            //
                            // At first there is no other target, so the SYN goes to TARGET again. Once OTHER_TARGET is
                            // added, the SYN goes there.
                            story.client(syn).sent(story.forwarded(syn));
                            story.weights(TARGET, OTHER_TARGET);
                            story.client(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(story.forwarded(syn, OTHER_TARGET));
                        })
                        .counting(Reason.NOT_SERVICE));
    }

    /** Takes TARGET out of service, so that all new connections go to OTHER_TARGET. */
    static void leave(Story story) {
        story.node(setup -> setup.sending(Setup.GROUP, OTHER_TARGET).withholding(false, TARGET));
    }

    /** The client opens a connection, and OTHER_TARGET answers. */
    private static void begin(Story story) {
        Packet syn = story.syn(CLIENT, VIP);
        story.client(syn).counting(OTHER_TARGET, Count.SYNS).sent(story.forwarded(syn, OTHER_TARGET));
        Packet synAck = story.synAck(OTHER_TARGET, CLIENT);
        story.leaves(story.target(synAck), story.returned(synAck));
    }
}
