package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.LOOPBACK_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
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

/** Test cases for targets that accept no new connections, such as unhealthy or drained ones. */
final class UnavailableTargetRows {

    private UnavailableTargetRows() {}

    static List<Row> all() {
        return List.of(
                Row.of(
                                "a SYN from a port whose target is unavailable goes to another target, also after an RST",
                                script -> {
                                    script.handshake();
                                    script.sendRequest(script.tcp(CLIENT, VIP, RST));
                                    disableTarget(script);
                                    startNewHandshake(script);
                                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                                    script.fromClient(ack)
                                            .ending(TARGET)
                                            .counting(OTHER_TARGET, Count.HANDSHAKES)
                                            .confirming(OTHER_TARGET, Setup.PROXY)
                                            .sent(script.forwarded(ack, OTHER_TARGET));
                                    Packet data = script.tcp(OTHER_TARGET, CLIENT, ACK);
                                    script.expectSent(script.fromTarget(data), script.returned(data));
                                    assertThat(script.flow(TARGET, CLIENT, TCP)).isEmpty();
                                })
                        .atAllHooks(),
                Row.of(
                                "the earlier connection continues until the new handshake completes, because the SYN may be forged",
                                script -> {
                                    script.handshake();
                                    disableTarget(script);
                                    startNewHandshake(script);
                                    for (int i = 0; i < 2; i++) {
                                        Packet data = script.tcp(CLIENT, VIP, ACK, 7, 7);
                                        script.fromClient(data).sent(script.forwarded(data));
                                        script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                        script.advanceTime(Setup.SYN_SECONDS + 1);
                                    }
                                    assertThat(script.flow(CLIENT, VIP, TCP)
                                                    .orElseThrow()
                                                    .state())
                                            .isEqualTo(State.ESTABLISHED);
                                })
                        .atAllHooks(),
                Row.of(
                        "a SYN without an answer moves no connection, whatever number its client acknowledges",
                        script -> {
                            script.handshake();
                            disableTarget(script);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK, 7, 7));
                        }),
                Row.of("an RST ends the handshake of the new connection and not the earlier one", script -> {
                    script.handshake();
                    disableTarget(script);
                    startNewHandshake(script);
                    Packet reset = script.tcp(CLIENT, VIP, RST);
                    script.fromClient(reset).sent(script.forwarded(reset, OTHER_TARGET));
                    assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                }),
                Row.of("a retransmitted SYN leaves a target that has become unavailable", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    disableTarget(script);
                    script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
                }),
                Row.of("a retransmitted SYN stays with an unavailable target that has sent its SYN-ACK", script -> {
                            disableTargetAfterSynAck(script);
                            script.advanceTime(1);
                            script.sendRequest(script.syn(CLIENT, VIP));
                            Packet ack = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(ack)
                                    .counting(Count.HANDSHAKES)
                                    .confirming(TARGET, Setup.PROXY)
                                    .sent(script.forwarded(ack));
                        })
                        .atAllHooks(),
                Row.of(
                        "after two seconds, a retransmitted SYN leaves an unavailable target despite its SYN-ACK",
                        script -> {
                            disableTargetAfterSynAck(script);
                            script.advanceTime(1);
                            script.sendRequest(script.syn(CLIENT, VIP));
                            script.advanceTime(1);
                            startNewHandshake(script);
                        }),
                Row.of("a retransmitted SYN is refused if no target is left", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            script.setTargets();
                            script.fromClient(syn).dropped(Reason.NO_TARGET);
                            script.fromClient(script.syn(OTHER_CLIENT, VIP)).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("datagrams leave an unavailable target within a second", script -> {
                            script.establishUdp();
                            disableTarget(script);
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.advanceTime(1.1);
                            Packet datagram = script.udp(CLIENT, VIP);
                            script.fromClient(datagram).ending(TARGET).sent(script.forwarded(datagram, OTHER_TARGET));
                            script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                        })
                        .atAllHooks(),
                Row.of("datagrams of an unconfirmed flow leave an unavailable target at once", script -> {
                    script.sendRequest(script.udp(CLIENT, VIP));
                    disableTarget(script);
                    Packet datagram = script.udp(CLIENT, VIP);
                    script.fromClient(datagram).sent(script.forwarded(datagram, OTHER_TARGET));
                }),
                Row.of("datagrams stay with a target while it is drained, and then leave it", script -> {
                    script.establishUdp();
                    script.configure(setup ->
                            setup.withTargets(Setup.GROUP, OTHER_TARGET).withholding(true, TARGET));
                    script.advanceTime(1.1);
                    script.sendRequest(script.udp(CLIENT, VIP));
                    disableTarget(script);
                    script.advanceTime(1.1);
                    Packet datagram = script.udp(CLIENT, VIP);
                    script.fromClient(datagram).ending(TARGET).sent(script.forwarded(datagram, OTHER_TARGET));
                }),
                Row.of("a UDP flow keeps its target if no other is available", script -> {
                    script.establishUdp();
                    script.setTargets();
                    script.advanceTime(1.1);
                    script.sendRequest(script.udp(CLIENT, VIP));
                    assertThat(script.flow(CLIENT, VIP, UDP)).isPresent();
                }),
                Row.of("a target that is its own client is served by another one", script -> {
                    script.setTargets(TARGET, OTHER_TARGET);
                    for (int port = 1000; port < 1010; port++) {
                        Packet syn = script.syn(CLIENT, VIP).withSource(TARGET.address(script.family()), port);
                        script.inject(Side.SERVERS, syn)
                                .counting(OTHER_TARGET, Count.SYNS)
                                .sent(script.forwarded(syn, OTHER_TARGET));
                    }
                }),
                Row.of("a target that is its own client is refused if there is no other target", script -> {
                            Role[] others = Arrays.stream(Role.values())
                                    .filter(role -> role.isTarget() && role != TARGET)
                                    .toArray(Role[]::new);
                            script.configure(setup -> setup.withholding(false, others));
                            Packet syn = script.syn(CLIENT, VIP).withSource(TARGET.address(script.family()), 1000);
                            script.inject(Side.SERVERS, syn).dropped(Reason.OWN_CLIENT);
                        })
                        .counting(Reason.OWN_CLIENT),
                Row.of("this host is served as a client by the loopback interface", script -> {
                    Packet syn = script.syn(LOCAL_TARGET, VIP);
                    script.injectAt(Hook.INGRESS, Side.LOOPBACK, syn.frame())
                            .counting(Count.SYNS)
                            .sent(script.forwarded(syn));
                }),
                Row.of("a loopback client gets a target on a loopback address, even its own address", script -> {
                            script.setTargets(LOOPBACK_TARGET);
                            Packet syn = script.syn(LOOPBACK_TARGET, VIP)
                                    .withSource(LOOPBACK_TARGET.address(script.family()), 1000);
                            script.inject(Side.LOOPBACK, syn)
                                    .counting(LOOPBACK_TARGET, Count.SYNS)
                                    .rewritten(Reason.LOCAL_TARGET, syn.withDestination(LOOPBACK_TARGET));
                        })
                        .counting(Reason.LOCAL_TARGET),
                Row.of("a loopback client with a remote target in NAT is refused at once", script -> {
                            script.configure(setup -> setup.withholding(false, LOOPBACK_TARGET));
                            Packet syn = script.syn(LOOPBACK_TARGET, VIP);
                            script.injectResized(() -> script.inject(Side.LOOPBACK, syn))
                                    .rejected(RejectRows.reset(syn, RST | ACK, 0, PacketScript.CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a target's packets on a direct connection with a client's port are not translated", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            // The client also has a connection to this target that bypasses the VIP, from the same
                            // port. The target now sends data on it.
                            Packet data = script.tcp(TARGET, CLIENT, ACK);
                            script.fromTarget(data).passed(Reason.NOT_SERVICE);
                            // The client retransmits its SYN. TARGET is the only target, so Weir has no other choice.
                            script.fromClient(syn).sent(script.forwarded(syn));
                            // With a second target available, Weir must avoid the conflict by sending the SYN there.
                            script.setTargets(TARGET, OTHER_TARGET);
                            script.fromClient(syn)
                                    .counting(OTHER_TARGET, Count.SYNS)
                                    .sent(script.forwarded(syn, OTHER_TARGET));
                        })
                        .counting(Reason.NOT_SERVICE));
    }

    /** Takes TARGET out of service, so that all new connections go to OTHER_TARGET. */
    static void disableTarget(PacketScript script) {
        script.configure(setup -> setup.withTargets(Setup.GROUP, OTHER_TARGET).withholding(false, TARGET));
    }

    private static void disableTargetAfterSynAck(PacketScript script) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        script.sendReply(script.synAck(TARGET, CLIENT));
        disableTarget(script);
    }

    /** The client opens a connection, and OTHER_TARGET answers. */
    private static void startNewHandshake(PacketScript script) {
        Packet syn = script.syn(CLIENT, VIP);
        script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
        Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
        script.expectSent(script.fromTarget(synAck), script.returned(synAck));
    }
}
