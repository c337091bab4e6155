// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Cidr;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.packet.Counters.Count;
import io.weir.packet.SniTables.Outcome;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Test cases for SNI connections that a silent target, a missing target, an access list or a rate limit holds up. */
final class SniRefusalRows {

    private SniRefusalRows() {}

    static List<Row> all() {
        return Stream.concat(refusals().stream(), limits().stream()).toList();
    }

    private static List<Row> refusals() {
        return List.of(
                SniFixture.row(
                        "the SYN to a silent target backs off, and finally each client packet gets a reset",
                        (script, connection) -> {
                            connection.expectSynToTarget();
                            for (int delaySec = 1; delaySec <= 8; delaySec *= 2) {
                                connection.fireTimerAfter(delaySec).sent(script.forwarded(connection.synToTarget()));
                            }
                            connection.fireTimerAfter(15.25).replied(Reason.TARGET_SILENT, connection.reset());
                            assertFlowIsGone(script, connection);
                        },
                        Reason.TARGET_SILENT,
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "the client is reset if its target never acknowledges the replay",
                        (script, connection) -> {
                            connection.sendSplitHello(50);
                            script.advanceTime(Setup.SYN_SECONDS + 1);
                            script.fromClient(connection.dataSegment(50, 60))
                                    .replied(Reason.TARGET_SILENT, connection.reset());
                            script.runTimerAfter(60);
                        },
                        Reason.TARGET_SILENT),
                SniFixture.row(
                        "a flow whose PROXY header is never acknowledged times out when its client is reset",
                        (script, connection) -> {
                            assertProxyHeaderSent(script, connection);
                            script.advanceTime(Setup.SYN_SECONDS + 1);
                            assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                                    .as("the flow, which outlasts the handshake timeout once its header is sent")
                                    .isPresent();
                            script.fromClient(connection.hello()).replied(Reason.TARGET_SILENT, connection.reset());
                            assertFlowIsGone(script, connection);
                        },
                        Reason.TARGET_SILENT,
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "a client's RST reaches the target during the target's handshake", (script, connection) -> {
                            connection.expectSynToTarget();
                            connection.sendRequest(
                                    connection.segment(RST, connection.stream.length, connection.stream.length));
                            assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                                    .isEmpty();
                            script.runTimerAfter(60);
                        }),
                SniFixture.row(
                        "a target's refusal reaches the client if it is translated only at egress",
                        (script, connection) -> {
                            connection.expectSynToTarget();
                            connection.targetIsn = -1;
                            connection.targetWindow = 0;
                            Packet refusal = connection.targetPacket(RST | ACK, 0, 0, 0);
                            script.fromTarget(refusal.tagged(7)).passed(Reason.REPLY_BY_STACK);
                            script.injectAt(Hook.EGRESS, Side.SERVERS, refusal.frame())
                                    .counting(Count.HANDSHAKE_RESETS)
                                    .translated(connection.forClient(refusal).withSource(VIP));
                            assertFlowIsGone(script, connection);
                        },
                        Reason.REPLY_BY_STACK,
                        CONNECTION_UNKNOWN),
                SniFixture.row(
                        "a name without a target waits for one, and never gets another tenant's",
                        (script, connection) -> {
                            script.configure(setup -> setup.withTargets(SniFixture.EXACT_GROUP));
                            connection.clientHandshake();
                            script.fromClient(connection.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .dropped(Reason.NO_TARGET);
                            script.configure(SniFixture::addRoutes);
                            connection.expectSynToTarget(connection.fireTimerAfter(1));
                            connection.completeTargetHandshake();
                        },
                        Reason.NO_TARGET),
                SniFixture.row(
                        "with :reject a client whose name has no target is reset, while other names are served",
                        (script, connection) -> {
                            RejectRows.rejectAll(script);
                            connection.next().connect();
                            script.configure(
                                    setup -> SniFixture.addRoutes(setup).withTargets(SniFixture.EXACT_GROUP));
                            connection.clientHandshake();
                            script.fromClient(connection.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .rejected(connection.reset());
                            script.runTimerAfter(60);
                        },
                        Reason.REJECTED));
    }

    /**
     * Opens a connection through a listener that uses the PROXY protocol. Checks that the target receives the PROXY
     * header, followed by the ClientHello.
     */
    private static void assertProxyHeaderSent(PacketScript script, SniConnection connection) {
        byte[] header = ProxyProtocolRows.ProxiedConnection.v2(script).header();
        connection.clientHandshake();
        Step hello = script.fromClient(connection.hello()).countingHello(Outcome.ROUTED);
        // Build the expected packets. Weir prepends a PROXY header, so the sequence numbers start that many bytes
        // earlier.
        SniConnection shifted =
                new SniConnection(script).withStream(ClientHello.join(header, connection.stream), TARGET);
        shifted.isn -= header.length;
        shifted.cookie = connection.cookie;
        shifted.expectSynToTarget(hello);
        Packet replay = connection.replayedSegment(0, connection.stream.length);
        script.fromTarget(shifted.synAck()).injecting(List.of(replay)).dropped(HELLO_TAKEN);
        shifted.sendRequest(script.fromClient(replay), shifted.replayedSegment(0, shifted.stream.length));
    }

    private static List<Row> limits() {
        return List.of(
                SniFixture.row(
                        "a client that is denied after its TCP handshake keeps its connection",
                        (script, connection) -> {
                            connection.clientHandshake();
                            script.setPooling(Pooling.NONE.withAccess(
                                    Map.of(new Cidr(Role.CLIENT.address(script.family()), 0), false)));
                            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
                            connection.completeTargetHandshake();
                            script.fromClient(connection.next().syn()).dropped(Reason.DENIED);
                        },
                        Reason.DENIED),
                SniFixture.row(
                        "only a verified client uses up its rate limit, and gets no cookie beyond it",
                        (script, connection) -> {
                            script.configure(setup -> setup.withLimits(RateLimits.ofSources(new Rate(1, 1))));
                            connection.next().requestCookie();
                            connection.connect();
                            script.fromClient(connection.next().syn()).dropped(Reason.SOURCE_LIMITED);
                            script.advanceTime(1);
                            connection.next().connect();
                        },
                        Reason.SOURCE_LIMITED),
                SniFixture.row(
                        "a hello waits while its target's rate limit is exceeded",
                        (script, connection) -> {
                            script.configure(setup -> setup.withLimits(RateLimits.ofTargets(new Rate(1, 1))));
                            connection.next().connect();
                            connection.clientHandshake();
                            script.fromClient(connection.hello())
                                    .countingHello(Outcome.ROUTED)
                                    .dropped(Reason.TARGET_LIMITED);
                            connection.expectSynToTarget(connection.fireTimerAfter(1));
                            connection.completeTargetHandshake();
                        },
                        Reason.TARGET_LIMITED),
                SniFixture.row(
                        "a handshake rate limit delays the target's SYN-ACK",
                        (script, connection) -> {
                            script.configure(setup ->
                                    setup.withLimits(RateLimits.ofTargets(new Rate(1, 1, Rate.Count.HANDSHAKES))));
                            connection.expectSynToTarget();
                            connection.next().connect();
                            script.fromTarget(connection.synAck()).dropped(Reason.TARGET_LIMITED);
                            script.advanceTime(1);
                            connection.completeTargetHandshake();
                        },
                        Reason.TARGET_LIMITED));
    }

    private static void assertFlowIsGone(PacketScript script, SniConnection connection) {
        assertThat(script.halfOpen(CLIENT, VIP, Transport.TCP))
                .as("the flow, for which a drain would wait")
                .isEmpty();
        script.fromClient(connection.hello()).replied(CONNECTION_UNKNOWN, connection.reset());
        script.runTimerAfter(60);
    }
}
