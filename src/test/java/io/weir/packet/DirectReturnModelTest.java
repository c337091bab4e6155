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

/**
 * Tests direct server return with random packet sequences. A model predicts each output frame. During the test, targets
 * and tunnels change, and forged SYNs evict flows. The small flow table holds both local and replicated flows.
 */
@KernelTest
class DirectReturnModelTest extends SurroundedTest {

    private static final int STEPS = 5000;
    private static final int CLIENTS = 24;
    private static final List<Role> TARGETS = List.of(TARGET, OTHER_TARGET, THIRD_TARGET);

    private final long seed = Seed.pick();

    private record Path(DirectWay way, Role target) {}

    /** The random steps include configuration changes and SYN floods. */
    @ParameterizedTest
    @EnumSource(Family.class)
    void a_connection_never_changes_its_target_or_tunnel(Family family) {
        inHistory(family, history -> {
            IntStream.range(0, STEPS).forEach(history::step);
            assertThat(history.path.tables().read().halfOpen().size())
                    .as("forged flows that are left, with seed " + seed)
                    .isBetween(1, history.forged / 4);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_outer_tunnel_header_differs_between_flows_and_is_constant_within_a_flow(Family family) {
        inHistory(
                family,
                history -> DirectWay.ALL.stream()
                        .filter(way -> way.way().isTunnel())
                        .forEach(way -> {
                            boolean hasNoEntropy = way.way().guePort() == 0 && way.outer(family) == Family.V4;
                            history.path.tables().clear();
                            history.path.install(
                                    way.sending(Setup.usual(), family, TARGET),
                                    hasNoEntropy
                                            ? way.modes().withSources(Role.OTHER_VIP, Role.ANYWHERE)
                                            : way.modes());
                            int at = way.way().guePort() != 0 ? 6 + way.overhead(family) : hasNoEntropy ? 26 : 14;
                            Set<Integer> seen = new HashSet<>();
                            for (int port = 1; port <= 64; port++) {
                                int first = ByteBuffer.wrap(history.pass(CLIENT, port, SYN))
                                        .getInt(at);
                                assertThat(ByteBuffer.wrap(history.pass(CLIENT, port, ACK))
                                                .getInt(at))
                                        .isEqualTo(first);
                                seen.add(first);
                            }
                            assertThat(seen).as("%s", way).hasSizeBetween(hasNoEntropy ? 2 : 60, hasNoEntropy ? 2 : 64);
                        }));
    }

    private void inHistory(Family family, Consumer<History> work) {
        withDataPath(Row.ROOMY, path -> {
            path.poison(true);
            work.accept(new History(new Story(family, Hook.XDP, path), path, new Random(seed)));
        });
    }

    private final class History {
        final Story story;
        final DataPath path;
        final Random random;
        final Map<Integer, Path> connections = new HashMap<>();
        Path configured;
        int forged;
        String where = "";

        History(Story story, DataPath path, Random random) {
            this.story = story;
            this.path = path;
            this.random = random;
        }

        void step(int number) {
            where = "replay with --seed " + seed + ", step " + number;
            int port = 1 + random.nextInt(1 + number * CLIENTS / STEPS);
            if (number % 50 == 0) {
                configured = any();
                path.install(
                        configured.way().sending(Setup.usual().withBuckets(4), story.family(), configured.target()),
                        configured.way().modes());
            } else if (random.nextBoolean()) {
                expect(OTHER_CLIENT, ++forged, random.nextBoolean() ? SYN : ACK, configured);
            } else if (connections.containsKey(port)) {
                expect(CLIENT, port, ACK, connections.get(port));
            } else if (random.nextBoolean()) {
                expect(CLIENT, port, SYN, configured);
                expect(CLIENT, port, ACK, configured);
                connections.put(port, configured);
            } else {
                Path peers = any();
                var flow = peers.way().of(Translated.usual(story).fromPort(port).asPeerHasIt(), peers.target());
                assertThat(path.shadows().put(PeerFlows.PEER, List.of(flow)).stored())
                        .as(where)
                        .isEqualTo(1);
                connections.put(port, peers);
            }
        }

        Path any() {
            return new Path(
                    DirectWay.ALL.get(random.nextInt(DirectWay.ALL.size())),
                    TARGETS.get(random.nextInt(TARGETS.size())));
        }

        Packet packet(Role client, int port, int flags) {
            int sequence = flags == SYN ? Story.CLIENT_ISN : Story.CLIENT_ISN + 1;
            return Packet.between(
                    story.family(),
                    client,
                    VIP,
                    new Transport.Tcp(port, VIP.port(), flags, sequence, 0, new byte[0], new byte[3]));
        }

        byte[] pass(Role client, int port, int flags) {
            DataPath.Passage passage = path.pass(
                    random.nextBoolean() ? Hook.XDP : Hook.INGRESS,
                    Side.CLIENTS,
                    packet(client, port, flags).frame(),
                    0);
            assertThat(passage.verdict()).as(where).isEqualTo(Hook.Verdict.SENT);
            return passage.frame();
        }

        void expect(Role client, int port, int flags, Path to) {
            byte[] sent = pass(client, port, flags);
            assertThat(sent)
                    .as("%s: %s", where, to)
                    .isEqualTo(to.way().frame(packet(client, port, flags), to.target(), Modes.HOST, sent));
        }
    }
}
