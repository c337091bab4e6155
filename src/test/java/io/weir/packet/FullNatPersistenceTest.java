// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.testing.KernelTest;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests stored session persistence in full NAT. The XDP fast path guesses a SYN's target, to prefetch from the port
 * index. The guess must never affect the forwarded packet.
 */
@KernelTest
class FullNatPersistenceTest extends PacketNamespaceTest {

    private static final Pooling BY_HASH = Pooling.of(Flag.PERSISTENT.bit());
    private static final int SOURCE_PORTS = 100;

    @ParameterizedTest
    @EnumSource(Family.class)
    void a_stored_client_keeps_its_server_whether_or_not_its_hash_selects_that_server(Family family) {
        run(family, script -> {
            SnatConnection connection = FullNatRows.fullNat(script);
            PoolRows.setPool(script, BY_HASH.withPersistence(32, 128), TARGET);
            connection.connect();

            withRightAndWrongGuess(script, () -> {
                FastPathRows.assertFast(script, connection::sendSyn);
                connection.completeHandshake().exchangeData();
            });
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_server_of_a_stored_client_gets_the_proxy_header_in_the_fast_path(Family family) {
        run(family, script -> {
            script.setModes(ProxyProtocolRows.FULL_NAT_V2);
            PoolRows.setPool(script, BY_HASH.withPersistence(32, 128), TARGET);
            Runnable connect = () -> ProxyProtocolRows.connectWithFullNat(script);
            connect.run();

            withRightAndWrongGuess(script, () -> FastPathRows.assertFast(script, connect));
        });
    }

    /** Runs a test with two Maglev tables. The client's hash selects its stored server in only one of them. */
    private static void withRightAndWrongGuess(PacketScript script, Runnable test) {
        for (Role[] slots : new Role[][] {{TARGET, OTHER_TARGET}, {OTHER_TARGET, TARGET}}) {
            script.setTargets(slots);
            script.path().clearFlows();
            NextHopCache.revalidate(script.path());
            test.run();
        }
    }

    @ParameterizedTest
    @CsvSource({"V4, 32, 128", "V4, 29, 128", "V6, 32, 128", "V6, 32, 125"})
    void the_fast_path_sends_new_clients_to_the_same_servers_as_the_slow_path(Family family, int bitsV4, int bitsV6) {
        run(family, Hook.XDP, 1000, script -> {
            script.configure(setup -> setup.withBuckets(256));
            script.setModes(FullNatRows.FULL_NAT.withPorts(SOURCE_PORTS));
            Modes.enlargePortIndex(script.path().objects(), SOURCE_PORTS);
            PoolRows.setPool(script, BY_HASH.withPersistence(bitsV4, bitsV6), TARGET, OTHER_TARGET);
            IpAddress base = CLIENT.address(family);
            List<IpAddress> clients = IntStream.range(128, 248)
                    .mapToObj(host -> new IpAddress(family, base.high(), (base.low() & ~0xffL) + host))
                    .toList();
            List<Integer> slowPath = clients.stream()
                    .map(client -> serverOf(script, Hook.INGRESS, client))
                    .toList();
            clients.forEach(client -> serverOf(script, Hook.XDP, client)); // caches the targets' next hops

            List<Integer> fastPath = new ArrayList<>();
            FastPathRows.assertFast(
                    script, () -> clients.forEach(client -> fastPath.add(serverOf(script, Hook.XDP, client))));

            assertThat(fastPath).isEqualTo(slowPath);
            assertThat(fastPath.stream().distinct()).hasSize(2);
        });
    }

    /** Sends a SYN to an empty flow table, and returns the last byte of the forwarded SYN's destination address. */
    private static int serverOf(PacketScript script, Hook hook, IpAddress client) {
        script.path().clearFlows();
        byte[] syn = script.syn(CLIENT, VIP).withSource(client, 1).frame();
        return script.path().process(hook, Side.CLIENTS, syn, 0).frame()[script.family() == Family.V4 ? 33 : 53];
    }
}
