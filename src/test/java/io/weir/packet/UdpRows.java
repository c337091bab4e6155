package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for UDP flows, and for the special values of UDP checksums. */
final class UdpRows {

    private UdpRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("one datagram makes a half-open flow", script -> {
                    script.sendRequest(script.udp(CLIENT, VIP));
                    assertThat(script.halfOpen(CLIENT, VIP, UDP).orElseThrow().state())
                            .isEqualTo(State.UDP_NEW);
                    assertThat(script.flow(CLIENT, VIP, UDP)).isEmpty();
                }),
                Row.of("a flood of unanswered datagrams does not confirm the flow", script -> {
                    Packet datagram = script.udp(CLIENT, VIP);
                    for (int i = 0; i < 5; i++) {
                        script.sendRequest(datagram);
                    }
                    assertThat(script.halfOpen(CLIENT, VIP, UDP).orElseThrow().state())
                            .isEqualTo(State.UDP_NEW);
                    assertThat(script.flow(CLIENT, VIP, UDP)).isEmpty();
                }),
                Row.of(
                                "a request and its replies do not confirm the flow: the client's address may be forged",
                                script -> {
                                    script.sendRequest(script.udp(CLIENT, VIP));
                                    script.sendReply(script.udp(TARGET, CLIENT));
                                    script.sendReply(script.udp(TARGET, CLIENT));
                                    assertThat(script.halfOpen(CLIENT, VIP, UDP)
                                                    .orElseThrow()
                                                    .state())
                                            .isEqualTo(State.UDP_ANSWERED);
                                    assertThat(script.flow(CLIENT, VIP, UDP)).isEmpty();
                                })
                        .atAllHooks(),
                Row.of("the client's next datagram after a reply confirms the flow", script -> {
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.sendReply(script.udp(TARGET, CLIENT));
                            script.setTargets(OTHER_TARGET);
                            Packet secondRequest = script.udp(CLIENT, VIP);
                            script.fromClient(secondRequest).confirming(TARGET).sent(script.forwarded(secondRequest));
                            script.sendRequest(secondRequest);
                            script.sendReply(script.udp(TARGET, CLIENT));
                            assertThat(script.halfOpen(CLIENT, VIP, UDP)).isEmpty();
                            assertThat(script.flow(TARGET, CLIENT, UDP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.ESTABLISHED);
                        })
                        .atAllHooks(),
                Row.of("a client that is never answered has its flow confirmed after a second", script -> {
                    Packet datagram = script.udp(CLIENT, VIP);
                    script.sendRequest(datagram);
                    script.setTargets(OTHER_TARGET);
                    script.advanceTime(0.6);
                    script.sendRequest(datagram);
                    script.advanceTime(0.6);
                    script.fromClient(datagram).confirming(TARGET).sent(script.forwarded(datagram));
                    script.sendRequest(datagram);
                    assertThat(script.halfOpen(CLIENT, VIP, UDP)).isEmpty();
                }),
                Row.of("a target that replies to one request for longer than a second confirms the flow", script -> {
                            script.sendRequest(script.udp(CLIENT, VIP));
                            Packet reply = script.udp(TARGET, CLIENT);
                            script.sendReply(reply);
                            script.advanceTime(1.1);
                            script.expectSent(script.fromTarget(reply).confirming(TARGET), script.returned(reply));
                            script.sendReply(reply);
                        })
                        .atAllHooks(),
                Row.of("above the high watermark, UDP flows stay half-open but are still forwarded", script -> {
                            script.configure(setup -> setup.withHighWatermark(1));
                            script.handshake();
                            Packet datagram = script.udp(CLIENT, VIP);
                            script.sendRequest(datagram);
                            script.sendReply(script.udp(TARGET, CLIENT));
                            script.setTargets(OTHER_TARGET);
                            for (int i = 0; i < 2; i++) {
                                script.fromClient(datagram)
                                        .withReason(Reason.TABLE_FULL)
                                        .sent(script.forwarded(datagram));
                                Packet reply = script.udp(TARGET, CLIENT);
                                script.expectSent(
                                        script.fromTarget(reply).withReason(Reason.TABLE_FULL), script.returned(reply));
                            }
                            assertThat(script.halfOpen(CLIENT, VIP, UDP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.GUEST);
                            script.setTargets(TARGET);
                            script.handshake(OTHER_CLIENT, VIP, TARGET);
                        })
                        .atAllHooks()
                        .counting(Reason.TABLE_FULL),
                Row.of("UDP flows get half of the table, and the rest is for TCP", script -> {
                            // Simulate a table with room for 4 flows. (The high watermark is 75% of the table size.)
                            script.configure(setup -> setup.withHighWatermark(3));
                            confirm(script, 5000);
                            confirm(script, 5001);
                            // UDP has used up its quota of two flows, so the third flow is counted as TABLE_FULL.
                            Packet third = exchangeOnce(script, 5002);
                            script.fromClient(third)
                                    .withReason(Reason.TABLE_FULL)
                                    .sent(script.forwarded(third));
                            script.handshake();
                        })
                        .counting(Reason.TABLE_FULL),
                Row.of("an empty group does not affect datagrams of an existing flow", script -> {
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.setTargets();
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.fromClient(script.udp(OTHER_CLIENT, VIP)).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("a reply on the clients' interface does not confirm the flow", script -> {
                            script.sendRequest(script.udp(CLIENT, VIP));
                            Packet forged = script.udp(TARGET, CLIENT);
                            script.expectSent(
                                    script.inject(Side.CLIENTS, forged).withReason(Reason.REPLY_UNPROVEN),
                                    script.returned(forged));
                            script.sendRequest(script.udp(CLIENT, VIP));
                            assertThat(script.flow(CLIENT, VIP, UDP)).isEmpty();
                        })
                        .atAllHooks()
                        .counting(Reason.REPLY_UNPROVEN),
                Row.of("a datagram continues a flow that has timed out but was not removed yet", script -> {
                            script.establishUdp();
                            script.setTargets(OTHER_TARGET);
                            script.advanceTime(Setup.UDP_SECONDS + 1);
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.sendReply(script.udp(TARGET, CLIENT));
                        })
                        .atAllHooks(),
                Row.of("replies keep a UDP flow alive", script -> {
                    script.establishUdp();
                    script.setTargets(OTHER_TARGET);
                    for (int i = 0; i < 3; i++) {
                        script.advanceTime(Setup.UDP_SECONDS - 1);
                        script.sendReply(script.udp(TARGET, CLIENT));
                    }
                    script.sendRequest(script.udp(CLIENT, VIP));
                }),
                Row.of("a datagram without a checksum is forwarded without one", script -> {
                            Packet noChecksum = withoutChecksum(script.udp(CLIENT, VIP));
                            script.sendRequest(noChecksum);
                            script.sendReply(withoutChecksum(script.udp(TARGET, CLIENT)));
                        })
                        .atAllHooks()
                        .in(Family.V4),
                Row.of("a checksum that becomes zero is sent as 0xffff", script -> {
                            script.sendRequest(summingToZero(
                                    script.udp(CLIENT, VIP),
                                    script.udp(CLIENT, VIP).withDestination(TARGET)));
                            Packet reply = summingToZero(
                                    script.udp(TARGET, CLIENT),
                                    script.udp(TARGET, CLIENT).withSource(VIP));
                            script.sendReply(reply);
                        })
                        .atAllHooks(),
                Row.of("a wrong checksum stays wrong by the same difference", script -> {
                    byte[] frame = script.udp(CLIENT, VIP).frame();
                    frame[frame.length - 1] ^= 1;
                    DataPath.Outcome outcome = script.path().run(script.hook(), Side.CLIENTS, frame);
                    assertThat(Dissector.wrongChecksums(outcome.frame())).containsExactly("udp checksum");
                    outcome.frame()[frame.length - 1] ^= 1;
                    assertThat(outcome.frame())
                            .isEqualTo(script.forwarded(script.udp(CLIENT, VIP)).frame());
                }));
    }

    static Packet withoutChecksum(Packet packet) {
        Transport.Udp udp = (Transport.Udp) packet.transport();
        return packet.with(new Transport.Udp(udp.sourcePort(), udp.destinationPort(), false, udp.data()));
    }

    /** Chooses the packet's data so that its checksum is zero after translation. */
    static Packet summingToZero(Packet packet, Packet translated) {
        Transport.Udp udp = (Transport.Udp) packet.transport();
        byte[] bytes = translated
                .with(((Transport.Udp) translated.transport()).withData(new byte[udp.data().length]))
                .transportBytes();
        // Adding a packet's checksum to its data makes the new checksum zero. So copy the current checksum (offset 6 in
        // the UDP header) into the all-zero payload.
        byte[] data = new byte[udp.data().length];
        System.arraycopy(bytes, 6, data, 0, 2);
        Packet chosen = packet.with(udp.withData(data));
        assertThat(translated
                        .with(((Transport.Udp) translated.transport()).withData(data))
                        .transportBytes())
                .as("the translation's checksum")
                .startsWith(expectedUdpHeader(translated, data));
        return chosen;
    }

    private static byte[] expectedUdpHeader(Packet translated, byte[] data) {
        Transport.Udp udp = ((Transport.Udp) translated.transport()).withData(data);
        return new byte[] {
            (byte) (udp.sourcePort() >>> 8),
            (byte) udp.sourcePort(),
            (byte) (udp.destinationPort() >>> 8),
            (byte) udp.destinationPort(),
            0,
            (byte) (8 + data.length),
            (byte) 0xff,
            (byte) 0xff
        };
    }

    /** Sends a datagram from the given client port, lets the target answer once, and returns the datagram. */
    private static Packet exchangeOnce(PacketScript script, int port) {
        Packet request = script.udp(CLIENT, VIP).withSource(CLIENT.address(script.family()), port);
        script.sendRequest(request);
        script.sendReply(script.udp(TARGET, CLIENT).withDestination(CLIENT.address(script.family()), port));
        return request;
    }

    private static void confirm(PacketScript script, int port) {
        Packet next = exchangeOnce(script, port);
        script.fromClient(next).confirming(TARGET).sent(script.forwarded(next));
    }
}
