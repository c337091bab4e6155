package io.weir.packet;

import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.SYN;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static io.weir.stats.Reason.SYN_ANSWERED;

import io.weir.model.IpAddress;
import io.weir.packet.Counters.Count;
import io.weir.packet.Hellos.Outcome;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for SNI routing when the handshake or the ClientHello arrives in unusual packets. */
final class HelloFormRows {

    private static final int ECN_SETUP = 0xc0;

    private HelloFormRows() {}

    static List<Row> all() {
        return List.of(
                Tenants.row("neither ECN nor data with the SYN are accepted", (story, caller) -> {
                    caller.getsCookie(
                            caller.ofClient(SYN | ECN_SETUP, -1, 0, 1000, caller.options.offered(), caller.stream));
                    caller.calls(caller.hello(), Outcome.ROUTED);
                    caller.isAnswered();
                }),
                Tenants.row("malformed options of a SYN are ignored", (story, caller) -> {
                            caller.options = new SynOptions(SynOptions.ABSENT, false, SynOptions.ABSENT);
                            for (byte[] broken : new byte[][] {
                                {9, 0, 4, 2}, {9, 1, 4, 2}, {0, 3, 3, 7}, {1, 1, 3, 3}, {3, 4, 7, 7}, {1, 2, 4, 5}
                            }) {
                                caller.port++;
                                caller.getsCookie(caller.ofClient(SYN, -1, 0, 1000, broken, new byte[] {7}));
                                caller.calls(caller.hello(), Outcome.ROUTED);
                            }
                        })
                        .counting(SYN_ANSWERED),
                Tenants.row(
                        "a hello is read behind IP options, and without the padding of its frame", (story, caller) -> {
                            caller.getsCookie(RejectRows.odd(caller.syn()));
                            story.at(
                                            story.hook(),
                                            Side.CLIENTS,
                                            ClientHello.join(caller.bytes(0, 0).frame(), new byte[6]))
                                    .dropped(HELLO_TAKEN);
                            caller.calls(RejectRows.odd(caller.hello()), Outcome.ROUTED);
                            caller.isAnswered();
                        }),
                Tenants.row(
                        "a SYN, hello or SYN-ACK with a bad checksum is rejected, because no end could detect it later",
                        (story, caller) -> {
                            story.at(story.hook(), Side.CLIENTS, damaged(caller.syn()))
                                    .dropped(HELLO_DROPPED);
                            caller.opens();
                            story.at(story.hook(), Side.CLIENTS, damaged(caller.hello()))
                                    .dropped(HELLO_DROPPED);
                            caller.calls(caller.hello(), Outcome.ROUTED);
                            story.at(story.hook(), Side.SERVERS, damaged(caller.synAck()))
                                    .dropped(HELLO_DROPPED);
                            caller.isAnswered();
                        },
                        HELLO_DROPPED),
                Tenants.row(
                                "a hello in a GRO packet is read at once, and replayed with the target's MSS",
                                (story, caller) -> {
                                    caller.saying(ClientHello.ofLength(3333), TARGET)
                                            .opens();
                                    caller.calls(story.at(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    caller.hello().frame(),
                                                    1400)
                                            .reading(Outcome.ROUTED));
                                    caller.isAnswered();
                                })
                        .at(Hook.INGRESS),
                Tenants.row(
                        "the first fragment of a hello is acknowledged, so that the rest is retransmitted",
                        (story, caller) -> {
                            caller.opens();
                            List<Packet> pieces = caller.segment(ACK | FIN, 0, caller.stream.length)
                                    .pieces(80);
                            caller.isAcknowledged(pieces.getFirst(), 60);
                            story.client(pieces.getLast()).dropped(CONNECTION_UNKNOWN);
                            caller.calls(caller.bytes(60, caller.stream.length), Outcome.ROUTED);
                            caller.replays(story.target(caller.synAck()), caller.replay(caller.offeredMss));
                            caller.isSettled();
                        },
                        CONNECTION_UNKNOWN),
                // The kernel stores the outermost VLAN tag in the packet's metadata, so that tag is missing from the
                // output of BPF_PROG_TEST_RUN.
                Tenants.row("generated packets carry the client's VLAN tag", (story, caller) -> {
                    caller.getsCookie(caller.syn().tagged(7));
                    caller.calls(caller.hello().tagged(7), Outcome.ROUTED);
                    replaysTagged(story, caller, 7);
                }),
                Tenants.row(
                        "generated packets carry both of the client's VLAN tags",
                        (story, caller) -> {
                            caller.getsCookie();
                            story.client(caller.syn().tagged(7, 8))
                                    .answered(
                                            SYN_ANSWERED,
                                            caller.cookieSynAck().tagged(8).frame());
                            story.client(caller.hello().tagged(7, 8))
                                    .reading(Outcome.ROUTED)
                                    .counting(Count.SYNS)
                                    .rewritten(
                                            Reason.VLAN, caller.call().tagged(8).toward(TARGET));
                            replaysTagged(story, caller, 7, 8);
                        },
                        Reason.VLAN),
                Tenants.row(
                                "a SYN from a broadcast or multicast address gets no cookie",
                                (story, caller) -> story.client(caller.syn()
                                                .outOf(IpAddress.parse(story.v4() ? "224.0.0.1" : "ff02::1"), 1))
                                        .dropped(HELLO_DROPPED))
                        .counting(HELLO_DROPPED));
    }

    private static void replaysTagged(Story story, Caller caller, Integer... tags) {
        int length = caller.stream.length;
        story.ticksAfter(1, caller.fed(length, length).tagged(tags));
        caller.confirmed(story.target(caller.synAck()))
                .feeding(List.of(caller.fed(0, length).tagged(tags)))
                .dropped(HELLO_TAKEN);
    }

    private static byte[] damaged(Packet packet) {
        byte[] frame = packet.frame();
        frame[frame.length - 1] ^= 1;
        return frame;
    }
}
