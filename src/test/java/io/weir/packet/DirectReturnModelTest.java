// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.Tcp.ACK;
import static io.weir.packet.Transport.Tcp.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Sends random packets through direct server return, and compares the output with a model. */
@KernelTest
class DirectReturnModelTest extends PacketNamespaceTest {

    private static final int STEPS = 5000;
    private static final int CLIENTS = 24;
    private static final List<Role> TARGETS = List.of(TARGET, OTHER_TARGET, THIRD_TARGET);

    private final long seed = Seed.pick();

    private record Route(DsrVariant variant, Role target) {}

    /** The random steps include configuration changes and SYN floods. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void a_connection_never_changes_its_target_or_tunnel(Family family) {
        withSimulation(family, simulation -> {
            IntStream.range(0, STEPS).forEach(simulation::step);
            assertThat(simulation.path.tables().read().halfOpen().size())
                    .as("forged flows that are left, with seed " + seed)
                    .isBetween(1, simulation.forgedCount / 4);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void tunnel_headers_carry_per_flow_entropy_for_ecmp(Family family) {
        withSimulation(
                family,
                simulation -> DsrVariant.ALL.stream()
                        .filter(variant -> variant.directReturn().isTunnel())
                        .forEach(variant -> {
                            boolean hasNoEntropy =
                                    variant.directReturn().guePort() == 0 && variant.outerFamily(family) == Family.V4;
                            simulation.path.tables().clear();
                            simulation.path.install(
                                    variant.withTarget(Setup.defaults(), family, TARGET),
                                    hasNoEntropy
                                            ? variant.modes().withSources(Role.OTHER_VIP, Role.NON_VIP)
                                            : variant.modes());
                            int entropyOffset = variant.directReturn().guePort() != 0
                                    ? 6 + variant.overheadBytes(family)
                                    : hasNoEntropy ? 26 : 14;
                            Set<Integer> entropyValues = new HashSet<>();
                            for (int port = 1; port <= 64; port++) {
                                int first = ByteBuffer.wrap(simulation.send(CLIENT, port, SYN))
                                        .getInt(entropyOffset);
                                assertThat(ByteBuffer.wrap(simulation.send(CLIENT, port, ACK))
                                                .getInt(entropyOffset))
                                        .isEqualTo(first);
                                entropyValues.add(first);
                            }
                            assertThat(entropyValues)
                                    .as("%s", variant)
                                    .hasSizeBetween(hasNoEntropy ? 2 : 60, hasNoEntropy ? 2 : 64);
                        }));
    }

    private void withSimulation(Family family, Consumer<Simulation> test) {
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            path.setPoisoned(true);
            test.accept(new Simulation(new PacketScript(family, Hook.XDP, path), path, new Random(seed)));
        });
    }

    private final class Simulation {
        final PacketScript script;
        final DataPath path;
        final Random random;
        final Map<Integer, Route> connections = new HashMap<>();
        Route configured;
        int forgedCount;
        String failureContext = "";

        Simulation(PacketScript script, DataPath path, Random random) {
            this.script = script;
            this.path = path;
            this.random = random;
        }

        void step(int number) {
            failureContext = "replay with --seed " + seed + ", step " + number;
            int port = 1 + random.nextInt(1 + number * CLIENTS / STEPS);
            if (number % 50 == 0) {
                configured = randomRoute();
                path.install(
                        configured
                                .variant()
                                .withTarget(Setup.defaults().withBuckets(4), script.family(), configured.target()),
                        configured.variant().modes());
            } else if (random.nextBoolean()) {
                expect(OTHER_CLIENT, ++forgedCount, random.nextBoolean() ? SYN : ACK, configured);
            } else if (connections.containsKey(port)) {
                expect(CLIENT, port, ACK, connections.get(port));
            } else if (random.nextBoolean()) {
                expect(CLIENT, port, SYN, configured);
                expect(CLIENT, port, ACK, configured);
                connections.put(port, configured);
            } else {
                Route peerRoute = randomRoute();
                var flow = peerRoute
                        .variant()
                        .applyTo(SnatConnection.defaults(script).fromPort(port).toReplica(), peerRoute.target());
                assertThat(path.replicas().put(PeerFlows.PEER, List.of(flow)).stored())
                        .as(failureContext)
                        .isEqualTo(1);
                connections.put(port, peerRoute);
            }
        }

        Route randomRoute() {
            return new Route(
                    DsrVariant.ALL.get(random.nextInt(DsrVariant.ALL.size())),
                    TARGETS.get(random.nextInt(TARGETS.size())));
        }

        Packet packet(Role client, int port, int flags) {
            int sequence = flags == SYN ? PacketScript.CLIENT_ISN : PacketScript.CLIENT_ISN + 1;
            return Packet.between(
                    script.family(),
                    client,
                    VIP,
                    new Transport.Tcp(port, VIP.port(), flags, sequence, 0, new byte[0], new byte[3]));
        }

        byte[] send(Role client, int port, int flags) {
            DataPath.Result result = path.process(
                    random.nextBoolean() ? Hook.XDP : Hook.INGRESS,
                    Side.CLIENTS,
                    packet(client, port, flags).frame(),
                    0);
            assertThat(result.verdict()).as(failureContext).isEqualTo(Hook.Verdict.SENT);
            return result.frame();
        }

        void expect(Role client, int port, int flags, Route route) {
            byte[] sent = send(client, port, flags);
            assertThat(sent)
                    .as("%s: %s", failureContext, route)
                    .isEqualTo(route.variant()
                            .expectedFrame(packet(client, port, flags), route.target(), Modes.HOST, sent));
        }
    }
}
