// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import io.weir.testing.KernelTest;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests two CPUs that concurrently open and close connections, competing for a few NAT source ports. */
@KernelTest
class SourcePortRaceTest extends SurroundedTest {

    private static final int PORTS = 4;
    private static final int ROUNDS = 20_000;

    /** Maps each NAT source port of an established connection to that connection's client. */
    private final Map<Integer, Role> holders = new ConcurrentHashMap<>();

    /** An input frame and the expected output frame. */
    private record Segment(Side side, byte[] frame, byte[] sent) {}

    /**
     * The prebuilt frames of a connection. They depend on the NAT source port, so the test caches one instance per
     * port.
     */
    private record Connection(Translated translated, Segment synAck, Segment ack, Segment reply, Segment reset) {

        static Connection of(Translated ends) {
            Packet ack = ends.request(ACK);
            return new Connection(
                    ends,
                    fromTarget(ends, ends.reply(ends.story().synAck(TARGET, ends.client()))),
                    new Segment(Side.CLIENTS, ack.frame(), ends.forwarded(ack).frame()),
                    fromTarget(ends, ends.reply(ACK)),
                    fromTarget(ends, ends.reply(RST)));
        }

        private static Segment fromTarget(Translated ends, Packet reply) {
            return new Segment(Side.SERVERS, reply.frame(), ends.returned(reply).frame());
        }

        boolean arrives(Segment segment) {
            return pass(translated, segment.side(), segment.frame())
                    .filter(frame -> Arrays.equals(frame, segment.sent()))
                    .isPresent();
        }
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void no_two_connections_share_a_source_port_and_each_gets_only_its_own_replies(Family family) {
        withDataPath(2 * ROUNDS, path -> {
            Story story = new Story(family, Hook.XDP, path);
            path.install(Setup.usual().withBuckets(4096), FullNatRows.FULL_NAT.withPorts(PORTS));
            List<CompletableFuture<Long>> established = Stream.of(CLIENT, OTHER_CLIENT)
                    .map(client -> CompletableFuture.supplyAsync(
                            () -> connect(Translated.usual(story).of(client)), Thread.ofPlatform()::start))
                    .toList();
            path.expireDuring(CompletableFuture.allOf(established.toArray(CompletableFuture[]::new)));
            assertThat(established).allSatisfy(count -> assertThat(count.join()).isGreaterThan(ROUNDS / 10));
        });
    }

    /**
     * Opens connections. Each round also leaves one handshake incomplete, so that new connections must take NAT source
     * ports away from half-open flows.
     */
    private long connect(Translated any) {
        Map<Integer, Connection> byPort = new HashMap<>();
        long established = 0;
        for (int round = 0; round < ROUNDS; round++) {
            open(any.fromPort(1 + round));
            Optional<Connection> begun = open(any)
                    .map(syn -> Tcp.in(syn).sourcePort())
                    .map(port -> byPort.computeIfAbsent(port, _ -> Connection.of(any.as(Modes.HOST, port))));
            if (begun.isPresent() && completes(begun.get())) {
                use(begun.get());
                established++;
            }
        }
        return established;
    }

    /**
     * Sends a SYN, and returns it as the target receives it. If the data path answers with a challenge ACK instead,
     * responds to the challenge and sends the SYN again.
     */
    private static Optional<byte[]> open(Translated connection) {
        Optional<byte[]> sent = pass(connection, Side.CLIENTS, connection.syn().frame());
        if (sent.filter(frame -> Tcp.in(frame).flags() == ACK).isEmpty()) {
            return sent;
        }
        pass(connection, Side.CLIENTS, connection.proof(sent.get()).frame());
        return pass(connection, Side.CLIENTS, connection.syn().frame())
                .filter(frame -> Tcp.in(frame).flags() != ACK);
    }

    /**
     * Returns whether the handshake completes. It can fail if a connection on the other CPU takes the same NAT source
     * port first.
     */
    private static boolean completes(Connection connection) {
        return connection.arrives(connection.synAck())
                && connection.arrives(connection.ack())
                && connection.arrives(connection.ack());
    }

    private void use(Connection connection) {
        int port = connection.translated().port();
        Role client = connection.translated().client();
        assertThat(holders.putIfAbsent(port, client))
                .as("the owner of port %d", port)
                .isNull();
        for (Segment reply : List.of(connection.reply(), connection.reply(), connection.reset())) {
            if (reply.equals(connection.reset())) {
                holders.remove(port);
            }
            assertThat(connection.arrives(reply))
                    .as("a reply to port %d reaches %s", port, client)
                    .isTrue();
        }
    }

    private static Optional<byte[]> pass(Translated connection, Side side, byte[] frame) {
        DataPath.Passage passage = connection.story().path().pass(Hook.XDP, side, frame, 0);
        return Optional.of(passage.frame()).filter(_ -> passage.verdict() == Hook.Verdict.SENT);
    }
}
