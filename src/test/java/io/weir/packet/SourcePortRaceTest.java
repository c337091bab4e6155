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
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests two CPUs that concurrently open and close connections, competing for a few NAT source ports. */
@KernelTest
class SourcePortRaceTest extends PacketNamespaceTest {

    private static final int PORTS = 4;
    private static final int ROUNDS = 20_000;

    /** Maps each NAT source port of an established connection to that connection's client. */
    private final Map<Integer, Role> portOwners = new ConcurrentHashMap<>();

    /** An input frame and the expected output frame. */
    private record Segment(Side side, byte[] frame, byte[] expected) {}

    /**
     * The prebuilt frames of a connection. They depend on the NAT source port, so the test caches one instance per
     * port.
     */
    private record Connection(SnatConnection translated, Segment synAck, Segment ack, Segment reply, Segment reset) {

        static Connection of(SnatConnection endpoints) {
            Packet ack = endpoints.request(ACK);
            return new Connection(
                    endpoints,
                    fromTarget(endpoints, endpoints.reply(endpoints.script().synAck(TARGET, endpoints.client()))),
                    new Segment(
                            Side.CLIENTS, ack.frame(), endpoints.forwarded(ack).frame()),
                    fromTarget(endpoints, endpoints.reply(ACK)),
                    fromTarget(endpoints, endpoints.reply(RST)));
        }

        private static Segment fromTarget(SnatConnection endpoints, Packet reply) {
            return new Segment(
                    Side.SERVERS, reply.frame(), endpoints.returned(reply).frame());
        }

        boolean isForwarded(Segment segment) {
            return runPacket(translated, segment.side(), segment.frame())
                    .filter(frame -> Arrays.equals(frame, segment.expected()))
                    .isPresent();
        }
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void concurrent_connections_never_share_a_nat_source_port_and_get_only_their_own_replies(Family family) {
        withDataPath(2 * ROUNDS, path -> {
            PacketScript script = new PacketScript(family, Hook.XDP, path);
            path.install(Setup.defaults().withBuckets(4096), FullNatRows.FULL_NAT.withPorts(PORTS));
            List<CompletableFuture<Long>> established = Stream.of(CLIENT, OTHER_CLIENT)
                    .map(client -> CompletableFuture.supplyAsync(
                            () -> connect(SnatConnection.defaults(script).withClient(client)),
                            Thread.ofPlatform()::start))
                    .toList();
            path.expireDuring(CompletableFuture.allOf(established.toArray(CompletableFuture[]::new)));
            assertThat(established).allSatisfy(count -> assertThat(count.join()).isGreaterThan(ROUNDS / 10));
        });
    }

    /** Opens connections, leaving some half-open to create a shortage of NAT ports. */
    private long connect(SnatConnection template) {
        Map<Integer, Connection> byPort = new HashMap<>();
        long established = 0;
        for (int round = 0; round < ROUNDS; round++) {
            open(template.fromPort(1 + round));
            Optional<Connection> halfOpen = open(template)
                    .map(syn -> Tcp.parse(syn).sourcePort())
                    .map(port ->
                            byPort.computeIfAbsent(port, _ -> Connection.of(template.withSource(Modes.HOST, port))));
            if (halfOpen.isPresent() && tryHandshake(halfOpen.get())) {
                exchangeAndReset(halfOpen.get());
                established++;
            }
        }
        return established;
    }

    /**
     * Sends a SYN, and returns it as the target receives it. If the data path answers with a challenge ACK instead,
     * responds to the challenge and sends the SYN again.
     */
    private static Optional<byte[]> open(SnatConnection connection) {
        Optional<byte[]> sent =
                runPacket(connection, Side.CLIENTS, connection.syn().frame());
        if (sent.filter(frame -> Tcp.parse(frame).flags() == ACK).isEmpty()) {
            return sent;
        }
        runPacket(
                connection,
                Side.CLIENTS,
                connection.challengeResponse(sent.get()).frame());
        return runPacket(connection, Side.CLIENTS, connection.syn().frame())
                .filter(frame -> Tcp.parse(frame).flags() != ACK);
    }

    /**
     * Returns whether the handshake completes. It can fail if a connection on the other CPU takes the same NAT source
     * port first.
     */
    private static boolean tryHandshake(Connection connection) {
        return connection.isForwarded(connection.synAck())
                && connection.isForwarded(connection.ack())
                && connection.isForwarded(connection.ack());
    }

    private void exchangeAndReset(Connection connection) {
        int port = connection.translated().port();
        Role client = connection.translated().client();
        assertThat(portOwners.putIfAbsent(port, client))
                .as("the owner of port %d", port)
                .isNull();
        for (Segment reply : List.of(connection.reply(), connection.reply(), connection.reset())) {
            if (reply.equals(connection.reset())) {
                portOwners.remove(port);
            }
            assertThat(connection.isForwarded(reply))
                    .as("a reply to port %d reaches %s", port, client)
                    .isTrue();
        }
    }

    private static Optional<byte[]> runPacket(SnatConnection connection, Side side, byte[] frame) {
        Supplier<DataPath.Result> run = () -> connection.script().path().process(Hook.XDP, side, frame, 0);
        // In a race, Weir may resize any packet of a client into a challenge or an RST.
        DataPath.Result result = side == Side.CLIENTS ? ProgramRunner.withoutChecksumOffload(run) : run.get();
        return Optional.of(result.frame()).filter(_ -> result.verdict() == Hook.Verdict.SENT);
    }
}
