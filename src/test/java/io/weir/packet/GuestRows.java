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

/** Test cases for TCP connections that are opened while the flow table is full. */
final class GuestRows {

    private GuestRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a connection that finds the table full is served, but can be evicted", story -> {
                            story.handshake();
                            Packet ack = withoutRoom(story);
                            story.client(ack).noting(Reason.TABLE_FULL).sent(story.forwarded(ack));
                            Packet data = story.tcp(TARGET, OTHER_CLIENT, ACK);
                            story.target(data).noting(Reason.TABLE_FULL).sent(story.returned(data, VIP, OTHER_CLIENT));
                            assertThat(story.halfOpen(OTHER_CLIENT, VIP, TCP)
                                            .orElseThrow()
                                            .state())
                                    .isEqualTo(State.GUEST);
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            Packet forged = story.tcp(OTHER_CLIENT, VIP, RST);
                            story.client(forged).sent(story.forwarded(forged));
                            assertThat(story.halfOpen(OTHER_CLIENT, VIP, TCP)).isPresent();
                        })
                        .counting(Reason.TABLE_FULL)
                        .cramped(),
                Row.of(
                                "a connection that found the table full has the established timeout, and is ended by its target",
                                story -> {
                                    story.handshake();
                                    Packet ack = withoutRoom(story);
                                    story.weights(OTHER_TARGET);
                                    story.later(Setup.ESTABLISHED_SECONDS - 1);
                                    story.client(ack).noting(Reason.TABLE_FULL).sent(story.forwarded(ack));
                                    Packet fin = story.tcp(TARGET, OTHER_CLIENT, FIN | ACK);
                                    story.target(fin).sent(story.returned(fin, VIP, OTHER_CLIENT));
                                    story.client(ack).sent(story.forwarded(ack));
                                    story.later(Setup.SYN_SECONDS + 1);
                                    assertThat(story.halfOpen(OTHER_CLIENT, VIP, TCP))
                                            .isEmpty();
                                })
                        .counting(Reason.TABLE_FULL)
                        .cramped(),
                Row.of("flows of either family are confirmed only up to the configured maximum", story -> {
                            story.node(setup -> setup.withFull(1));
                            story.handshake();
                            Packet ack = withoutRoom(story);
                            Packet data = story.tcp(TARGET, OTHER_CLIENT, ACK);
                            story.target(data).noting(Reason.TABLE_FULL).sent(story.returned(data, VIP, OTHER_CLIENT));
                            story.node(setup -> setup.withFull(2));
                            story.client(ack).confirming(TARGET).sent(story.forwarded(ack));
                        })
                        .counting(Reason.TABLE_FULL),
                Row.of("a flood evicts no connection that is half open because the table was full", story -> {
                            story.node(setup -> setup.withBuckets(1));
                            story.handshake();
                            withoutRoom(story);
                            int room = HandshakeRows.room(story);
                            for (int i = 2; i < room + 6; i++) {
                                story.later(0.5);
                                Packet other = story.syn(CLIENT, VIP).outOf(CLIENT.address(story.family()), 5000 + i);
                                Step step = story.client(other).counting(Count.SYNS);
                                (i < room ? step : step.noting(Reason.HALF_OPEN_EVICTED)).sent(story.forwarded(other));
                            }
                            assertThat(story.halfOpen(OTHER_CLIENT, VIP, TCP)).isPresent();
                        })
                        .counting(Reason.TABLE_FULL, Reason.HALF_OPEN_EVICTED)
                        .cramped(),
                Row.of("a reply at egress is served when the table is full", story -> {
                            story.handshake();
                            Packet data = story.tcp(OTHER_CLIENT, VIP, ACK);
                            story.client(data).noting(Reason.PICKED_UP).sent(story.forwarded(data));
                            Packet answer = story.tcp(TARGET, OTHER_CLIENT, ACK);
                            story.target(answer)
                                    .noting(Reason.TABLE_FULL)
                                    .translated(story.returned(answer, VIP, OTHER_CLIENT));
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.TABLE_FULL)
                        .cramped());
    }

    /** Runs a TCP handshake while the flow table is full, and returns the client's final ACK. */
    private static Packet withoutRoom(Story story) {
        Packet syn = story.syn(OTHER_CLIENT, VIP);
        story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
        Packet synAck = story.synAck(TARGET, OTHER_CLIENT);
        story.target(synAck).sent(story.returned(synAck, VIP, OTHER_CLIENT));
        Packet ack = story.tcp(OTHER_CLIENT, VIP, ACK);
        story.client(ack).noting(Reason.TABLE_FULL).counting(Count.HANDSHAKES).sent(story.forwarded(ack));
        return ack;
    }
}
