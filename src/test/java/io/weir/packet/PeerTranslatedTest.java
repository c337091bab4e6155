// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.stats.Reason.NOT_SERVICE;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests packets that a peer has translated, and whose source is an address of this node. */
@KernelTest
class PeerTranslatedTest extends PacketNamespaceTest {

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void a_request_reaches_a_local_server_through_loopback(boolean isDeleted) {
        runInFullNat(script -> {
            SnatConnection connection = toLocalServer(script);
            addReplica(script, connection.toReplica(), isDeleted);
            Packet request = connection.translated(connection.request(ACK));
            script.fromTarget(request).passed(NOT_SERVICE);

            takeVip(script);
            expectLoopback(script, request);
            expectLoopback(script, connection.translated(connection.request(RST | ACK)));
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void a_reply_reaches_a_local_client_through_loopback(boolean isDeleted) {
        runInFullNat(script -> {
            SnatConnection connection =
                    SnatConnection.defaults(script).withClient(LOCAL_TARGET).fromPort(CLIENT.port());
            addReplica(script, connection.toReplica(), isDeleted);
            Packet reply = script.tcp(VIP, CLIENT, ACK).withDestination(LOCAL_TARGET.address(Family.V4), CLIENT.port());
            script.fromTarget(reply).passed(NOT_SERVICE);

            takeVip(script);
            expectLoopback(script, reply);
        });
    }

    @Test
    void a_request_from_a_local_client_to_a_local_server_is_accepted_only_in_a_cluster() {
        runInFullNat(script -> {
            // The tests have only one local address, so the VIP serves as the client's address.
            takeVip(script);
            addReplica(script, PeerFlows.flow(Family.V4, VIP, Role.OTHER_VIP, LOCAL_TARGET, TCP), false);
            Packet request = script.tcp(VIP, LOCAL_TARGET, ACK);
            script.fromTarget(request).passed(NOT_SERVICE);

            try (SettingsTable settings =
                    new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
                settings.writeReplicates(true);
                expectLoopback(script, request);
            }
        });
    }

    @Test
    void an_rst_is_delivered_before_weir_has_noticed_the_new_address() {
        runInFullNat(script -> {
            SnatConnection connection = toLocalServer(script);
            addReplica(script, connection.toReplica(), true);
            Packet reset = connection.translated(connection.request(RST | ACK));
            script.fromTarget(reset).passed(NOT_SERVICE);

            script.path().withLocalAddress(VIP.address(Family.V4), () -> expectLoopback(script, reset));
        });
    }

    @Test
    void a_packet_without_a_flow_is_left_to_the_spoofing_check_of_the_kernel() {
        runInFullNat(script -> {
            SnatConnection connection = toLocalServer(script);
            takeVip(script);

            script.fromTarget(connection.translated(connection.request(RST | ACK)))
                    .passed(NOT_SERVICE);
            script.fromTarget(script.tcp(VIP, LOCAL_TARGET, RST | ACK)).passed(NOT_SERVICE);
        });
    }

    @Test
    void a_full_nat_reply_to_a_remote_client_is_not_forwarded() {
        runInFullNat(script -> {
            addReplica(script, SnatConnection.defaults(script).toReplica(), false);
            takeVip(script);

            script.fromTarget(script.tcp(VIP, CLIENT, ACK)).passed(NOT_SERVICE);
        });
    }

    @Test
    void the_rst_of_a_deleted_nat_flow_is_forwarded_to_the_client() {
        run(Family.V4, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            addReplica(script, PeerFlows.flow(Family.V4, CLIENT, VIP, TARGET, TCP), true);
            takeVip(script);

            Packet reset = script.tcp(TARGET, CLIENT, RST | ACK).withSource(VIP);
            script.fromTarget(reset)
                    .counting(Count.PACKETS_REPLY)
                    .counting(TARGET, Count.BYTES_REPLY, reset.ipBytes().length)
                    .sent(reset.routed(Side.CLIENTS, CLIENT));
        });
    }

    private static void runInFullNat(Consumer<PacketScript> test) {
        run(Family.V4, Hook.INGRESS, Row.DEFAULT_CAPACITY, script -> {
            script.setTargets(TARGET, LOCAL_TARGET);
            script.setModes(FullNatRows.FULL_NAT);
            test.accept(script);
        });
    }

    private static SnatConnection toLocalServer(PacketScript script) {
        return SnatConnection.defaults(script).withTarget(LOCAL_TARGET).withSource(VIP, Modes.FIRST_PORT);
    }

    /** @param isDeleted whether the peer then reports that it has deleted the flow */
    private static void addReplica(PacketScript script, FlowRecord flow, boolean isDeleted) {
        script.path().replicas().put(PeerFlows.PEER, List.of(flow));
        if (isDeleted) {
            script.path()
                    .replicas()
                    .remove(PeerFlows.PEER, List.of(flow.withCloseFlags(new CloseFlags(CloseFlags.DELETED))));
        }
        assertThat(script.path().replicas().size()).isEqualTo(isDeleted ? 0 : 1);
        script.path().invalidateCounters();
    }

    private static void takeVip(PacketScript script) {
        script.path()
                .objects()
                .map(MapShape.OWN_ADDRESSES)
                .replaceKeys(List.of(VIP.address(Family.V4), LOCAL_TARGET.address(Family.V4)), Addresses::ownAddress);
    }

    private static void expectLoopback(PacketScript script, Packet packet) {
        script.fromTarget(packet)
                .replied(
                        Reason.LOCAL_TARGET,
                        packet.with(Mac.NONE, packet.sourceMac()).frame());
    }
}
