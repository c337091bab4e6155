package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.linux.bpf.RingBuffer;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Test cases for the data that is reported to user space: per-flow totals and events. */
final class RecordRows {

    private RecordRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("totals of a flow count from the packet that confirmed it", script -> {
                            script.configure(Setup::withTotals);
                            script.handshake();
                            Packet reply = script.tcp(TARGET, CLIENT, ACK);
                            script.sendReply(reply);
                            script.sendReply(reply);
                            int bytes = reply.ipBytes().length;
                            assertThat(script.path().tables().read().totals())
                                    .containsOnly(
                                            Map.entry(script.key(CLIENT, VIP, TCP), new Tables.Totals(1, bytes)),
                                            Map.entry(
                                                    script.key(TARGET, CLIENT, TCP), new Tables.Totals(2, 2L * bytes)));
                        })
                        .atAllHooks(),
                Row.of("totals stay exact when they outgrow the flow's record", script -> {
                    script.configure(Setup::withTotals);
                    script.establishUdp();
                    Packet small = script.udp(CLIENT, VIP);
                    Packet large = script.udp(TARGET, CLIENT, 1400);
                    for (int i = 0; i < 1100; i++) {
                        script.path().process(script.hook(), Side.CLIENTS, small.frame(), 0);
                        script.path().process(script.hook(), Side.SERVERS, large.frame(), 0);
                    }
                    assertThat(script.path().tables().read().totals())
                            .containsOnly(
                                    Map.entry(
                                            script.key(CLIENT, VIP, UDP),
                                            new Tables.Totals(1101, 1101L * small.ipBytes().length)),
                                    Map.entry(
                                            script.key(TARGET, CLIENT, UDP),
                                            new Tables.Totals(1100, 1100L * large.ipBytes().length)));
                }),
                Row.of("a connection that is never established leaves no totals", script -> {
                    script.configure(Setup::withTotals);
                    for (int port = 5000; port < 5010; port++) {
                        Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), port);
                        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    }
                    assertThat(script.path().tables().read().totals()).isEmpty();
                }),
                Row.of("a flow that replaces another starts with new totals", script -> {
                    script.configure(Setup::withTotals);
                    script.handshake();
                    script.advanceTime(2);
                    script.sendReply(script.tcp(TARGET, CLIENT, RST));
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).ending(TARGET).counting(Count.SYNS).sent(script.forwarded(syn));
                    script.sendReply(script.synAck(TARGET, CLIENT));
                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                    script.fromClient(ack)
                            .counting(Count.HANDSHAKES)
                            .confirming(TARGET, Setup.PROXY)
                            .sent(script.forwarded(ack));
                    assertThat(script.path().tables().read().totals())
                            .containsOnly(Map.entry(
                                    script.key(CLIENT, VIP, TCP), new Tables.Totals(1, ack.ipBytes().length)));
                }),
                Row.of("a packet is forwarded even without memory for totals", script -> {
                            script.configure(Setup::withTotals);
                            script.handshake();
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            script.path().clearFlows();
                            Packet data = script.tcp(OTHER_CLIENT, VIP, ACK);
                            script.fromClient(data).withReason(Reason.PICKED_UP).sent(script.forwarded(data));
                            Packet reply = script.tcp(TARGET, OTHER_CLIENT, ACK);
                            script.expectSent(
                                    script.fromTarget(reply)
                                            .withReason(Reason.NO_MEMORY)
                                            .confirming(TARGET),
                                    script.returned(reply, VIP, OTHER_CLIENT));
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.NO_MEMORY)
                        .withCapacityOne(),
                Row.of("a packet is forwarded at ingress even without memory for totals", script -> {
                            script.configure(Setup::withTotals);
                            script.handshake();
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                            script.path().clearFlows();
                            Packet data = script.udp(OTHER_CLIENT, VIP);
                            script.sendRequest(data);
                            script.advanceTime(1.1);
                            script.fromClient(data)
                                    .withReason(Reason.NO_MEMORY)
                                    .confirming(TARGET)
                                    .sent(script.forwarded(data));
                        })
                        .counting(Reason.NO_MEMORY)
                        .withCapacityOne(),
                Row.of("the start and the end of a flow are reported with its addresses and totals", script -> {
                    script.configure(setup -> setup.withEvents().withTotals());
                    try (RingBuffer ring =
                            new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
                        ring.consume(old -> {}, Integer.MAX_VALUE);
                        script.handshake();
                        Packet reset = script.tcp(TARGET, CLIENT, RST);
                        script.fromTarget(reset).counting(Count.EARLY_RESETS).sent(script.returned(reset));
                        Packet syn = script.syn(CLIENT, VIP);
                        script.fromClient(syn)
                                .ending(TARGET)
                                .counting(Count.SYNS)
                                .sent(script.forwarded(syn));
                        List<String> events = new ArrayList<>();
                        ring.consume(event -> events.add(formatEvent(script, event)), Integer.MAX_VALUE);
                        int bytes = reset.ipBytes().length;
                        String flow =
                                " " + CLIENT.address(script.family()) + ":40000 to " + VIP.address(script.family())
                                        + ":80 at " + Setup.index(TARGET, script.family()) + " for 5 protocol 6";
                        assertThat(events)
                                .containsExactly(
                                        "1" + flow + " flags 0 packets 0/0 bytes 0/0",
                                        "2" + flow + " flags 20 packets 1/1 bytes " + bytes + "/" + bytes);
                    }
                }),
                Row.of("the time of a handshake is reported, unless its SYN was retransmitted", script -> {
                    script.configure(Setup::withEvents);
                    try (RingBuffer ring =
                            new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
                        ring.consume(old -> {}, Integer.MAX_VALUE);
                        List<Long> micros = new ArrayList<>();
                        script.handshake();
                        ring.consume(event -> micros.add(NodeAbi.Event.HANDSHAKE.get(event)), Integer.MAX_VALUE);
                        Packet syn = script.syn(OTHER_CLIENT, VIP);
                        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                        script.fromClient(syn).sent(script.forwarded(syn));
                        Packet reply = script.synAck(TARGET, OTHER_CLIENT);
                        script.expectSent(script.fromTarget(reply), script.returned(reply, VIP, OTHER_CLIENT));
                        Packet ack = script.tcp(OTHER_CLIENT, VIP, ACK);
                        script.fromClient(ack)
                                .counting(Count.HANDSHAKES)
                                .confirming(TARGET)
                                .sent(script.forwarded(ack));
                        ring.consume(event -> micros.add(NodeAbi.Event.HANDSHAKE.get(event)), Integer.MAX_VALUE);
                        assertThat(micros).hasSize(2);
                        assertThat(micros.getFirst()).isPositive();
                        assertThat(micros.getLast()).isZero();
                    }
                }));
    }

    private static String formatEvent(PacketScript script, MemorySegment event) {
        assertThat(NodeAbi.Event.FAMILY.getInt(event)).isEqualTo(Addresses.familyCode(script.family()));
        return NodeAbi.Event.TYPE.get(event) + " " + Addresses.get(NodeAbi.Event.CLIENT, event, script.family()) + ":"
                + NodeAbi.Event.CLIENT_PORT.get(event) + " to "
                + Addresses.get(NodeAbi.Event.VIP, event, script.family()) + ":"
                + NodeAbi.Event.VIP_PORT.get(event) + " at " + NodeAbi.Event.TARGET.get(event) + " for "
                + NodeAbi.Event.PROXY.get(event) + " protocol " + NodeAbi.Event.PROTOCOL.get(event) + " flags "
                + NodeAbi.Event.FLAGS.get(event) + " packets " + NodeAbi.Event.PACKETS.get(event, 0) + "/"
                + NodeAbi.Event.PACKETS.get(event, 1) + " bytes " + NodeAbi.Event.BYTES.get(event, 0) + "/"
                + NodeAbi.Event.BYTES.get(event, 1);
    }
}
