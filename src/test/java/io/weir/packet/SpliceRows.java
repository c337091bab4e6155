package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.SERVER_ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowCopies;
import io.weir.model.Flow;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Test cases for established SNI-routed connections, in every flow state. The data path must translate TCP sequence
 * numbers between the client and the target.
 */
final class SpliceRows {

    private SpliceRows() {}

    static List<Row> all() {
        return Stream.of(
                        Tenants.everywhere(
                                "windows are converted correctly for any combination of window scales",
                                (story, caller) -> {
                                    for (int scale : new int[] {SynOptions.ABSENT, 0, 7, 15}) {
                                        for (int ofTarget : new int[] {SynOptions.ABSENT, 0, 8, 14}) {
                                            caller.options = new SynOptions(1460, true, scale);
                                            caller.targetOptions = new SynOptions(1460, true, ofTarget);
                                            windows(caller);
                                        }
                                    }
                                }),
                        List.of(Tenants.row(
                                "the target gets the client's SYN options, and never a larger MSS",
                                (story, caller) -> {
                                    for (int mss :
                                            new int[] {SynOptions.ABSENT, 536, 1220, 1359, 1360, 1439, 1440, 1460, 65535
                                            }) {
                                        for (int others = 0; others < 4; others++) {
                                            caller.port++;
                                            caller.options = new SynOptions(
                                                    mss, others % 2 == 0, others < 2 ? mss % 15 : SynOptions.ABSENT);
                                            caller.calls();
                                        }
                                    }
                                })),
                        Tenants.everywhere(
                                "sequence numbers of both ends wrap around, within the hello too", (story, caller) -> {
                                    for (int isn :
                                            new int[] {-1, -2, -30, -80, Integer.MAX_VALUE - 30, 0xffffff - 30}) {
                                        caller.port++;
                                        caller.isn = isn;
                                        caller.targetIsn = isn;
                                        caller.isReplayed(50);
                                        caller.isSettled();
                                    }
                                }),
                        Tenants.everywhere(
                                "a target may choose the cookie's value as its sequence number", (story, caller) -> {
                                    caller.calls();
                                    caller.targetIsn = caller.cookie;
                                    caller.isAnswered();
                                }),
                        Tenants.everywhere(
                                "a client's SACK blocks are translated at any offset, a target's are not",
                                SpliceRows::sacks),
                        Tenants.everywhere(
                                "an ICMP error quotes the sequence number that its receiver has sent",
                                (story, caller) -> {
                                    caller.targetOptions = new SynOptions(1460, true, 8);
                                    caller.connects();
                                    Packet request = caller.forTarget(caller.request());
                                    for (int quoted : new int[] {8, 20, 999}) {
                                        IcmpRows.asks(
                                                story,
                                                ROUTER,
                                                caller.forClient(caller.response())
                                                        .outOf(VIP),
                                                caller.response(),
                                                quoted);
                                        IcmpRows.answers(story, SERVER_ROUTER, request.toward(TARGET), request, quoted);
                                    }
                                }),
                        Tenants.everywhere(
                                "only the first fragment of a spliced segment has its sequence numbers translated",
                                (story, caller) -> {
                                    caller.connects();
                                    List<Packet> asked = story.forwarded(caller.forTarget(caller.request()))
                                            .pieces(32);
                                    List<Packet> heard = story.returned(caller.forClient(caller.response()))
                                            .pieces(64);
                                    for (int i = 0; i < 2; i++) {
                                        story.client(caller.request().pieces(32).get(i))
                                                .sent(asked.get(i));
                                        story.leaves(
                                                story.target(caller.response()
                                                        .pieces(64)
                                                        .get(i)),
                                                heard.get(i));
                                    }
                                }),
                        Tenants.everywhere("a flow stays spliced after both FINs", (story, caller) -> {
                            caller.connects();
                            ContestRows.closes(caller);
                            caller.receives(caller.synAck()); // a late duplicate SYN-ACK must not reopen the flow
                            assertThat(story.path().tables().count(Tables.State.CLOSING))
                                    .isOne();
                            caller.talks();
                        }),
                        Tenants.everywhere(
                                "in a full table a spliced flow stays unconfirmed until there is room",
                                (story, caller) -> {
                                    becomesGuest(story, caller);
                                    story.path().hellos().clear();
                                    caller.asks(story.client(caller.hello()).noting(Reason.TABLE_FULL), caller.hello());
                                    caller.receives(
                                            story.target(caller.response()).noting(Reason.TABLE_FULL),
                                            caller.response());
                                    story.node(setup -> setup.withFull(Row.ROOMY));
                                    caller.asks(story.client(caller.request()).confirming(TARGET), caller.request());
                                    caller.talks();
                                },
                                Reason.TABLE_FULL),
                        List.of(
                                Tenants.row(
                                                "a replicated spliced flow continues with a client's packet",
                                                (story, caller) -> {
                                                    isCarriedByPeer(story, caller);
                                                    caller.asks(
                                                            story.client(caller.request())
                                                                    .promoting(TARGET),
                                                            caller.request());
                                                    caller.talks();
                                                })
                                        .counting(Reason.PROMOTED),
                                Tenants.row(
                                                "a replicated spliced flow continues with a target's packet, even without an SNI route",
                                                (story, caller) -> {
                                                    story.node(Setup::withNames);
                                                    isCarriedByPeer(story, caller);
                                                    caller.receives(
                                                            story.target(caller.response())
                                                                    .promoting(TARGET),
                                                            caller.response());
                                                    caller.talks();
                                                })
                                        .everywhere()
                                        .counting(Reason.PROMOTED)))
                .flatMap(List::stream)
                .toList();
    }

    static void becomesGuest(Story story, Caller caller) {
        story.node(setup -> setup.withFull(0));
        caller.calls();
        story.target(caller.synAck())
                .counting(Count.HANDSHAKES)
                .noting(Reason.TABLE_FULL)
                .feeding(caller.replay(caller.offeredMss))
                .dropped(HELLO_TAKEN);
    }

    static void isCarriedByPeer(Story story, Caller caller) {
        caller.cookie = 0x1234_5678;
        Flow.Splice splice = new Flow.Splice(caller.cookie - caller.targetIsn, caller.targetOptions.scale() + 1);
        story.path()
                .shadows()
                .put(
                        PeerFlows.PEER,
                        List.of(FlowCopies.withSplice(
                                PeerFlows.flow(story.family(), CLIENT, VIP, TARGET, Transport.TCP),
                                Optional.of(splice))));
    }

    private static void windows(Caller caller) {
        caller.port++;
        caller.connects();
        for (int window : new int[] {0, 0xffff, 511}) {
            caller.window = window;
            caller.targetWindow = window;
            caller.talks();
        }
    }

    private static void sacks(Story story, Caller caller) {
        caller.connects();
        for (int blocks = 1; blocks <= 4; blocks++) {
            for (int at : new int[] {0, 1, 2, 3, 38 - 8 * blocks}) {
                Packet sent =
                        caller.ofClient(ACK, 200, caller.cookie + 1, 9, sack(at, blocks, caller.cookie), new byte[9]);
                Packet got = caller.ofClient(
                        ACK, 200, caller.targetIsn + 1, 9, sack(at, blocks, caller.targetIsn), new byte[9]);
                story.client(sent).sent(story.forwarded(got));
            }
        }
        byte[] tooLong = Arrays.copyOf(sack(2, 2, caller.cookie), 12);
        caller.asks(caller.ofClient(ACK, 200, caller.cookie + 1, 9, tooLong, new byte[9]));
        caller.receives(caller.response()
                .with(new Tcp(
                        TARGET.port(),
                        caller.port,
                        ACK,
                        caller.targetIsn + 1,
                        caller.isn + 1,
                        sack(2, 1, caller.isn),
                        new byte[0])));
    }

    /**
     * Builds TCP options: first some NOPs, then a SACK option.
     *
     * @param at the number of NOPs
     * @param blocks the number of SACK blocks
     */
    private static byte[] sack(int at, int blocks, int isn) {
        byte[] options = new byte[Math.ceilDiv(at + 2 + 8 * blocks, 4) * 4];
        Arrays.fill(options, (byte) 1);
        ByteBuffer option = ByteBuffer.wrap(options).position(at).put((byte) 5).put((byte) (2 + 8 * blocks));
        for (int edge = 1; edge <= 2 * blocks; edge++) {
            option.putInt(isn + 77_777 * edge);
        }
        return options;
    }
}
