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

    /** The client of each established connection, by its source port. */
    private final Map<Integer, Role> holders = new ConcurrentHashMap<>();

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
        long established = 0;
        for (int round = 0; round < ROUNDS; round++) {
            open(any.fromPort(1 + round));
            Optional<Translated> begun =
                    open(any).map(syn -> any.as(Modes.HOST, Tcp.in(syn).sourcePort()));
            if (begun.isPresent() && completes(begun.get())) {
                use(begun.get());
                established++;
            }
        }
        return established;
    }

    /** Sends a SYN, and repeats it if it gets a challenge ACK. Returns the SYN as the target receives it. */
    private static Optional<byte[]> open(Translated connection) {
        Optional<byte[]> sent = pass(connection, Side.CLIENTS, connection.syn());
        if (sent.filter(frame -> Tcp.in(frame).flags() == ACK).isEmpty()) {
            return sent;
        }
        pass(connection, Side.CLIENTS, connection.proof(sent.get()));
        return pass(connection, Side.CLIENTS, connection.syn())
                .filter(frame -> Tcp.in(frame).flags() != ACK);
    }

    /**
     * Tries to complete the handshake. This can fail, because the other CPU may take the NAT source port for its own
     * connection before the final ACK.
     */
    private static boolean completes(Translated connection) {
        Packet synAck = connection.reply(connection.story().synAck(TARGET, connection.client()));
        Packet ack = connection.request(ACK);
        return arrives(connection, Side.SERVERS, synAck, connection.returned(synAck))
                && arrives(connection, Side.CLIENTS, ack, connection.forwarded(ack))
                && arrives(connection, Side.CLIENTS, ack, connection.forwarded(ack));
    }

    private void use(Translated connection) {
        assertThat(holders.putIfAbsent(connection.port(), connection.client()))
                .as("the holder of port %d", connection.port())
                .isNull();
        for (int flags : new int[] {ACK, ACK, RST}) {
            if (flags == RST) {
                holders.remove(connection.port());
            }
            assertThat(arrives(
                            connection,
                            Side.SERVERS,
                            connection.reply(flags),
                            connection.returned(connection.reply(flags))))
                    .as("a reply to port %d reaches %s", connection.port(), connection.client())
                    .isTrue();
        }
    }

    private static boolean arrives(Translated connection, Side side, Packet packet, Packet expected) {
        return pass(connection, side, packet)
                .filter(frame -> Arrays.equals(frame, expected.frame()))
                .isPresent();
    }

    private static Optional<byte[]> pass(Translated connection, Side side, Packet packet) {
        DataPath.Passage passage = connection.story().path().pass(Hook.XDP, side, packet.frame(), 0);
        return Optional.of(passage.frame()).filter(_ -> passage.verdict() == Hook.Verdict.SENT);
    }
}
