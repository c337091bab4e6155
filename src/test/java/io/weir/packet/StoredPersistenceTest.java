// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests stored session persistence for clients that have used more than one target. */
@KernelTest
class StoredPersistenceTest extends PacketNamespaceTest {

    private static final Pooling STORED = Pooling.NONE.withPersistence(32, 128);
    private static final int FIRST_UNUSED_INDEX = 2 * Role.values().length;

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_old_open_connection_does_not_move_a_client_back_to_its_former_server(Family family) {
        run(family, script -> {
            PoolRows.setPool(script, STORED, TARGET);
            PoolRows.connect(script, 1, TARGET);
            script.advanceTime(1);
            PoolRows.setPool(script, STORED, OTHER_TARGET);
            PoolRows.connect(script, 2, OTHER_TARGET);
            PoolRows.resetFromTarget(script, 2, OTHER_TARGET);
            // The former server is now draining, so only its stored clients can reach it.
            script.configure(setup -> setup.withholding(true, TARGET));

            ExpiryTimer.scanAfter(script, 0.75 * Pooling.PERSISTENCE_SECONDS);
            ExpiryTimer.scanAfter(script, 0.75 * Pooling.PERSISTENCE_SECONDS);

            PoolRows.sendSyn(script, 3, OTHER_TARGET);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void clients_are_spread_over_their_servers_ports_if_the_stored_port_is_not_in_the_pool(Family family) {
        run(family, script -> {
            IpAddress base = CLIENT.address(family);
            List<IpAddress> clients = IntStream.range(128, 248)
                    .mapToObj(host -> new IpAddress(family, base.high(), (base.low() & ~0xffL) + host))
                    .toList();
            PoolRows.setPool(script, STORED, TARGET);
            clients.forEach(client -> connect(script, client));

            // As in a round robin table, the server's two ports have adjacent slots.
            List<Integer> pool = new ArrayList<>(Collections.nCopies(6, Setup.index(OTHER_TARGET, family)));
            pool.add(addPort(script, FIRST_UNUSED_INDEX, 9001));
            pool.add(addPort(script, FIRST_UNUSED_INDEX + 1, 9002));
            List<Integer> slots = IntStream.range(0, 256)
                    .mapToObj(slot -> pool.get(slot % pool.size()))
                    .toList();
            script.configure(setup -> setup.withSlots(new Slice(Setup.GROUP, family), slots));

            List<Integer> ports = selectedPorts(script, clients, 2);
            assertThat(ports).containsOnly(9001, 9002);
            assertThat(Collections.frequency(ports, 9001)).isBetween(clients.size() / 3, 2 * clients.size() / 3);
            assertThat(selectedPorts(script, clients, 3)).isEqualTo(ports);
        });
    }

    private static void connect(PacketScript script, IpAddress client) {
        send(script, Side.CLIENTS, script.syn(CLIENT, VIP).withSource(client, 1));
        send(script, Side.SERVERS, script.synAck(TARGET, CLIENT).withDestination(client, 1));
        send(script, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK).withSource(client, 1));
    }

    /** Adds a target for another port of {@link Role#TARGET}, and returns the target's index. */
    private static int addPort(PacketScript script, int index, int port) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment target = TargetAbi.Target.LAYOUT.allocate(arena);
            Addresses.put(TargetAbi.Target.ADDRESS, target, TARGET.address(script.family()));
            TargetAbi.Target.PORT.set(target, port);
            TargetAbi.Target.FAMILY.set(target, Addresses.familyCode(script.family()));
            script.path().objects().map(MapShape.TARGETS).update(SetupWriter.intSegment(index, arena), target);
        }
        return index;
    }

    /** Sends a SYN from each client, and returns the destination ports of the forwarded SYNs. */
    private static List<Integer> selectedPorts(PacketScript script, List<IpAddress> clients, int clientPort) {
        int portOffset = script.family() == Family.V4 ? 36 : 56;
        return clients.stream()
                .map(client ->
                        send(script, Side.CLIENTS, script.syn(CLIENT, VIP).withSource(client, clientPort)))
                .map(frame -> (int) ByteBuffer.wrap(frame).getChar(portOffset))
                .toList();
    }

    private static byte[] send(PacketScript script, Side side, Packet packet) {
        return script.path().process(script.hook(), side, packet.frame(), 0).frame();
    }
}
