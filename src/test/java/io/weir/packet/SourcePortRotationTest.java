// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import io.weir.testing.KernelTest;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@KernelTest
class SourcePortRotationTest extends PacketNamespaceTest {

    @ParameterizedTest
    @CsvSource({
        "XDP, V4, 200, 1, false",
        "XDP, V6, 128, 1, false",
        "XDP, V4, 400, 4, false",
        "INGRESS, V4, 129, 1, false",
        "INGRESS, V6, 254, 2, false",
        "XDP, V4, 200, 1, true",
        "XDP, V6, 256, 2, true"
    })
    void tcp_connections_use_every_source_port_before_any_port_is_reused(
            Hook hook, Family family, int ports, int shares, boolean storesClients) {
        List<Integer> share = IntStream.range(Modes.FIRST_PORT, Modes.FIRST_PORT + ports)
                .filter(port -> port % shares == shares - 1)
                .boxed()
                .toList();
        withDataPath(1000, path -> {
            PacketScript script = new PacketScript(family, hook, path);
            path.setPooling(storesClients ? Pooling.of(Flag.PERSISTENT.bit()).withPersistence(32, 128) : Pooling.NONE);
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

    @ParameterizedTest
    @CsvSource({"XDP, V4", "XDP, V6", "INGRESS, V4"})
    void the_search_for_a_fresh_port_pauses_while_all_ports_are_in_time_wait(Hook hook, Family family) {
        int ports = 100;
        int lastSequence = 0x1000_0000;
        int acceptable = 0x5000_0000;
        int tooOld = 0xd000_0000;
        withDataPath(1000, path -> {
            PacketScript script = new PacketScript(family, hook, path);
            path.install(Setup.defaults().withBuckets(64), FullNatRows.FULL_NAT.withPorts(ports));
            Modes.enlargePortIndex(path.objects(), ports);
            SnatConnection client = SnatConnection.defaults(script);
            List<Integer> rotation = new ArrayList<>();
            for (int i = 0; i < ports; i++) {
                SnatConnection connection =
                        SourcePortRows.sendSyn(client.fromPort(20_000 + i), PacketScript.CLIENT_ISN);
                SourcePortRows.closeFromTarget(connection.completeHandshake(), lastSequence);
                rotation.add(connection.port());
            }
            path.clearFlows();
            // Reuse all but three ports. They become fresh when their new flows are removed.
            List<Integer> fresh = IntStream.range(0, ports - 3)
                    .mapToObj(i -> SourcePortRows.sendSyn(client.fromPort(30_000 + i), acceptable)
                            .port())
                    .toList();
            assertThat(fresh).isEqualTo(rotation.subList(0, ports - 3));
            path.clearFlows();

            assertThat(SourcePortRows.sendSyn(client.fromPort(1), acceptable).port())
                    .as("the port while the search is paused")
                    .isEqualTo(rotation.get(ports - 3));
            assertThat(SourcePortRows.sendSyn(client.fromPort(2), tooOld).port())
                    .as("the port of a SYN that no TIME-WAIT socket would accept")
                    .isIn(fresh);
            assertThat(SourcePortRows.sendSyn(client.fromPort(3), acceptable).port())
                    .as("the port after a fresh one was found")
                    .isIn(fresh);
        });
    }

    @Test
    void the_search_for_a_fresh_port_pauses_while_all_ports_belong_to_closed_connections() {
        int ports = 100;
        withDataPath(1000, path -> {
            PacketScript script = new PacketScript(Family.V4, Hook.XDP, path);
            path.install(Setup.defaults().withBuckets(64), FullNatRows.FULL_NAT.withPorts(ports));
            Modes.enlargePortIndex(path.objects(), ports);
            SnatConnection client = SnatConnection.defaults(script);
            List<Integer> rotation = new ArrayList<>();
            for (int i = 0; i < ports; i++) {
                SnatConnection connection =
                        SourcePortRows.sendSyn(client.fromPort(20_000 + i), PacketScript.CLIENT_ISN);
                path.process(
                        Hook.XDP,
                        Side.SERVERS,
                        connection.completeHandshake().reply(RST | ACK).frame(),
                        0);
                rotation.add(connection.port());
            }
            script.advanceTime(1);
            // Reuse all ports but the last. They become fresh when the target refuses their new connections.
            List<SnatConnection> reusing = IntStream.range(0, ports - 1)
                    .mapToObj(i -> client.fromPort(30_000 + i).withSource(Modes.HOST, rotation.get(i)))
                    .toList();
            reusing.forEach(
                    next -> path.process(Hook.XDP, Side.CLIENTS, next.syn().frame(), 0));
            reusing.forEach(next -> assertThat(path.process(
                                    Hook.XDP,
                                    Side.SERVERS,
                                    next.reply(RST | ACK).frame(),
                                    0)
                            .verdict())
                    .isEqualTo(Hook.Verdict.SENT));

            assertThat(portOfRefusedConnection(path, Hook.XDP, client)).isEqualTo(rotation.getLast());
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
