// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Story.CLIENT_ISN;
import static io.weir.packet.Story.TARGET_ISN;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs random sequences of connections that compete for a few NAT source ports, and compares the results with a model.
 * The model cannot predict the port, because the data path shuffles the ports. So the model reads the port from the
 * forwarded SYN, and checks that the port was available.
 */
@KernelTest
class SourcePortModelTest extends SurroundedTest {

    private static final int PORTS = 3;
    private static final int STEPS = 6000;
    private static final List<Role> CLIENTS = List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT);

    private final long seed = Seed.pick();

    private enum Stage {
        SYN_SENT,
        ACCEPTED,
        ESTABLISHED,
        SHADOW,
        JUST_CLOSED,
        CLOSED
    }

    private record Client(Role host, int port) {}

    private static final class Connection {
        final Client client;
        final int port;
        Stage stage;

        Connection(Client client, int port, Stage stage) {
            this.client = client;
            this.port = port;
            this.stage = stage;
        }

        @Override
        public String toString() {
            return client + " " + stage;
        }
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_nat_source_port_belongs_to_one_connection_until_that_connection_closes(Family family) {
        withDataPath(STEPS, path -> {
            path.poison(true);
            History history = new History(new Story(family, Hook.XDP, path), path, new Random(seed));
            path.install(Setup.usual().withBuckets(512), FullNatRows.FULL_NAT.withPorts(PORTS));
            IntStream.range(0, STEPS).forEach(history::step);
            assertThat(history.seen)
                    .as("seed " + seed)
                    .contains("refused", "took SYN_SENT", "took CLOSED", "promoted", "unknown", "challenged");
        });
    }

    private final class History {
        final Story story;
        final DataPath path;
        final Random random;
        final Map<Integer, Connection> holders = new HashMap<>();
        final Set<String> seen = new HashSet<>();
        String where = "";

        History(Story story, DataPath path, Random random) {
            this.story = story;
            this.path = path;
            this.random = random;
        }

        void step(int number) {
            where = "replay with --seed " + seed + ", step " + number;
            // Switch to new client ports every 100 steps. Flows never expire in this test, so reusing the same ports
            // would pile up old records in one bucket of the flow table until it is full.
            Client client =
                    new Client(CLIENTS.get(random.nextInt(CLIENTS.size())), 1 + number / 100 + random.nextInt(3));
            Connection holding = holders.get(Modes.FIRST_PORT + random.nextInt(2 * PORTS));
            step(holding == null ? client : holding.client);
        }

        void step(Client client) {
            Optional<Connection> known = holders.values().stream()
                    .filter(holder -> holder.client.equals(client))
                    .findAny();
            int port = Modes.FIRST_PORT + random.nextInt(PORTS);
            switch (random.nextInt(12)) {
                case 0, 1 -> {
                    if (known.isEmpty()) {
                        open(client);
                    }
                }
                case 2, 3, 4 -> request(client, known);
                case 5, 6 ->
                    reply(
                            port,
                            holders.containsKey(port) && holders.get(port).stage == Stage.SYN_SENT ? SYN | ACK : ACK);
                case 7, 8 -> reply(port, ACK);
                case 9 -> reply(port, RST);
                case 10 -> {
                    if (known.isEmpty()) {
                        report(client, port);
                    }
                }
                default -> {
                    if (random.nextInt(4) == 0) {
                        pause();
                    }
                }
            }
        }

        Translated packets(Client client, int port) {
            return Translated.usual(story)
                    .of(client.host())
                    .fromPort(client.port())
                    .as(Modes.HOST, port);
        }

        DataPath.Passage pass(Side side, Packet packet) {
            return path.pass(random.nextBoolean() ? Hook.XDP : Hook.INGRESS, side, packet.frame(), 0);
        }

        void expect(DataPath.Passage passage, byte[] frame) {
            assertThat(passage.verdict())
                    .as(() -> where + ": " + Dissector.text(frame) + " with " + holders)
                    .isEqualTo(Hook.Verdict.SENT);
            if (!Arrays.equals(passage.frame(), frame)) {
                assertThat(Dissector.text(passage.frame())).as(where).isEqualTo(Dissector.text(frame));
            }
            assertThat(Dissector.wrongChecksums(passage.frame())).as(where).isEmpty();
        }

        void open(Client client) {
            DataPath.Passage passage = pass(Side.CLIENTS, packets(client, 0).syn());
            Set<Stage> yielding = EnumSet.of(Stage.SYN_SENT, Stage.ACCEPTED, Stage.CLOSED);
            if (holders.size() == PORTS
                    && holders.values().stream().noneMatch(holder -> yielding.contains(holder.stage))) {
                assertThat(passage.verdict()).as(where).isEqualTo(Hook.Verdict.DROPPED);
                seen.add("refused");
                return;
            }
            if (passage.verdict() == Hook.Verdict.SENT
                    && Tcp.in(passage.frame()).flags() == ACK) {
                assertThat(holders).as(where).hasSize(PORTS);
                seen.add("challenged");
                pass(Side.CLIENTS, packets(client, 0).proof(passage.frame()));
                passage = pass(Side.CLIENTS, packets(client, 0).syn());
            }
            int port = Tcp.in(passage.frame()).sourcePort();
            expect(
                    passage,
                    packets(client, port).forwarded(packets(client, port).syn()).frame());
            assertThat(port).as(where).isBetween(Modes.FIRST_PORT, Modes.FIRST_PORT + PORTS - 1);
            Connection earlier = holders.put(port, new Connection(client, port, Stage.SYN_SENT));
            if (earlier != null) {
                assertThat(earlier.stage).as(where).isIn(yielding);
                seen.add("took " + earlier.stage);
            }
        }

        void request(Client client, Optional<Connection> known) {
            Translated packets =
                    packets(client, known.map(connection -> connection.port).orElse(0));
            DataPath.Passage passage = pass(Side.CLIENTS, packets.request(ACK));
            if (known.filter(connection -> connection.stage == Stage.SYN_SENT).isPresent()) {
                assertThat(passage.verdict()).as(where).isEqualTo(Hook.Verdict.DROPPED);
                return;
            }
            expect(
                    passage,
                    known.isPresent()
                            ? packets.forwarded(packets.request(ACK)).frame()
                            : Translated.reset(packets.request(ACK)));
            known.ifPresentOrElse(connection -> advance(connection, Stage.ACCEPTED), () -> seen.add("unknown"));
        }

        void advance(Connection connection, Stage from) {
            if (connection.stage == Stage.SHADOW) {
                seen.add("promoted");
            }
            if (connection.stage == from || connection.stage == Stage.SHADOW) {
                connection.stage = Stage.ESTABLISHED;
            }
        }

        void reply(int port, int flags) {
            Connection holder = holders.get(port);
            Translated packets = packets(holder == null ? new Client(CLIENT, 1) : holder.client, port);
            Packet reply = packets.reply(story.synAck(TARGET, CLIENT)
                    .with(new Tcp(TARGET.port(), 0, flags, TARGET_ISN, CLIENT_ISN + 1, new byte[0], new byte[0])));
            DataPath.Passage passage = pass(Side.SERVERS, reply);
            if (holder == null) {
                assertThat(passage.verdict()).as(where).isEqualTo(Hook.Verdict.PASSED);
                return;
            }
            expect(passage, packets.returned(reply).frame());
            boolean isHalfOpen = holder.stage == Stage.SYN_SENT || holder.stage == Stage.ACCEPTED;
            if (flags == RST && isHalfOpen) {
                holders.remove(port);
            } else if (flags == RST) {
                holder.stage = Stage.JUST_CLOSED;
            } else if (flags == (SYN | ACK)) {
                holder.stage = Stage.ACCEPTED;
            } else {
                advance(holder, Stage.SHADOW);
            }
        }

        /**
         * Simulates a peer node that replicates a connection with this NAT source port. The replica must be stored,
         * unless an established connection already uses the port.
         */
        void report(Client client, int port) {
            boolean isTaken = holders.containsKey(port) && holders.get(port).stage == Stage.ESTABLISHED;
            assertThat(path.shadows()
                            .put(PeerFlows.PEER, List.of(packets(client, port).asPeerHasIt()))
                            .stored())
                    .as(where)
                    .isEqualTo(isTaken ? 0 : 1);
            if (!isTaken) {
                holders.put(port, new Connection(client, port, Stage.SHADOW));
            }
        }

        /**
         * Advances the clock, so that the ports of connections that were just reset become reusable (stage CLOSED). The
         * pause is too short for a handshake to time out.
         *
         * <p>Does nothing if a connection is already CLOSED, because repeated pauses could add up to a second since its
         * RST. A packet would then reopen that connection in the data path, which this test does not model.
         */
        void pause() {
            if (holders.values().stream().noneMatch(holder -> holder.stage == Stage.CLOSED)) {
                path.tables().age(0.3);
                holders.values().stream()
                        .filter(holder -> holder.stage == Stage.JUST_CLOSED)
                        .forEach(holder -> holder.stage = Stage.CLOSED);
            }
        }
    }
}
