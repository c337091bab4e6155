// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@KernelTest
class SourcePortRotationTest extends PacketNamespaceTest {

    @ParameterizedTest
    @CsvSource({"XDP, V4, 200, 1", "XDP, V6, 128, 1", "XDP, V4, 400, 4", "INGRESS, V4, 129, 1", "INGRESS, V6, 254, 2"})
    void tcp_connections_use_every_source_port_before_any_port_is_reused(
            Hook hook, Family family, int ports, int shares) {
        List<Integer> share = IntStream.range(Modes.FIRST_PORT, Modes.FIRST_PORT + ports)
                .filter(port -> port % shares == shares - 1)
                .boxed()
                .toList();
        withDataPath(1000, path -> {
            PacketScript script = new PacketScript(family, hook, path);
            path.install(Setup.defaults(), FullNatRows.FULL_NAT.withPorts(ports).withShare(shares - 1, shares));

            List<Integer> used = IntStream.rangeClosed(1, 2 * share.size())
                    .mapToObj(client -> portOfRefusedConnection(
                            path, hook, SnatConnection.defaults(script).fromPort(20_000 + client)))
                    .toList();

            assertThat(used.subList(0, share.size())).containsExactlyInAnyOrderElementsOf(share);
            assertThat(used.subList(share.size(), used.size())).isEqualTo(used.subList(0, share.size()));
            assertThat(IntStream.range(1, used.size())
                            .map(i -> used.get(i) - used.get(i - 1))
                            .distinct())
                    .as("the different steps from one port to the next")
                    .hasSizeGreaterThan(10);
        });
    }

    /** Simulates a refused connection, and returns the NAT source port that it used. */
    private static int portOfRefusedConnection(DataPath path, Hook hook, SnatConnection packets) {
        int port = Tcp.parse(path.process(hook, Side.CLIENTS, packets.syn().frame(), 0)
                        .frame())
                .sourcePort();
        path.process(
                hook,
                Side.SERVERS,
                packets.withSource(Modes.HOST, port).reply(RST | ACK).frame(),
                0);
        return port;
    }
}
