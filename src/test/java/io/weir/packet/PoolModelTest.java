// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import io.weir.testing.Seed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Tests target selection with random targets and clients. A model predicts which targets each connection may get. */
@KernelTest
class PoolModelTest extends SurroundedTest {

    private static final List<Role> TARGETS = List.of(TARGET, OTHER_TARGET, THIRD_TARGET);
    private static final int CLIENTS = 16;

    @Test
    void each_connection_goes_to_one_of_the_targets_that_the_model_predicts() {
        withDataPath(Row.ROOMY, path -> {
            Seed.times(160, random -> new Run(path, random).play());
        });
    }

    private record Connection(IpAddress client, int port, Role target) {}

    private static final class Run {
        private final Random random;
        private final Story story;
        private final int algorithm;
        private final boolean stores;
        private final List<Role> turns = new ArrayList<>();
        private final Map<Role, Integer> limits = new HashMap<>();
        private final Map<Cidr, Boolean> access = new HashMap<>();
        private final Map<IpAddress, Role> stored = new HashMap<>();
        private final List<Connection> pending = new ArrayList<>();
        private final List<Connection> open = new ArrayList<>();
        private int turn;

        Run(DataPath path, Random random) {
            this.random = random;
            this.story =
                    new Story(Family.values()[random.nextInt(2)], random.nextBoolean() ? Hook.XDP : Hook.INGRESS, path);
            this.algorithm =
                    List.of(0, Flag.ROUND_ROBIN.bit(), Flag.LEAST.bit()).get(random.nextInt(3));
            this.stores = random.nextInt(3) == 0;
            boolean isLimited = random.nextBoolean();
            for (Role target : TARGETS) {
                turns.addAll(Collections.nCopies(1 + random.nextInt(3), target));
                if (isLimited) {
                    limits.put(target, 1 + random.nextInt(8));
                }
            }
            Collections.shuffle(turns, random);
            access.put(new Cidr(client(), 0), true);
            for (int i = random.nextInt(5); i > 0; i--) {
                access.put(new Cidr(client(), story.family().bits() - random.nextInt(4)), random.nextBoolean());
            }
            Pooling pooling = Pooling.of(algorithm).withLimits(limits).withAccess(access);
            PoolRows.pool(story, stores ? pooling.storing(32, 128) : pooling, turns.toArray(Role[]::new));
        }

        private IpAddress client() {
            IpAddress first = CLIENT.address(story.family());
            return new IpAddress(first.family(), first.high(), (first.low() & ~0xffL) + 128 + random.nextInt(CLIENTS));
        }

        void play() {
            for (int port = 1; port <= 60; port++) {
                open(client(), port);
                if (!pending.isEmpty() && (stores || random.nextInt(3) > 0)) {
                    complete(pending.remove(random.nextInt(pending.size())));
                }
                if (!open.isEmpty() && random.nextInt(3) == 0) {
                    Connection ended = open.remove(random.nextInt(open.size()));
                    reply(ended, story.tcp(ended.target(), CLIENT, RST));
                }
            }
        }

        private void open(IpAddress client, int port) {
            Set<Role> allowed = allowed(client);
            Optional<Role> chosen = request(client, port, story.syn(CLIENT, VIP));
            assertThat(chosen.isPresent())
                    .as("served, with a choice of %s", allowed)
                    .isEqualTo(!allowed.isEmpty());
            chosen.ifPresent(target -> {
                assertThat(target)
                        .as("with %s open and %s pending", open, pending)
                        .isIn(allowed);
                pending.add(new Connection(client, port, target));
                turn += stored.containsKey(client) ? 0 : 1;
            });
        }

        private Set<Role> allowed(IpAddress client) {
            Cidr decisive = access.keySet().stream()
                    .filter(prefix -> prefix.contains(client))
                    .max(Comparator.comparing(Cidr::prefixLength))
                    .orElseThrow();
            Set<Role> notFull = those(target -> count(open, target) < limit(target));
            if (!access.get(decisive)) {
                return Set.of();
            }
            if (stored.containsKey(client)) {
                return those(target -> target == stored.get(client) && notFull.contains(target));
            }
            Set<Role> roomy = those(target -> count(open, target) + count(pending, target) < limit(target));
            Set<Role> candidates = roomy.isEmpty() ? notFull : roomy;
            Role due = turns.get(turn % turns.size());
            if (algorithm == 0) {
                return candidates;
            }
            if (algorithm == Flag.ROUND_ROBIN.bit() && roomy.contains(due)) {
                return Set.of(due);
            }
            return those(target ->
                    candidates.contains(target) && candidates.stream().allMatch(other -> load(target) <= load(other)));
        }

        private void complete(Connection connection) {
            boolean hasRoom = count(open, connection.target()) < limit(connection.target());
            reply(connection, story.synAck(connection.target(), CLIENT));
            assertThat(request(connection.client(), connection.port(), story.tcp(CLIENT, VIP, ACK)))
                    .isEqualTo(Optional.of(connection.target()).filter(_ -> hasRoom));
            (hasRoom ? open : pending).add(connection);
            if (stores) {
                stored.put(connection.client(), connection.target());
            }
        }

        private Set<Role> those(Predicate<Role> test) {
            return TARGETS.stream().filter(test).collect(Collectors.toSet());
        }

        private int limit(Role target) {
            return limits.getOrDefault(target, Integer.MAX_VALUE);
        }

        private double load(Role target) {
            return (double) (count(open, target) + count(pending, target)) / Collections.frequency(turns, target);
        }

        private static long count(List<Connection> connections, Role target) {
            return connections.stream()
                    .filter(connection -> connection.target() == target)
                    .count();
        }

        /** Sends a packet from this client address and port, and returns the target that receives it. */
        private Optional<Role> request(IpAddress client, int port, Packet packet) {
            Packet sent = packet.outOf(client, port);
            DataPath.Passage passage = story.path().pass(story.hook(), Side.CLIENTS, sent.frame(), 0);
            return TARGETS.stream()
                    .filter(target -> passage.verdict() == Hook.Verdict.SENT
                            && Arrays.equals(
                                    Transport.Tcp.withUsualZero(passage.frame()),
                                    story.forwarded(sent, target).frame()))
                    .findFirst();
        }

        private void reply(Connection connection, Packet packet) {
            story.path()
                    .pass(
                            story.hook(),
                            Side.SERVERS,
                            packet.toward(connection.client(), connection.port())
                                    .frame(),
                            0);
        }
    }
}
