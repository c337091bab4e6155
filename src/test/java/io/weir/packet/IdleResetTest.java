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
class IdleResetTest extends SurroundedTest {

    private static final int TIMEOUT = 50;

    /**
     * The idle time in seconds after which a connection is reset. The data path adds one second to the timeout, because
     * it updates a flow's last-seen time at most once per second.
     */
    private static final double DUE = TIMEOUT + 1.1;

    private static final int TIMED_OUT = FlowAbi.FLOW_DELETED | FlowAbi.FLOW_TIMED_OUT;

    @ParameterizedTest
    @EnumSource(Family.class)
    void an_idle_connection_is_reset_after_its_timeout_and_not_before(Family family) {
        run(family, story -> {
            story.node(Setup::withEvents);
            story.pool(resetting(TIMEOUT));
            story.handshake();
            story.later(0.9);
            // Weir updates a flow's timestamp at most once a second. This packet comes too soon for an update, so the
            // flow will look idle for 0.9 s longer than it really is. That error must not cause an early reset.
            story.asks(story.tcp(CLIENT, VIP, ACK));
            expireAfter(story, TIMEOUT - 0.1);
            assertThat(isReset(story, CLIENT, VIP)).isFalse();

            expireAfter(story, 0.3);
            assertThat(isReset(story, CLIENT, VIP)).isTrue();
            Map<Integer, List<Integer>> events = flagsOfEvents(story);
            assertThat(events.get(NodeAbi.EVENT_CLOSED)).containsExactly(TIMED_OUT);
            assertThat(events.get(NodeAbi.EVENT_PROBE_DUE)).hasSize(1);
            assertThat(story.path().active(Setup.PROXY, Setup.index(TARGET, family)))
                    .isZero();

            story.path().forgetSums(true);
            story.path().injected();
            Packet ack = story.tcp(CLIENT, VIP, ACK);
            Packet reset = story.tcp(CLIENT, VIP, RST | ACK);
            story.client(ack).answered(Reason.ENDED, Translated.reset(ack));
            Step.assertFrames(story.path().injected(), List.of(reset));
            story.asks(reset);
        });
    }

    @Test
    void a_packet_from_either_end_restarts_the_idle_time() {
        run(Family.V4, story -> {
            story.pool(resetting(TIMEOUT));
            List.of(CLIENT, OTHER_CLIENT, Role.FAR_CLIENT).forEach(client -> story.handshake(client, VIP, TARGET));
            story.later(TIMEOUT - 1);
            story.answers(story.tcp(TARGET, CLIENT, ACK));
            story.asks(story.tcp(OTHER_CLIENT, VIP, ACK));
            expireAfter(story, TIMEOUT - 1);
            assertThat(isReset(story, CLIENT, VIP)).isFalse();
            assertThat(isReset(story, OTHER_CLIENT, VIP)).isFalse();
            assertThat(isReset(story, Role.FAR_CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void the_idle_reset_option_does_not_affect_udp_flows_or_other_proxies() {
        run(Family.V4, story -> {
            story.node(setup -> setup.with(Setup.vip(OTHER_VIP, Family.V4, Setup.OTHER_PROXY, Setup.GROUP)));
            story.pool(resetting(TIMEOUT));
            keepIdleConnections(story, Setup.OTHER_PROXY);
            story.handshake();
            story.exchange();
            story.path()
                    .pass(
                            Hook.XDP,
                            Side.CLIENTS,
                            story.syn(OTHER_CLIENT, OTHER_VIP).frame(),
                            0);
            story.path()
                    .pass(
                            Hook.XDP,
                            Side.SERVERS,
                            story.synAck(TARGET, OTHER_CLIENT).frame(),
                            0);
            story.path()
                    .pass(
                            Hook.XDP,
                            Side.CLIENTS,
                            story.tcp(OTHER_CLIENT, OTHER_VIP, ACK).frame(),
                            0);
            expireAfter(story, Setup.UDP_SECONDS + 2);
            assertThat(isReset(story, CLIENT, VIP)).isTrue();
            assertThat(story.flow(CLIENT, VIP, UDP).orElseThrow().state()).isEqualTo(State.SILENT);
            assertThat(story.flow(OTHER_CLIENT, OTHER_VIP, TCP).orElseThrow().state())
                    .isEqualTo(State.SILENT);
        });
    }

    @Test
    void the_idle_timeout_resets_half_closed_connections_but_skips_those_already_reset() {
        run(Family.V4, story -> {
            story.node(Setup::withEvents);
            story.pool(resetting(TIMEOUT));
            story.handshake();
            story.asks(story.tcp(CLIENT, VIP, FIN | ACK));
            story.handshake(OTHER_CLIENT, VIP, TARGET);
            story.asks(story.tcp(OTHER_CLIENT, VIP, RST));
            expireAfter(story, DUE);
            assertThat(isReset(story, CLIENT, VIP)).isTrue();
            assertThat(flagsOfEvents(story).get(NodeAbi.EVENT_CLOSED))
                    .containsExactlyInAnyOrder(TIMED_OUT | CloseFlags.CLIENT_FIN, CloseFlags.RESET);
        });
    }

    @Test
    void resetting_an_idle_connection_lets_a_full_target_accept_a_new_one() {
        run(Family.V4, story -> {
            story.pool(resetting(TIMEOUT).withLimits(Map.of(TARGET, 1)));
            story.node(setup -> Pooling.inTurns(setup, TARGET));
            story.handshake();
            expireAfter(story, TIMEOUT + 0.5);
            story.client(story.syn(OTHER_CLIENT, VIP)).dropped(Reason.TARGET_FULL);
            expireAfter(story, 0.6);
            story.handshake(OTHER_CLIENT, VIP, TARGET);
        });
    }

    @Test
    void a_connection_with_a_very_long_idle_timeout_is_still_reset_when_it_times_out() {
        run(Family.V4, story -> {
            int timeout = Setup.TCP_MEMORY_SECONDS + 100;
            story.pool(resetting(timeout));
            story.handshake();
            expireAfter(story, timeout + 0.5);
            expireAfter(story, 0.6);
            assertThat(isReset(story, CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void after_a_takeover_the_idle_timer_starts_with_the_next_packet() {
        run(Family.V4, story -> {
            story.pool(resetting(TIMEOUT));
            story.carriedByPeer(TCP);
            expireAfter(story, 2 * TIMEOUT);
            assertThat(story.path().shadows().claim(PeerFlows.PEER, _ -> true)).isOne();
            // This node has taken over the flow, but has seen none of its packets. They may still pass through the
            // peer, so the flow must not be reset as idle.
            expireAfter(story, 2 * TIMEOUT);
            assertThat(isReset(story, CLIENT, VIP)).isFalse();
            story.path()
                    .pass(Hook.XDP, Side.CLIENTS, story.tcp(CLIENT, VIP, ACK).frame(), 0);
            expireAfter(story, TIMEOUT - 1);
            assertThat(isReset(story, CLIENT, VIP)).isFalse();
            expireAfter(story, 2.1);
            assertThat(isReset(story, CLIENT, VIP)).isTrue();
        });
    }

    @Test
    void an_idle_timeout_on_a_peer_does_not_end_a_connection_that_is_active_on_this_node() {
        run(Family.V4, story -> {
            takeOver(story);
            deleteOnPeer(story, DUE);
            story.asks(story.tcp(CLIENT, VIP, ACK));
        });
    }

    @Test
    void a_connection_that_is_idle_on_this_node_ends_when_a_peer_resets_it() {
        run(Family.V4, story -> {
            takeOver(story);
            story.later(TIMEOUT);
            deleteOnPeer(story, DUE);
            assertIsResetByPeer(story);
        });
    }

    @Test
    void an_active_connection_is_reset_when_an_operator_deletes_it_on_a_peer() {
        run(Family.V4, story -> {
            takeOver(story);
            deleteOnPeer(story, TIMEOUT / 2.0);
            assertIsResetByPeer(story);
        });
    }

    private static void takeOver(Story story) {
        story.pool(resetting(TIMEOUT));
        story.carriedByPeer(TCP);
        Packet data = story.tcp(CLIENT, VIP, ACK);
        story.client(data).promoting(TARGET).sent(story.forwarded(data));
    }

    private static void deleteOnPeer(Story story, double idleSeconds) {
        FlowRecord flow =
                PeerFlows.idle(PeerFlows.flow(story.family(), CLIENT, VIP, TARGET, TCP), Duration.ofMillis((long)
                        (idleSeconds * 1000)));
        story.path().shadows().remove(PeerFlows.PEER, List.of(flow.withCloseFlags(new CloseFlags(CloseFlags.DELETED))));
    }

    private static void assertIsResetByPeer(Story story) {
        story.path().forgetSums(true);
        Packet data = story.tcp(CLIENT, VIP, ACK);
        story.client(data).answered(Reason.ENDED, Translated.reset(data));
    }

    private static Pooling resetting(int timeoutSeconds) {
        return Pooling.NONE.withOptions(new ProxyOptions(timeoutSeconds, 0, 0, 0, 0, 0, true));
    }

    private static void keepIdleConnections(Story story, int proxy) {
        BpfMap map = story.path().objects().map(MapShape.PROXY_OPTIONS);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment options = PoolAbi.ProxyOptions.LAYOUT.allocate(arena);
            map.lookup(Installation.number(proxy, arena), options);
            PoolAbi.ProxyOptions.RESETS_IDLE.set(options, 0);
            map.update(Installation.number(proxy, arena), options);
        }
    }

    /** Lets time pass, and waits until the expiry timer has examined all flows. */
    private static void expireAfter(Story story, double seconds) {
        story.later(seconds);
        story.path().objects().startExpiry();
        ExpiryTimer.passAll(story);
        story.path().rereadCounters();
    }

    /** Whether the idle timeout has reset the connection. Throws if the connection is not in the flow table. */
    private static boolean isReset(Story story, Role client, Role vip) {
        return (story.flow(client, vip, TCP).orElseThrow().flags() & TIMED_OUT) == TIMED_OUT;
    }

    /** Reads all events from the ring buffer, and returns their flow flags grouped by event type. */
    private static Map<Integer, List<Integer>> flagsOfEvents(Story story) {
        Map<Integer, List<Integer>> flags = new HashMap<>();
        try (RingBuffer ring = new RingBuffer(story.path().objects().map(MapShape.EVENTS))) {
            ring.consume(
                    event -> flags.computeIfAbsent(NodeAbi.Event.TYPE.getInt(event), _ -> new ArrayList<>())
                            .add(NodeAbi.Event.FLAGS.getInt(event)),
                    Integer.MAX_VALUE);
        }
        return flags;
    }
}
