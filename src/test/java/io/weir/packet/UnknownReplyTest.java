// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.stats.Reason.FLOW_PENDING;
import static io.weir.stats.Reason.NOT_SERVICE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.NodeAbi.Event;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.stats.FlowStream.UnknownConnection;
import io.weir.testing.KernelTest;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how a cluster node handles a target's replies for a connection that no peer has replicated. */
@KernelTest
class UnknownReplyTest extends PacketNamespaceTest {

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_unknown_connection_is_reported_once_a_minute(Family family) {
        runReplicating(family, script -> {
            UnknownConnection connection = new UnknownConnection(peer(script, CLIENT), peer(script, TARGET));
            sendReply(script);
            sendReply(script);
            assertThat(reports(script)).containsExactly(connection);

            script.advanceTime(30);
            sendReply(script);
            assertThat(reports(script)).isEmpty();

            script.advanceTime(30);
            sendReply(script);
            assertThat(reports(script)).containsExactly(connection);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void the_clients_rst_is_dropped_only_while_the_connection_may_be_recovered(Family family) {
        runReplicating(family, script -> {
            sendReply(script);
            script.fromClient(reset(script, CLIENT)).dropped(FLOW_PENDING);
            script.fromClient(reset(script, OTHER_CLIENT)).passed(NOT_SERVICE);

            script.advanceTime(5);
            sendReply(script);
            script.fromClient(reset(script, CLIENT)).passed(NOT_SERVICE);
        });
    }

    @Test
    void a_reply_of_a_known_direct_connection_is_ignored() {
        runReplicating(Family.V4, script -> {
            script.fromClient(script.tcp(CLIENT, TARGET, ACK)).passed(NOT_SERVICE);
            sendReply(script);
            assertIgnored(script);
        });
    }

    @Test
    void an_rst_passes_once_the_connection_has_turned_out_to_be_direct() {
        runReplicating(Family.V4, script -> {
            sendReply(script);
            script.fromClient(script.tcp(CLIENT, TARGET, ACK)).passed(NOT_SERVICE);
            script.fromClient(reset(script, CLIENT)).passed(NOT_SERVICE);
        });
    }

    @Test
    void a_reply_from_the_wrong_interface_is_ignored() {
        runReplicating(Family.V4, script -> {
            script.fromClient(script.tcp(TARGET, CLIENT, ACK)).passed(NOT_SERVICE);
            assertIgnored(script);
        });
    }

    @Test
    void a_node_that_does_not_replicate_ignores_unknown_replies() {
        run(Family.V4, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            sendReply(script);
            assertIgnored(script);
        });
    }

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_rst_that_answers_a_probe_creates_no_flow(Family family) {
        for (Hook hook : List.of(Hook.XDP, Hook.INGRESS)) {
            run(family, hook, Row.DEFAULT_CAPACITY, script -> {
                script.fromClient(script.tcp(CLIENT, VIP, RST, 0, 0)).dropped(FLOW_PENDING);
                assertThat(script.halfOpen(CLIENT, VIP, TCP)).isEmpty();
            });
        }
    }

    private static void assertIgnored(PacketScript script) {
        script.fromClient(reset(script, CLIENT)).passed(NOT_SERVICE);
        assertThat(reports(script)).isEmpty();
    }

    private static void sendReply(PacketScript script) {
        script.fromTarget(script.tcp(TARGET, CLIENT, ACK)).passed(NOT_SERVICE);
    }

    private static Packet reset(PacketScript script, Role client) {
        return script.tcp(client, TARGET, RST);
    }

    private static Flow.Peer peer(PacketScript script, Role role) {
        return new Flow.Peer(role.address(script.family()), role.port());
    }

    private static List<UnknownConnection> reports(PacketScript script) {
        List<UnknownConnection> reports = new ArrayList<>();
        try (RingBuffer ring = new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> {
                        if (Event.TYPE.getInt(event) == NodeAbi.EVENT_UNKNOWN_REPLY) {
                            Family family = Addresses.family(Event.FAMILY.getInt(event));
                            reports.add(new UnknownConnection(
                                    Addresses.peer(event, Event.CLIENT, Event.CLIENT_PORT, family),
                                    Addresses.peer(event, Event.VIP, Event.VIP_PORT, family)));
                        }
                    },
                    Integer.MAX_VALUE);
        }
        return reports;
    }

    private static void runReplicating(Family family, Consumer<PacketScript> test) {
        run(family, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            try (SettingsTable settings =
                    new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
                settings.writeReplicates(true);
            }
            test.accept(script);
        });
    }
}
