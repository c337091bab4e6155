// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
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
    void an_unknown_connection_is_reported_every_ten_seconds(Family family) {
        runReplicating(family, script -> {
            UnknownConnection connection = new UnknownConnection(peer(script, CLIENT), peer(script, TARGET));
            sendReply(script);
            sendReply(script);
            assertThat(reports(script)).containsExactly(connection);

            script.advanceTime(5);
            sendReply(script);
            assertThat(reports(script)).isEmpty();

            script.advanceTime(5);
            sendReply(script);
            assertThat(reports(script)).containsExactly(connection);
        });
    }

    /** The target retransmits its SYN-ACK if the handshake's last ACK was lost with the old master. */
    @Test
    void an_unknown_syn_ack_is_reported_but_an_unknown_rst_is_not() {
        runReplicating(Family.V4, script -> {
            script.fromTarget(script.tcp(TARGET, CLIENT, RST | ACK)).passed(NOT_SERVICE);
            assertThat(reports(script)).isEmpty();
            script.fromTarget(script.synAck(TARGET, CLIENT)).passed(NOT_SERVICE);
            assertThat(reports(script)).hasSize(1);
        });
    }

    @Test
    void a_reply_of_a_known_direct_connection_is_ignored() {
        runReplicating(Family.V4, script -> {
            script.fromClient(script.tcp(CLIENT, TARGET, ACK)).passed(NOT_SERVICE);
            sendReply(script);
            assertThat(reports(script)).isEmpty();
        });
    }

    @Test
    void a_reply_from_the_wrong_interface_is_ignored() {
        runReplicating(Family.V4, script -> {
            script.fromClient(script.tcp(TARGET, CLIENT, ACK)).passed(NOT_SERVICE);
            assertThat(reports(script)).isEmpty();
        });
    }

    @Test
    void a_node_that_does_not_replicate_ignores_unknown_replies() {
        run(Family.V4, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            sendReply(script);
            assertThat(reports(script)).isEmpty();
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

    @Test
    void an_rst_that_refuses_a_syn_is_not_mistaken_for_the_answer_to_a_probe() {
        run(Family.V4, script -> {
            script.path()
                    .process(
                            Hook.XDP,
                            Side.CLIENTS,
                            script.tcp(CLIENT, VIP, RST | ACK, 0, 1).frame(),
                            0);
            assertThat(script.halfOpen(CLIENT, VIP, TCP)).isPresent();
        });
    }

    private static void sendReply(PacketScript script) {
        script.fromTarget(script.tcp(TARGET, CLIENT, ACK)).passed(NOT_SERVICE);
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
