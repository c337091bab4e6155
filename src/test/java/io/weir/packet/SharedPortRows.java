package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases in which several VIPs share their targets, and a client uses one source port for all the VIPs. */
final class SharedPortRows {

    private SharedPortRows() {}

    static List<Row> all() {
        return List.of(
                Row.of(
                                "a retransmitted SYN goes to another target if its target has the port through another VIP",
                                script -> {
                                    script.handshake();
                                    Packet syn = sendSynToOtherVip(script);
                                    script.configure(setup ->
                                            setup.withTargets(Setup.OTHER_GROUP, TARGET, TARGET, OTHER_TARGET));
                                    script.fromClient(syn)
                                            .counting(OTHER_TARGET, Count.SYNS)
                                            .sent(script.forwarded(syn, OTHER_TARGET));
                                    script.fromClient(syn).sent(script.forwarded(syn, OTHER_TARGET));
                                    Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
                                    script.expectSent(
                                            script.fromTarget(synAck), script.returned(synAck, OTHER_VIP, CLIENT));
                                    Packet ack = script.tcp(CLIENT, OTHER_VIP, ACK);
                                    script.fromClient(ack)
                                            .counting(OTHER_TARGET, Count.HANDSHAKES)
                                            .confirming(OTHER_TARGET, Setup.OTHER_PROXY)
                                            .sent(script.forwarded(ack, OTHER_TARGET));
                                    script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                                    script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                                })
                        .atAllHooks(),
                Row.of("a retransmitted SYN with a port conflict follows the current weights", script -> {
                    script.handshake();
                    Packet syn = sendSynToOtherVip(script);
                    script.configure(setup -> setup.withTargets(Setup.OTHER_GROUP, OTHER_TARGET));
                    script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
                }),
                Row.of("targets that already have the client's port are skipped", script -> {
                    script.handshake();
                    Packet syn = sendSynToOtherVip(script);
                    script.configure(setup -> setup.withTargets(Setup.OTHER_GROUP, OTHER_TARGET));
                    script.fromClient(syn).counting(OTHER_TARGET, Count.SYNS).sent(script.forwarded(syn, OTHER_TARGET));
                    Packet synAck = script.synAck(OTHER_TARGET, CLIENT);
                    script.fromTarget(synAck).sent(script.returned(synAck, OTHER_VIP, CLIENT));
                    Packet ack = script.tcp(CLIENT, OTHER_VIP, ACK);
                    script.fromClient(ack)
                            .counting(OTHER_TARGET, Count.HANDSHAKES)
                            .confirming(OTHER_TARGET, Setup.OTHER_PROXY)
                            .sent(script.forwarded(ack, OTHER_TARGET));
                    Packet thirdSyn = script.syn(CLIENT, NON_VIP);
                    script.fromClient(thirdSyn).counting(Count.SYNS).sent(script.forwarded(thirdSyn));
                    script.setTargets(TARGET, OTHER_TARGET, TARGET, OTHER_TARGET, THIRD_TARGET);
                    script.fromClient(thirdSyn)
                            .counting(THIRD_TARGET, Count.SYNS)
                            .sent(script.forwarded(thirdSyn, THIRD_TARGET));
                }),
                Row.of("a retransmitted SYN is dropped if every target has the port through another VIP", script -> {
                            script.handshake();
                            Packet syn = sendSynToOtherVip(script);
                            script.fromClient(syn).dropped(Reason.REPLY_TAKEN);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.advanceTime(Setup.ESTABLISHED_SECONDS + 1);
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                            script.fromClient(syn).dropped(Reason.REPLY_TAKEN);
                        })
                        .counting(Reason.REPLY_TAKEN),
                Row.of(
                                "a second datagram goes to another target if its target has the port through another VIP",
                                script -> {
                                    addOtherVip(script);
                                    script.establishUdp();
                                    Packet viaOtherVip = script.udp(CLIENT, OTHER_VIP);
                                    script.sendRequest(viaOtherVip);
                                    script.configure(
                                            setup -> setup.withTargets(Setup.OTHER_GROUP, TARGET, OTHER_TARGET));
                                    script.advanceTime(1.1);
                                    script.fromClient(viaOtherVip).sent(script.forwarded(viaOtherVip, OTHER_TARGET));
                                    assertThat(script.halfOpen(CLIENT, OTHER_VIP, UDP)
                                                    .orElseThrow()
                                                    .state())
                                            .isEqualTo(State.UDP_NEW);
                                    Packet reply = script.udp(OTHER_TARGET, CLIENT);
                                    script.expectSent(
                                            script.fromTarget(reply), script.returned(reply, OTHER_VIP, CLIENT));
                                    script.fromClient(viaOtherVip)
                                            .confirming(OTHER_TARGET, Setup.OTHER_PROXY)
                                            .sent(script.forwarded(viaOtherVip, OTHER_TARGET));
                                    script.sendReply(script.udp(TARGET, CLIENT));
                                })
                        .atAllHooks(),
                Row.of("one target never serves one client port for two VIPs", script -> {
                            addOtherVip(script);
                            script.establishUdp();
                            Packet viaOtherVip = script.udp(CLIENT, OTHER_VIP);
                            script.sendRequest(viaOtherVip);
                            script.fromClient(viaOtherVip).dropped(Reason.REPLY_TAKEN);
                            script.advanceTime(1.1);
                            script.fromClient(viaOtherVip).dropped(Reason.REPLY_TAKEN);
                            script.sendReply(script.udp(TARGET, CLIENT));
                        })
                        .counting(Reason.REPLY_TAKEN),
                Row.of("a handshake is refused if the conflicting connection turns out to be alive", script -> {
                            script.handshake();
                            script.advanceTime(2);
                            script.sendReply(script.tcp(TARGET, CLIENT, RST));
                            Packet syn = sendSynToOtherVip(script);
                            Packet synAck = script.synAck(TARGET, CLIENT);
                            script.fromTarget(synAck).sent(script.returned(synAck, OTHER_VIP, CLIENT));
                            script.advanceTime(1.2);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            script.fromClient(script.tcp(CLIENT, OTHER_VIP, ACK))
                                    .dropped(Reason.REPLY_TAKEN);
                            script.fromClient(syn).dropped(Reason.REPLY_TAKEN);
                        })
                        .counting(Reason.REPLY_TAKEN),
                Row.of(
                                "a forged packet cannot redirect the replies of a connection that found the table full to another VIP",
                                script -> {
                                    addOtherVip(script);
                                    script.configure(
                                            setup -> setup.withMaxFlows(0).withBuckets(1));
                                    Packet first = script.syn(OTHER_CLIENT, VIP);
                                    script.fromClient(first)
                                            .counting(Count.SYNS)
                                            .sent(script.forwarded(first));
                                    HandshakeRows.startHandshake(script);
                                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                                    script.fromClient(ack)
                                            .withReason(Reason.TABLE_FULL)
                                            .counting(Count.HANDSHAKES)
                                            .sent(script.forwarded(ack));
                                    Packet reset = script.tcp(OTHER_CLIENT, VIP, RST);
                                    script.fromClient(reset)
                                            // The RST deletes OTHER_CLIENT's flow, which leaves an empty slot in the
                                            // hash bucket. Lookups must search past that slot to find CLIENT's flow.
                                            .sent(script.forwarded(reset));
                                    script.fromClient(script.tcp(CLIENT, OTHER_VIP, ACK))
                                            .dropped(Reason.REPLY_TAKEN);
                                    script.fromClient(script.syn(CLIENT, OTHER_VIP))
                                            .dropped(Reason.REPLY_TAKEN);
                                    Packet data = script.tcp(TARGET, CLIENT, ACK);
                                    script.fromTarget(data)
                                            .withReason(Reason.TABLE_FULL)
                                            .sent(script.returned(data));
                                })
                        .counting(Reason.TABLE_FULL, Reason.REPLY_TAKEN),
                Row.of(
                                "a client's first SYN goes elsewhere if a handshake from its port is pending at its target",
                                script -> {
                                    addOtherVip(script);
                                    Packet forged = script.syn(CLIENT, OTHER_VIP);
                                    script.fromClient(forged)
                                            .counting(Count.SYNS)
                                            .sent(script.forwarded(forged));
                                    script.fromClient(script.syn(CLIENT, VIP)).dropped(Reason.REPLY_TAKEN);
                                    script.setTargets(TARGET, TARGET, OTHER_TARGET);
                                    script.handshake(CLIENT, VIP, OTHER_TARGET);
                                    Packet data = script.tcp(OTHER_TARGET, CLIENT, ACK);
                                    script.fromTarget(data).sent(script.returned(data));
                                })
                        .counting(Reason.REPLY_TAKEN),
                Row.of(
                                "a client's first datagram goes elsewhere if a flow from its port is pending at its target",
                                script -> {
                                    addOtherVip(script);
                                    Packet forged = script.udp(CLIENT, OTHER_VIP);
                                    script.sendRequest(forged);
                                    Packet request = script.udp(CLIENT, VIP);
                                    script.fromClient(request).dropped(Reason.REPLY_TAKEN);
                                    script.setTargets(TARGET, OTHER_TARGET);
                                    script.fromClient(request).sent(script.forwarded(request, OTHER_TARGET));
                                    Packet reply = script.udp(OTHER_TARGET, CLIENT);
                                    script.fromTarget(reply).sent(script.returned(reply));
                                    Packet viaOtherVip = script.udp(TARGET, CLIENT);
                                    script.fromTarget(viaOtherVip)
                                            .sent(script.returned(viaOtherVip, OTHER_VIP, CLIENT));
                                })
                        .counting(Reason.REPLY_TAKEN));
    }

    /** Sends a SYN from CLIENT's port to OTHER_VIP, and expects it to be forwarded to TARGET. Returns the SYN. */
    private static Packet sendSynToOtherVip(PacketScript script) {
        addOtherVip(script);
        Packet syn = script.syn(CLIENT, OTHER_VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        return syn;
    }

    private static void addOtherVip(PacketScript script) {
        script.configure(
                setup -> setup.with(Setup.vipListener(OTHER_VIP, script.family(), Setup.OTHER_PROXY, Setup.OTHER_GROUP))
                        .withTargets(Setup.OTHER_GROUP, TARGET));
    }
}
