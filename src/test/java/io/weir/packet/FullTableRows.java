package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.IntStream;

/** Test cases for TCP connections that are opened while the flow table is full. */
final class FullTableRows {

    private static final int FIRST_FLOOD_PORT = 5000;

    /** LRU_MAX in flow/eviction.h. The clock ticks once for each SYN, and is rescaled 256 ticks earlier. */
    private static final int LRU_CLOCK_MAX = 0x7ffe;

    private FullTableRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a connection that finds the table full is served, but can be evicted", script -> {
                            script.handshake();
                            Packet ack = handshakeWithFullTable(script);
                            script.fromClient(ack).withReason(Reason.TABLE_FULL).sent(script.forwarded(ack));
                            Packet data = script.tcp(TARGET, OTHER_CLIENT, ACK);
                            script.fromTarget(data)
                                    .withReason(Reason.TABLE_FULL)
                                    .sent(script.returned(data, VIP, OTHER_CLIENT));
                            assertThat(script.halfOpen(OTHER_CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.GUEST);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            Packet forged = script.tcp(OTHER_CLIENT, VIP, RST);
                            script.fromClient(forged).sent(script.forwarded(forged));
                            assertThat(script.halfOpen(OTHER_CLIENT, VIP, TCP)).isPresent();
                        })
                        .counting(Reason.TABLE_FULL)
                        .withCapacityOne(),
                Row.of(
                                "a connection that found the table full has the established timeout, and is ended by its target",
                                script -> {
                                    script.handshake();
                                    Packet ack = handshakeWithFullTable(script);
                                    script.setTargets(OTHER_TARGET);
                                    script.advanceTime(Setup.ESTABLISHED_SECONDS - 1);
                                    script.fromClient(ack)
                                            .withReason(Reason.TABLE_FULL)
                                            .sent(script.forwarded(ack));
                                    Packet fin = script.tcp(TARGET, OTHER_CLIENT, FIN | ACK);
                                    script.fromTarget(fin).sent(script.returned(fin, VIP, OTHER_CLIENT));
                                    script.fromClient(ack).sent(script.forwarded(ack));
                                    script.advanceTime(Setup.SYN_SECONDS + 1);
                                    assertThat(script.halfOpen(OTHER_CLIENT, VIP, TCP))
                                            .isEmpty();
                                })
                        .counting(Reason.TABLE_FULL)
                        .withCapacityOne(),
                Row.of("flows of either family are confirmed only up to the configured maximum", script -> {
                            script.configure(setup -> setup.withMaxFlows(1));
                            script.handshake();
                            Packet ack = handshakeWithFullTable(script);
                            Packet data = script.tcp(TARGET, OTHER_CLIENT, ACK);
                            script.fromTarget(data)
                                    .withReason(Reason.TABLE_FULL)
                                    .sent(script.returned(data, VIP, OTHER_CLIENT));
                            script.configure(setup -> setup.withMaxFlows(2));
                            script.fromClient(ack).confirming(TARGET).sent(script.forwarded(ack));
                        })
                        .counting(Reason.TABLE_FULL),
                Row.of("a flood evicts no connection that is half open because the table was full", script -> {
                            script.configure(setup -> setup.withBuckets(1));
                            script.handshake();
                            handshakeWithFullTable(script);
                            int capacity = HandshakeRows.bucketCapacity(script);
                            for (int i = 2; i < capacity + 6; i++) {
                                script.advanceTime(0.5);
                                Packet floodSyn = floodSyn(script, i);
                                Step step = script.fromClient(floodSyn).counting(Count.SYNS);
                                (i < capacity ? step : step.withReason(Reason.HALF_OPEN_EVICTED))
                                        .sent(script.forwarded(floodSyn));
                            }
                            assertThat(script.halfOpen(OTHER_CLIENT, VIP, TCP)).isPresent();
                        })
                        .counting(Reason.TABLE_FULL, Reason.HALF_OPEN_EVICTED)
                        .withCapacityOne(),
                Row.of("a flood evicts its oldest flows even when the bucket's LRU clock is rescaled", script -> {
                            script.configure(setup -> setup.withBuckets(1));
                            script.handshake();
                            handshakeWithFullTable(script);
                            script.path().withoutPoison(() -> floodPastRescaling(script));
                            script.path().invalidateCounters();
                            Packet syn = floodSyn(script, 0);
                            script.fromClient(syn)
                                    .counting(Count.SYNS)
                                    .withReason(Reason.HALF_OPEN_EVICTED)
                                    .sent(script.forwarded(syn));
                            assertThat(script.flow(CLIENT, VIP, TCP)).isPresent();
                        })
                        .counting(Reason.TABLE_FULL, Reason.HALF_OPEN_EVICTED)
                        .withCapacityOne(),
                Row.of("a reply at egress is served when the table is full", script -> {
                            script.handshake();
                            Packet data = script.tcp(OTHER_CLIENT, VIP, ACK);
                            script.fromClient(data).withReason(Reason.PICKED_UP).sent(script.forwarded(data));
                            Packet reply = script.tcp(TARGET, OTHER_CLIENT, ACK);
                            script.fromTarget(reply)
                                    .withReason(Reason.TABLE_FULL)
                                    .translated(script.returned(reply, VIP, OTHER_CLIENT));
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.TABLE_FULL)
                        .withCapacityOne());
    }

    private static Packet floodSyn(PacketScript script, int number) {
        return script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), FIRST_FLOOD_PORT + number);
    }

    /** Checks after each SYN near the rescaling that the bucket holds the guest flow and the newest SYNs. */
    private static void floodPastRescaling(PacketScript script) {
        int room = HandshakeRows.bucketCapacity(script) - 2; // the established flow and the guest flow stay
        for (int i = 0; i < LRU_CLOCK_MAX + 2 * room; i++) {
            script.path()
                    .process(script.hook(), Side.CLIENTS, floodSyn(script, i).frame(), 0);
            if (i >= LRU_CLOCK_MAX - 300) { // starts a few SYNs before the rescaling
                IntStream newest = IntStream.rangeClosed(FIRST_FLOOD_PORT + i - room + 1, FIRST_FLOOD_PORT + i);
                assertThat(script.path().tables().read().halfOpen().keySet())
                        .extracting(Tables.Key::sourcePort)
                        .containsExactlyInAnyOrderElementsOf(IntStream.concat(newest, IntStream.of(OTHER_CLIENT.port()))
                                .boxed()
                                .toList());
            }
        }
    }

    /** Runs a TCP handshake while the flow table is full, and returns the client's final ACK. */
    private static Packet handshakeWithFullTable(PacketScript script) {
        Packet syn = script.syn(OTHER_CLIENT, VIP);
        script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
        Packet synAck = script.synAck(TARGET, OTHER_CLIENT);
        script.fromTarget(synAck).sent(script.returned(synAck, VIP, OTHER_CLIENT));
        Packet ack = script.tcp(OTHER_CLIENT, VIP, ACK);
        script.fromClient(ack)
                .withReason(Reason.TABLE_FULL)
                .counting(Count.HANDSHAKES)
                .sent(script.forwarded(ack));
        return ack;
    }
}
