// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.abi.PoolAbi;
import io.weir.engine.image.ServiceOptions.ProxyOptions;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import io.weir.testing.KernelTest;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests {@code :on-idle :reset}, which makes the expiry timer reset TCP connections after their idle timeout. */
@KernelTest
class IdleResetTest extends PacketNamespaceTest {

    private static final int TIMEOUT_SECONDS = 50;

    /** Long enough for an idle connection to be reset, which happens 1 s after its timeout. */
    private static final double RESET_AFTER_SECONDS = TIMEOUT_SECONDS + 1.1;

    private static final int TIMED_OUT_FLAGS = FlowAbi.FLOW_DELETED | FlowAbi.FLOW_TIMED_OUT;

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_idle_connection_is_reset_after_its_timeout_and_not_before(Family family) {
        run(family, script -> {
            script.configure(Setup::withEvents);
            script.setPooling(resetOnIdle(TIMEOUT_SECONDS));
            script.handshake();
            script.advanceTime(0.9);
            // This packet comes too soon to update the flow's timestamp, which has a resolution of one second. That
            // rounding must not shorten the idle timeout.
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
            ExpiryTimer.scanAfter(script, TIMEOUT_SECONDS - 0.1);
            assertThat(isReset(script, CLIENT, VIP)).isFalse();

            ExpiryTimer.scanAfter(script, 0.3);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
            Map<Integer, List<Integer>> events = flagsOfEvents(script);
            assertThat(events.get(NodeAbi.EVENT_CLOSED)).containsExactly(TIMED_OUT_FLAGS);
            assertThat(events.get(NodeAbi.EVENT_PROBE_DUE)).hasSize(1);
            assertThat(script.path().activeFlows(Setup.PROXY, Setup.index(TARGET, family)))
                    .isZero();

            script.path().disableChecksumOffload(true);
            script.path().injected();
            Packet ack = script.tcp(CLIENT, VIP, ACK);
            Packet reset = script.tcp(CLIENT, VIP, RST | ACK);
            script.fromClient(ack).replied(Reason.ENDED, SnatConnection.reset(ack));
            Step.assertFrames(script.path().injected(), List.of(reset));
            script.sendRequest(reset);
        });
    }

    @Test
    void a_packet_from_either_end_restarts_the_idle_time() {
        run(Family.V4, script -> {
            script.setPooling(resetOnIdle(TIMEOUT_SECONDS));
            List.of(CLIENT, OTHER_CLIENT, Role.FAR_CLIENT).forEach(client -> script.handshake(client, VIP, TARGET));
            script.advanceTime(TIMEOUT_SECONDS - 1);
            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
            script.sendRequest(script.tcp(OTHER_CLIENT, VIP, ACK));
            ExpiryTimer.scanAfter(script, TIMEOUT_SECONDS - 1);
            assertThat(isReset(script, CLIENT, VIP)).isFalse();
            assertThat(isReset(script, OTHER_CLIENT, VIP)).isFalse();
            assertThat(isReset(script, Role.FAR_CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void the_idle_reset_option_does_not_affect_udp_flows_or_other_proxies() {
        run(Family.V4, script -> {
            script.configure(
                    setup -> setup.with(Setup.vipListener(OTHER_VIP, Family.V4, Setup.OTHER_PROXY, Setup.GROUP)));
            script.setPooling(resetOnIdle(TIMEOUT_SECONDS));
            keepIdleConnections(script, Setup.OTHER_PROXY);
            script.handshake();
            script.establishUdp();
            script.path()
                    .process(
                            Hook.XDP,
                            Side.CLIENTS,
                            script.syn(OTHER_CLIENT, OTHER_VIP).frame(),
                            0);
            script.path()
                    .process(
                            Hook.XDP,
                            Side.SERVERS,
                            script.synAck(TARGET, OTHER_CLIENT).frame(),
                            0);
            script.path()
                    .process(
                            Hook.XDP,
                            Side.CLIENTS,
                            script.tcp(OTHER_CLIENT, OTHER_VIP, ACK).frame(),
                            0);
            ExpiryTimer.scanAfter(script, Setup.UDP_SECONDS + 2);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
            assertThat(script.flow(CLIENT, VIP, UDP).orElseThrow().state()).isEqualTo(State.SILENT);
            assertThat(script.flow(OTHER_CLIENT, OTHER_VIP, TCP).orElseThrow().state())
                    .isEqualTo(State.SILENT);
        });
    }

    @Test
    void an_idle_half_closed_connection_is_reset() {
        run(Family.V4, script -> {
            script.configure(Setup::withEvents);
            script.setPooling(resetOnIdle(TIMEOUT_SECONDS));
            script.handshake();
            script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
            script.handshake(OTHER_CLIENT, VIP, TARGET);
            script.sendRequest(script.tcp(OTHER_CLIENT, VIP, RST));
            ExpiryTimer.scanAfter(script, RESET_AFTER_SECONDS);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
            assertThat(flagsOfEvents(script).get(NodeAbi.EVENT_CLOSED))
                    .containsExactlyInAnyOrder(TIMED_OUT_FLAGS | CloseFlags.CLIENT_FIN, CloseFlags.RESET);
        });
    }

    @Test
    void resetting_an_idle_connection_makes_room_under_the_connection_limit() {
        run(Family.V4, script -> {
            script.setPooling(resetOnIdle(TIMEOUT_SECONDS).withLimits(Map.of(TARGET, 1)));
            script.configure(setup -> Pooling.withRotation(setup, TARGET));
            script.handshake();
            ExpiryTimer.scanAfter(script, TIMEOUT_SECONDS + 0.5);
            script.fromClient(script.syn(OTHER_CLIENT, VIP)).dropped(Reason.TARGET_FULL);
            ExpiryTimer.scanAfter(script, 0.6);
            script.handshake(OTHER_CLIENT, VIP, TARGET);
        });
    }

    @Test
    void idle_connections_are_reset_even_with_a_very_long_timeout() {
        run(Family.V4, script -> {
            int timeoutSeconds = Setup.TCP_RETENTION_SECONDS + 100;
            script.setPooling(resetOnIdle(timeoutSeconds));
            script.handshake();
            ExpiryTimer.scanAfter(script, timeoutSeconds + 0.5);
            ExpiryTimer.scanAfter(script, 0.6);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void after_a_takeover_the_idle_timer_starts_with_the_next_packet() {
        run(Family.V4, script -> {
            script.setPooling(resetOnIdle(TIMEOUT_SECONDS));
            script.addReplica(TCP);
            ExpiryTimer.scanAfter(script, 2 * TIMEOUT_SECONDS);
            assertThat(script.path().replicas().claim(PeerFlows.PEER, _ -> true))
                    .isOne();
            // A flow that was just taken over may only seem idle, because its packets may still go through the peer.
            // This node must not reset the flow before it has seen a packet itself.
            ExpiryTimer.scanAfter(script, 2 * TIMEOUT_SECONDS);
            assertThat(isReset(script, CLIENT, VIP)).isFalse();
            script.path()
                    .process(
                            Hook.XDP, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK).frame(), 0);
            ExpiryTimer.scanAfter(script, TIMEOUT_SECONDS - 1);
            assertThat(isReset(script, CLIENT, VIP)).isFalse();
            ExpiryTimer.scanAfter(script, 2.1);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void an_active_connection_survives_an_idle_timeout_on_a_peer() {
        // The traffic moves from a peer to this node. The peer sees no more packets, and times the connection out.
        run(Family.V4, script -> {
            takeOver(script);
            deleteOnPeer(script, RESET_AFTER_SECONDS);
            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
        });
    }

    @Test
    void a_connection_is_reset_if_it_is_idle_on_both_nodes() {
        run(Family.V4, script -> {
            takeOver(script);
            script.advanceTime(TIMEOUT_SECONDS);
            deleteOnPeer(script, RESET_AFTER_SECONDS);
            assertIsResetByPeer(script);
        });
    }

    @Test
    void an_active_connection_is_reset_if_an_operator_deletes_it_on_a_peer() {
        run(Family.V4, script -> {
            takeOver(script);
            deleteOnPeer(script, TIMEOUT_SECONDS / 2.0);
            assertIsResetByPeer(script);
        });
    }

    /** The VIP may return at any time, and the connection's next packet would then get an RST. */
    @Test
    void an_old_master_does_not_time_out_a_connection_whose_latest_packet_went_through_a_peer() {
        run(Family.V4, script -> {
            takeOver(script);
            script.advanceTime(0.3);
            reportFromSecondOwner(script, Duration.ZERO);
            ExpiryTimer.scanAfter(script, RESET_AFTER_SECONDS);
            assertThat(isReset(script, CLIENT, VIP)).isFalse();

            script.path()
                    .process(
                            Hook.XDP, Side.CLIENTS, script.tcp(CLIENT, VIP, ACK).frame(), 0);
            ExpiryTimer.scanAfter(script, RESET_AFTER_SECONDS);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void the_owner_that_saw_the_latest_packet_resets_an_idle_connection() {
        run(Family.V4, script -> {
            takeOver(script);
            reportFromSecondOwner(script, Duration.ofSeconds(10));
            ExpiryTimer.scanAfter(script, RESET_AFTER_SECONDS);
            assertThat(isReset(script, CLIENT, VIP)).isTrue();
        });
    }

    private static void reportFromSecondOwner(PacketScript script, Duration idle) {
        Duration ownershipMargin = Duration.ofSeconds(2); // added by ReplicatedFlows
        FlowRecord flow = PeerFlows.withIdle(
                PeerFlows.flow(script.family(), CLIENT, VIP, TARGET, TCP), idle.plus(ownershipMargin));
        assertThat(script.path().replicas().put(PeerFlows.PEER, List.of(flow)).kept())
                .hasSize(1);
    }

    private static void takeOver(PacketScript script) {
        script.setPooling(resetOnIdle(TIMEOUT_SECONDS));
        script.addReplica(TCP);
        Packet data = script.tcp(CLIENT, VIP, ACK);
        script.fromClient(data).promoting(TARGET).sent(script.forwarded(data));
    }

    private static void deleteOnPeer(PacketScript script, double idleSeconds) {
        FlowRecord flow =
                PeerFlows.withIdle(PeerFlows.flow(script.family(), CLIENT, VIP, TARGET, TCP), Duration.ofMillis((long)
                        (idleSeconds * 1000)));
        script.path()
                .replicas()
                .remove(PeerFlows.PEER, List.of(flow.withCloseFlags(new CloseFlags(CloseFlags.DELETED))));
    }

    private static void assertIsResetByPeer(PacketScript script) {
        script.path().disableChecksumOffload(true);
        Packet data = script.tcp(CLIENT, VIP, ACK);
        script.fromClient(data).replied(Reason.ENDED, SnatConnection.reset(data));
    }

    static Pooling resetOnIdle(int timeoutSeconds) {
        return Pooling.NONE.withOptions(new ProxyOptions(timeoutSeconds, 0, 0, 0, 0, 0, true));
    }

    private static void keepIdleConnections(PacketScript script, int proxy) {
        BpfMap map = script.path().objects().map(MapShape.PROXY_OPTIONS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment options = PoolAbi.ProxyOptions.LAYOUT.allocate(arena);
            map.lookup(SetupWriter.intSegment(proxy, arena), options);
            PoolAbi.ProxyOptions.RESETS_IDLE.set(options, 0);
            map.update(SetupWriter.intSegment(proxy, arena), options);
        }
    }

    /** Whether the idle timeout has reset the connection. Throws if the connection is not in the flow table. */
    private static boolean isReset(PacketScript script, Role client, Role vip) {
        return (script.flow(client, vip, TCP).orElseThrow().flags() & TIMED_OUT_FLAGS) == TIMED_OUT_FLAGS;
    }

    /** Reads all events from the ring buffer, and returns their flow flags grouped by event type. */
    private static Map<Integer, List<Integer>> flagsOfEvents(PacketScript script) {
        Map<Integer, List<Integer>> flags = new HashMap<>();
        try (RingBuffer ring = new RingBuffer(script.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> flags.computeIfAbsent(NodeAbi.Event.TYPE.getInt(event), _ -> new ArrayList<>())
                            .add(NodeAbi.Event.FLAGS.getInt(event)),
                    Integer.MAX_VALUE);
        }
        return flags;
    }
}
