// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.PacketScript.TARGET_ISN;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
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
class SourcePortModelTest extends PacketNamespaceTest {

    private static final int PORTS = 3;
    private static final int STEPS = 6000;
    private static final List<Role> CLIENTS = List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT);

    private final long seed = Seed.pick();

    private enum Stage {
        SYN_SENT,
        ACCEPTED,
        ESTABLISHED,
        REPLICA,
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
            path.setPoisoned(true);
            Simulation simulation = new Simulation(new PacketScript(family, Hook.XDP, path), path, new Random(seed));
            path.install(Setup.defaults().withBuckets(512), FullNatRows.FULL_NAT.withPorts(PORTS));
            IntStream.range(0, STEPS).forEach(simulation::step);
            assertThat(simulation.coveredCases)
                    .as("seed " + seed)
                    .contains("refused", "took SYN_SENT", "took CLOSED", "promoted", "unknown", "challenged");
        });
    }

    private final class Simulation {
        final PacketScript script;
        final DataPath path;
        final Random random;
        final Map<Integer, Connection> portOwners = new HashMap<>();
        final Set<String> coveredCases = new HashSet<>();
        String context = "";

        Simulation(PacketScript script, DataPath path, Random random) {
            this.script = script;
            this.path = path;
            this.random = random;
        }

        void step(int number) {
            context = "replay with --seed " + seed + ", step " + number;
            // Flows from the same client address and port share a hash bucket. Shift the client ports every 100 steps,
            // so that old flows do not fill up that bucket.
            Client client =
                    new Client(CLIENTS.get(random.nextInt(CLIENTS.size())), 1 + number / 100 + random.nextInt(3));
            Connection portOwner = portOwners.get(Modes.FIRST_PORT + random.nextInt(2 * PORTS));
            step(portOwner == null ? client : portOwner.client);
        }

        void step(Client client) {
            Optional<Connection> existing = portOwners.values().stream()
                    .filter(owner -> owner.client.equals(client))
                    .findAny();
            int port = Modes.FIRST_PORT + random.nextInt(PORTS);
            switch (random.nextInt(12)) {
                case 0, 1 -> {
                    if (existing.isEmpty()) {
                        open(client);
                    }
                }
                case 2, 3, 4 -> request(client, existing);
                case 5, 6 ->
                    reply(
                            port,
                            portOwners.containsKey(port) && portOwners.get(port).stage == Stage.SYN_SENT
                                    ? SYN | ACK
                                    : ACK);
                case 7, 8 -> reply(port, ACK);
                case 9 -> reply(port, RST);
                case 10 -> {
                    if (existing.isEmpty()) {
                        addReplica(client, port);
                    }
                }
                default -> {
                    if (random.nextInt(4) == 0) {
                        advanceClock();
                    }
                }
            }
        }

        SnatConnection packets(Client client, int port) {
            return SnatConnection.defaults(script)
                    .withClient(client.host())
                    .fromPort(client.port())
                    .withSource(Modes.HOST, port);
        }

        DataPath.Result runPacket(Side side, Packet packet) {
            return path.process(random.nextBoolean() ? Hook.XDP : Hook.INGRESS, side, packet.frame(), 0);
        }

        /** @param mayGetReply whether Weir may resize the packet into a challenge or an RST */
        DataPath.Result fromClient(Packet packet, boolean mayGetReply) {
            return mayGetReply
                    ? ProgramRunner.withoutChecksumOffload(() -> runPacket(Side.CLIENTS, packet))
                    : runPacket(Side.CLIENTS, packet);
        }

        void expect(DataPath.Result result, byte[] frame) {
            assertThat(result.verdict())
                    .as(() -> context + ": " + Dissector.describe(frame) + " with " + portOwners)
                    .isEqualTo(Hook.Verdict.SENT);
            if (!Arrays.equals(result.frame(), frame)) {
                assertThat(Dissector.describe(result.frame())).as(context).isEqualTo(Dissector.describe(frame));
            }
            assertThat(Dissector.wrongChecksums(result.frame())).as(context).isEmpty();
        }

        void open(Client client) {
            DataPath.Result result = fromClient(packets(client, 0).syn(), portOwners.size() == PORTS);
            Set<Stage> evictable = EnumSet.of(Stage.SYN_SENT, Stage.ACCEPTED, Stage.CLOSED);
            if (portOwners.size() == PORTS
                    && portOwners.values().stream().noneMatch(owner -> evictable.contains(owner.stage))) {
                assertThat(result.verdict()).as(context).isEqualTo(Hook.Verdict.DROPPED);
                coveredCases.add("refused");
                return;
            }
            if (result.verdict() == Hook.Verdict.SENT
                    && Tcp.parse(result.frame()).flags() == ACK) {
                assertThat(portOwners).as(context).hasSize(PORTS);
                coveredCases.add("challenged");
                runPacket(Side.CLIENTS, packets(client, 0).challengeResponse(result.frame()));
                result = runPacket(Side.CLIENTS, packets(client, 0).syn());
            }
            int port = Tcp.parse(result.frame()).sourcePort();
            expect(
                    result,
                    packets(client, port).forwarded(packets(client, port).syn()).frame());
            assertThat(port).as(context).isBetween(Modes.FIRST_PORT, Modes.FIRST_PORT + PORTS - 1);
            Connection evicted = portOwners.put(port, new Connection(client, port, Stage.SYN_SENT));
            if (evicted != null) {
                assertThat(evicted.stage).as(context).isIn(evictable);
                coveredCases.add("took " + evicted.stage);
            }
        }

        void request(Client client, Optional<Connection> existing) {
            SnatConnection packets =
                    packets(client, existing.map(connection -> connection.port).orElse(0));
            DataPath.Result result = fromClient(packets.request(ACK), existing.isEmpty());
            if (existing.filter(connection -> connection.stage == Stage.SYN_SENT)
                    .isPresent()) {
                assertThat(result.verdict()).as(context).isEqualTo(Hook.Verdict.DROPPED);
                return;
            }
            expect(
                    result,
                    existing.isPresent()
                            ? packets.forwarded(packets.request(ACK)).frame()
                            : SnatConnection.reset(packets.request(ACK)));
            existing.ifPresentOrElse(
                    connection -> advance(connection, Stage.ACCEPTED), () -> coveredCases.add("unknown"));
        }

        void advance(Connection connection, Stage from) {
            if (connection.stage == Stage.REPLICA) {
                coveredCases.add("promoted");
            }
            if (connection.stage == from || connection.stage == Stage.REPLICA) {
                connection.stage = Stage.ESTABLISHED;
            }
        }

        void reply(int port, int flags) {
            Connection owner = portOwners.get(port);
            SnatConnection packets = packets(owner == null ? new Client(CLIENT, 1) : owner.client, port);
            Packet reply = packets.reply(script.synAck(TARGET, CLIENT)
                    .with(new Tcp(TARGET.port(), 0, flags, TARGET_ISN, CLIENT_ISN + 1, new byte[0], new byte[0])));
            DataPath.Result result = runPacket(Side.SERVERS, reply);
            if (owner == null) {
                assertThat(result.verdict()).as(context).isEqualTo(Hook.Verdict.PASSED);
                return;
            }
            expect(result, packets.returned(reply).frame());
            boolean isHalfOpen = owner.stage == Stage.SYN_SENT || owner.stage == Stage.ACCEPTED;
            if (flags == RST && isHalfOpen) {
                portOwners.remove(port);
            } else if (flags == RST) {
                owner.stage = Stage.JUST_CLOSED;
            } else if (flags == (SYN | ACK)) {
                owner.stage = Stage.ACCEPTED;
            } else {
                advance(owner, Stage.REPLICA);
            }
        }

        /** Replicates a flow from a peer. Expects success unless an established flow already uses the NAT port. */
        void addReplica(Client client, int port) {
            boolean isTaken = portOwners.containsKey(port) && portOwners.get(port).stage == Stage.ESTABLISHED;
            assertThat(path.replicas()
                            .put(PeerFlows.PEER, List.of(packets(client, port).toReplica()))
                            .stored())
                    .as(context)
                    .isEqualTo(isTaken ? 0 : 1);
            if (!isTaken) {
                portOwners.put(port, new Connection(client, port, Stage.REPLICA));
            }
        }

        /** Lets 0.3 s pass, after which JUST_CLOSED connections count as CLOSED. */
        void advanceClock() {
            // The model has no stage after CLOSED, so time must stand still once a connection has reached it.
            if (portOwners.values().stream().noneMatch(owner -> owner.stage == Stage.CLOSED)) {
                path.tables().age(0.3);
                portOwners.values().stream()
                        .filter(owner -> owner.stage == Stage.JUST_CLOSED)
                        .forEach(owner -> owner.stage = Stage.CLOSED);
            }
        }
    }
}
