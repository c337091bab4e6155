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
                        SniFixture.atAllHooks(
                                "windows are converted correctly for any combination of window scales",
                                (script, client) -> {
                                    for (int scale : new int[] {SynOptions.ABSENT, 0, 7, 15}) {
                                        for (int targetScale : new int[] {SynOptions.ABSENT, 0, 8, 14}) {
                                            client.options = new SynOptions(1460, true, scale);
                                            client.targetOptions = new SynOptions(1460, true, targetScale);
                                            checkWindows(client);
                                        }
                                    }
                                }),
                        List.of(SniFixture.row(
                                "the target gets the client's SYN options, and never a larger MSS",
                                (script, client) -> {
                                    for (int mss :
                                            new int[] {SynOptions.ABSENT, 536, 1220, 1359, 1360, 1439, 1440, 1460, 65535
                                            }) {
                                        for (int variant = 0; variant < 4; variant++) {
                                            client.port++;
                                            client.options = new SynOptions(
                                                    mss, variant % 2 == 0, variant < 2 ? mss % 15 : SynOptions.ABSENT);
                                            client.expectSynToTarget();
                                        }
                                    }
                                })),
                        SniFixture.atAllHooks(
                                "sequence numbers of both ends wrap around, within the hello too", (script, client) -> {
                                    for (int isn :
                                            new int[] {-1, -2, -30, -80, Integer.MAX_VALUE - 30, 0xffffff - 30}) {
                                        client.port++;
                                        client.isn = isn;
                                        client.targetIsn = isn;
                                        client.sendSplitHello(50);
                                        client.acknowledgeReplay();
                                    }
                                }),
                        SniFixture.atAllHooks(
                                "a target may choose the cookie's value as its sequence number", (script, client) -> {
                                    client.expectSynToTarget();
                                    client.targetIsn = client.cookie;
                                    client.completeTargetHandshake();
                                }),
                        SniFixture.atAllHooks(
                                "a client's SACK blocks are translated at any offset, a target's are not",
                                SpliceRows::checkSackBlocks),
                        SniFixture.atAllHooks(
                                "an ICMP error quotes the sequence number that its receiver has sent",
                                (script, client) -> {
                                    client.targetOptions = new SynOptions(1460, true, 8);
                                    client.connect();
                                    Packet request = client.forTarget(client.request());
                                    for (int quotedBytes : new int[] {8, 20, 999}) {
                                        IcmpRows.assertErrorReachesTarget(
                                                script,
                                                ROUTER,
                                                client.forClient(client.response())
                                                        .withSource(VIP),
                                                client.response(),
                                                quotedBytes);
                                        IcmpRows.assertErrorReachesClient(
                                                script,
                                                SERVER_ROUTER,
                                                request.withDestination(TARGET),
                                                request,
                                                quotedBytes);
                                    }
                                }),
                        SniFixture.atAllHooks(
                                "only the first fragment of a spliced segment has its sequence numbers translated",
                                (script, client) -> {
                                    client.connect();
                                    List<Packet> requestFragments = script.forwarded(client.forTarget(client.request()))
                                            .fragments(32);
                                    List<Packet> replyFragments = script.returned(client.forClient(client.response()))
                                            .fragments(64);
                                    for (int i = 0; i < 2; i++) {
                                        script.fromClient(client.request()
                                                        .fragments(32)
                                                        .get(i))
                                                .sent(requestFragments.get(i));
                                        script.expectSent(
                                                script.fromTarget(client.response()
                                                        .fragments(64)
                                                        .get(i)),
                                                replyFragments.get(i));
                                    }
                                }),
                        SniFixture.atAllHooks("a flow stays spliced after both FINs", (script, client) -> {
                            client.connect();
                            SniPortReuseRows.close(client);
                            client.sendReply(client.synAck()); // a late duplicate SYN-ACK must not reopen the flow
                            assertThat(script.path().tables().count(Tables.State.CLOSING))
                                    .isOne();
                            client.exchangeData();
                        }),
                        SniFixture.atAllHooks(
                                "in a full table a spliced flow stays unconfirmed until there is room",
                                (script, client) -> {
                                    connectWithFullTable(script, client);
                                    script.path().hellos().clear();
                                    client.sendRequest(
                                            script.fromClient(client.hello()).withReason(Reason.TABLE_FULL),
                                            client.hello());
                                    client.sendReply(
                                            script.fromTarget(client.response()).withReason(Reason.TABLE_FULL),
                                            client.response());
                                    script.configure(setup -> setup.withMaxFlows(Row.DEFAULT_CAPACITY));
                                    client.sendRequest(
                                            script.fromClient(client.request()).confirming(TARGET), client.request());
                                    client.exchangeData();
                                },
                                Reason.TABLE_FULL),
                        List.of(
                                SniFixture.row(
                                                "a replicated spliced flow continues with a client's packet",
                                                (script, client) -> {
                                                    addReplica(script, client);
                                                    client.sendRequest(
                                                            script.fromClient(client.request())
                                                                    .promoting(TARGET),
                                                            client.request());
                                                    client.exchangeData();
                                                })
                                        .counting(Reason.PROMOTED),
                                SniFixture.row(
                                                "a replicated spliced flow continues with a target's packet, even without an SNI route",
                                                (script, client) -> {
                                                    script.configure(Setup::withSniRoutes);
                                                    addReplica(script, client);
                                                    client.sendReply(
                                                            script.fromTarget(client.response())
                                                                    .promoting(TARGET),
                                                            client.response());
                                                    client.exchangeData();
                                                })
                                        .atAllHooks()
                                        .counting(Reason.PROMOTED)))
                .flatMap(List::stream)
                .toList();
    }

    static void connectWithFullTable(PacketScript script, SniConnection client) {
        script.configure(setup -> setup.withMaxFlows(0));
        client.expectSynToTarget();
        script.fromTarget(client.synAck())
                .counting(Count.HANDSHAKES)
                .withReason(Reason.TABLE_FULL)
                .injecting(client.replayedSegments(client.offeredMss))
                .dropped(HELLO_TAKEN);
    }

    static void addReplica(PacketScript script, SniConnection client) {
        client.cookie = 0x1234_5678;
        Flow.Splice splice = new Flow.Splice(client.cookie - client.targetIsn, client.targetOptions.scale() + 1);
        script.path()
                .replicas()
                .put(
                        PeerFlows.PEER,
                        List.of(FlowCopies.withSplice(
                                PeerFlows.flow(script.family(), CLIENT, VIP, TARGET, Transport.TCP),
                                Optional.of(splice))));
    }

    private static void checkWindows(SniConnection client) {
        client.port++;
        client.connect();
        for (int window : new int[] {0, 0xffff, 511}) {
            client.window = window;
            client.targetWindow = window;
            client.exchangeData();
        }
    }

    private static void checkSackBlocks(PacketScript script, SniConnection client) {
        client.connect();
        for (int blocks = 1; blocks <= 4; blocks++) {
            for (int nops : new int[] {0, 1, 2, 3, 38 - 8 * blocks}) {
                Packet sent = client.clientPacket(
                        ACK, 200, client.cookie + 1, 9, sack(nops, blocks, client.cookie), new byte[9]);
                Packet expected = client.clientPacket(
                        ACK, 200, client.targetIsn + 1, 9, sack(nops, blocks, client.targetIsn), new byte[9]);
                script.fromClient(sent).sent(script.forwarded(expected));
            }
        }
        byte[] tooLong = Arrays.copyOf(sack(2, 2, client.cookie), 12);
        client.sendRequest(client.clientPacket(ACK, 200, client.cookie + 1, 9, tooLong, new byte[9]));
        client.sendReply(client.response()
                .with(new Tcp(
                        TARGET.port(),
                        client.port,
                        ACK,
                        client.targetIsn + 1,
                        client.isn + 1,
                        sack(2, 1, client.isn),
                        new byte[0])));
    }

    /**
     * Builds TCP options: first some NOPs, then a SACK option.
     *
     * @param nops the number of NOPs
     * @param blocks the number of SACK blocks
     */
    private static byte[] sack(int nops, int blocks, int isn) {
        byte[] options = new byte[Math.ceilDiv(nops + 2 + 8 * blocks, 4) * 4];
        Arrays.fill(options, (byte) 1);
        ByteBuffer option =
                ByteBuffer.wrap(options).position(nops).put((byte) 5).put((byte) (2 + 8 * blocks));
        for (int edge = 1; edge <= 2 * blocks; edge++) {
            option.putInt(isn + 77_777 * edge);
        }
        return options;
    }
}
