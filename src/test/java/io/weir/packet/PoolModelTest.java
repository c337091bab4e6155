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
class PoolModelTest extends PacketNamespaceTest {

    private static final List<Role> TARGETS = List.of(TARGET, OTHER_TARGET, THIRD_TARGET);
    private static final int CLIENTS = 16;

    @Test
    void each_connection_goes_to_one_of_the_targets_that_the_model_predicts() {
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            Seed.runCases(240, random -> new Simulation(path, random).run());
        });
    }

    private record Connection(IpAddress client, int port, Role target) {}

    private static final class Simulation {
        private final Random random;
        private final PacketScript script;
        private final int algorithm;
        private final boolean isPersistent;
        private final List<Role> rotation = new ArrayList<>();
        private final Map<Role, Integer> limits = new HashMap<>();
        private final Map<Cidr, Boolean> access = new HashMap<>();
        private final Map<IpAddress, Role> persisted = new HashMap<>();
        private final List<Connection> pending = new ArrayList<>();
        private final List<Connection> open = new ArrayList<>();
        private int rotationIndex;

        Simulation(DataPath path, Random random) {
            this.random = random;
            this.script = new PacketScript(
                    Family.values()[random.nextInt(2)], random.nextBoolean() ? Hook.XDP : Hook.INGRESS, path);
            this.algorithm =
                    List.of(0, Flag.ROUND_ROBIN.bit(), Flag.LEAST.bit()).get(random.nextInt(3));
            this.isPersistent = random.nextInt(3) == 0;
            boolean isLimited = random.nextBoolean();
            int maxWeight = random.nextInt(3) == 0 ? 1 : 3; // equal weights have their own search
            for (Role target : TARGETS) {
                rotation.addAll(Collections.nCopies(1 + random.nextInt(maxWeight), target));
                if (isLimited) {
                    limits.put(target, 1 + random.nextInt(8));
                }
            }
            Collections.shuffle(rotation, random);
            access.put(new Cidr(randomClient(), 0), true);
            for (int i = random.nextInt(5); i > 0; i--) {
                access.put(new Cidr(randomClient(), script.family().bits() - random.nextInt(4)), random.nextBoolean());
            }
            Pooling pooling = Pooling.of(algorithm).withLimits(limits).withAccess(access);
            PoolRows.setPool(
                    script, isPersistent ? pooling.withPersistence(32, 128) : pooling, rotation.toArray(Role[]::new));
        }

        private IpAddress randomClient() {
            IpAddress first = CLIENT.address(script.family());
            return new IpAddress(first.family(), first.high(), (first.low() & ~0xffL) + 128 + random.nextInt(CLIENTS));
        }

        void run() {
            for (int port = 1; port <= 60; port++) {
                open(randomClient(), port);
                if (!pending.isEmpty() && (isPersistent || random.nextInt(3) > 0)) {
                    complete(pending.remove(random.nextInt(pending.size())));
                }
                if (!open.isEmpty() && random.nextInt(3) == 0) {
                    Connection ended = open.remove(random.nextInt(open.size()));
                    reply(ended, script.tcp(ended.target(), CLIENT, RST));
                }
            }
        }

        private void open(IpAddress client, int port) {
            Set<Role> allowed = allowedTargets(client);
            Optional<Role> chosen = request(client, port, script.syn(CLIENT, VIP));
            assertThat(chosen.isPresent())
                    .as("served, with a choice of %s", allowed)
                    .isEqualTo(!allowed.isEmpty());
            chosen.ifPresent(target -> {
                assertThat(target)
                        .as("with %s open and %s pending", open, pending)
                        .isIn(allowed);
                pending.add(new Connection(client, port, target));
                rotationIndex += persisted.containsKey(client) ? 0 : 1;
            });
        }

        private Set<Role> allowedTargets(IpAddress client) {
            Cidr longestMatch = access.keySet().stream()
                    .filter(prefix -> prefix.contains(client))
                    .max(Comparator.comparing(Cidr::prefixLength))
                    .orElseThrow();
            Set<Role> notFull = targetsWhere(target -> count(open, target) < limit(target));
            if (!access.get(longestMatch)) {
                return Set.of();
            }
            if (persisted.containsKey(client)) {
                return targetsWhere(target -> target == persisted.get(client) && notFull.contains(target));
            }
            Set<Role> belowLimit = targetsWhere(target -> count(open, target) + count(pending, target) < limit(target));
            Set<Role> candidates = belowLimit.isEmpty() ? notFull : belowLimit;
            Role nextInRotation = rotation.get(rotationIndex % rotation.size());
            if (algorithm == 0) {
                return candidates;
            }
            if (algorithm == Flag.ROUND_ROBIN.bit() && belowLimit.contains(nextInRotation)) {
                return Set.of(nextInRotation);
            }
            return targetsWhere(target ->
                    candidates.contains(target) && candidates.stream().allMatch(other -> load(target) <= load(other)));
        }

        private void complete(Connection connection) {
            boolean hasCapacity = count(open, connection.target()) < limit(connection.target());
            reply(connection, script.synAck(connection.target(), CLIENT));
            assertThat(request(connection.client(), connection.port(), script.tcp(CLIENT, VIP, ACK)))
                    .isEqualTo(Optional.of(connection.target()).filter(_ -> hasCapacity));
            (hasCapacity ? open : pending).add(connection);
            if (isPersistent) {
                persisted.put(connection.client(), connection.target());
            }
        }

        private Set<Role> targetsWhere(Predicate<Role> test) {
            return TARGETS.stream().filter(test).collect(Collectors.toSet());
        }

        private int limit(Role target) {
            return limits.getOrDefault(target, Integer.MAX_VALUE);
        }

        private double load(Role target) {
            return (double) (count(open, target) + count(pending, target)) / Collections.frequency(rotation, target);
        }

        private static long count(List<Connection> connections, Role target) {
            return connections.stream()
                    .filter(connection -> connection.target() == target)
                    .count();
        }

        /** Sends a packet from this client address and port, and returns the target that receives it. */
        private Optional<Role> request(IpAddress client, int port, Packet packet) {
            Packet sent = packet.withSource(client, port);
            DataPath.Result result = script.path().process(script.hook(), Side.CLIENTS, sent.frame(), 0);
            return TARGETS.stream()
                    .filter(target -> result.verdict() == Hook.Verdict.SENT
                            && Arrays.equals(
                                    Transport.Tcp.normalizeZeroChecksum(result.frame()),
                                    script.forwarded(sent, target).frame()))
                    .findFirst();
        }

        private void reply(Connection connection, Packet packet) {
            script.path()
                    .process(
                            script.hook(),
                            Side.SERVERS,
                            packet.withDestination(connection.client(), connection.port())
                                    .frame(),
                            0);
        }
    }
}
