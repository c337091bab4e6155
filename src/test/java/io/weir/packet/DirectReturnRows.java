// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.NARROW_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Story.CLIENT_ISN;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.linux.bpf.BpfMap;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Test cases for direct server return, with MAC rewriting and with tunnels. The data path sees only the client's
 * packets.
 */
final class DirectReturnRows {

    private DirectReturnRows() {}

    /** Sends a test case's packets with direct server return. The variant selects MAC rewriting or a tunnel. */
    record Direct(Story story, DirectWay way) {

        static Direct of(Story story, DirectWay way) {
            Direct direct = new Direct(story, way);
            story.forwardBy(way.modes());
            direct.sendTo(TARGET);
            return direct;
        }

        void sendTo(Role target) {
            story.node(setup -> way.sending(setup, story.family(), target));
        }

        void leaveMode() {
            story.weights(TARGET);
            story.forwardBy(Modes.of());
        }

        Step sends(Packet packet) {
            return story.client(packet).withTargetsOf(way.outer(story.family()));
        }

        void reaches(Role target, Packet packet) {
            reaches(target, packet, step -> step);
        }

        void reaches(Role target, Packet packet, UnaryOperator<Step> counted) {
            Step step = counted.apply(sends(packet));
            step.sentTo(target, packet, way.frame(packet, target, Modes.HOST, step.result()));
        }

        void connects(Role client, Role target) {
            reaches(target, story.syn(client, VIP), step -> step.counting(target, Count.SYNS));
            reaches(
                    target,
                    story.tcp(client, VIP, ACK),
                    step -> step.counting(target, Count.HANDSHAKES).confirming(target));
        }
    }

    static List<Row> all() {
        return DirectWay.ALL.stream()
                .flatMap(way -> Stream.concat(connections(way).stream(), others(way).stream()))
                .toList();
    }

    private static Row row(DirectWay way, String name, Consumer<Direct> tell) {
        return Row.of("direct return, " + way + ": " + name, story -> tell.accept(Direct.of(story, way)));
    }

    private static List<Row> connections(DirectWay way) {
        return List.of(
                row(
                        way,
                        "the ACK after a SYN establishes a connection, which keeps its target and its mode",
                        direct -> {
                            Story story = direct.story();
                            direct.connects(CLIENT, TARGET);
                            direct.sendTo(OTHER_TARGET);
                            direct.connects(OTHER_CLIENT, OTHER_TARGET);
                            direct.leaveMode();
                            for (int i = 0; i < 2; i++) { // the second packet takes the fast path
                                direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK));
                            }
                        }),
                row(way, "an ACK that does not follow the SYN establishes nothing", direct -> {
                    Story story = direct.story();
                    direct.reaches(TARGET, story.syn(CLIENT, VIP), step -> step.counting(Count.SYNS));
                    direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK, CLIENT_ISN + 100_000, 1));
                }),
                row(
                                way,
                                "a packet without a record reaches the target of its hash, and one a second later establishes it",
                                direct -> {
                                    Story story = direct.story();
                                    direct.reaches(
                                            TARGET, story.tcp(CLIENT, VIP, ACK), step -> step.noting(Reason.PICKED_UP));
                                    direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK));
                                    story.later(2);
                                    direct.reaches(
                                            TARGET, story.tcp(CLIENT, VIP, ACK), step -> step.confirming(TARGET));
                                })
                        .counting(Reason.PICKED_UP),
                row(way, "a connection that is picked up and closed within a second never counts as open", direct -> {
                            Story story = direct.story();
                            direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK), step -> step.noting(Reason.PICKED_UP));
                            direct.reaches(TARGET, story.tcp(CLIENT, VIP, FIN | ACK));
                            story.later(2);
                            direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK), step -> step.confirming(TARGET));
                            assertThat(story.flow(CLIENT, VIP, Transport.TCP)
                                            .orElseThrow()
                                            .flags())
                                    .isEqualTo(CloseFlags.CLIENT_FIN | CloseFlags.TARGET_FIN);
                        })
                        .counting(Reason.PICKED_UP),
                row(
                        way,
                        "packets still pass after the client's FIN, and the port's next connection gets its own target",
                        direct -> {
                            Story story = direct.story();
                            direct.connects(CLIENT, TARGET);
                            direct.reaches(TARGET, story.tcp(CLIENT, VIP, FIN | ACK));
                            direct.sendTo(OTHER_TARGET);
                            direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK));
                            direct.reaches(
                                    OTHER_TARGET,
                                    story.syn(CLIENT, VIP),
                                    step -> step.counting(OTHER_TARGET, Count.SYNS));
                            direct.reaches(
                                    OTHER_TARGET,
                                    story.tcp(CLIENT, VIP, ACK),
                                    step -> step.ending(TARGET)
                                            .counting(OTHER_TARGET, Count.HANDSHAKES)
                                            .confirming(OTHER_TARGET));
                        }),
                row(way, "unverified connections get half of the table, and leave the rest to other modes", direct -> {
                            Story story = direct.story();
                            // Make the flow table count as nearly full once it holds three flows.
                            story.node(setup -> setup.withHighWatermark(3));
                            direct.connects(CLIENT, TARGET);
                            direct.connects(OTHER_CLIENT, TARGET);
                            direct.reaches(TARGET, story.syn(FAR_CLIENT, VIP), step -> step.counting(Count.SYNS));
                            direct.reaches(
                                    TARGET,
                                    story.tcp(FAR_CLIENT, VIP, ACK),
                                    step -> step.counting(Count.HANDSHAKES).noting(Reason.TABLE_FULL));
                            direct.leaveMode();
                            story.handshake(ROUTER, VIP, TARGET);
                            direct.reaches(TARGET, story.tcp(CLIENT, VIP, ACK));
                        })
                        .counting(Reason.TABLE_FULL),
                row(way, "connections get the whole table if no proxy has another mode", direct -> {
                            Story story = direct.story();
                            story.node(setup -> setup.withHighWatermark(3).withFull(4));
                            BpfMap map = story.path().objects().map(MapShape.SETTINGS);
                            MemorySegment settings = map.get(0);
                            NodeAbi.Settings.FLAGS.set(
                                    settings, NodeAbi.Settings.FLAGS.get(settings) | NodeAbi.SETTINGS_ONLY_DSR);
                            map.put(0, settings);
                            List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT, ROUTER)
                                    .forEach(client -> direct.connects(client, TARGET));
                            direct.reaches(
                                    TARGET, story.syn(Role.SERVER_ROUTER, VIP), step -> step.counting(Count.SYNS));
                            direct.reaches(
                                    TARGET,
                                    story.tcp(Role.SERVER_ROUTER, VIP, ACK),
                                    step -> step.counting(Count.HANDSHAKES).noting(Reason.TABLE_FULL));
                        })
                        .counting(Reason.TABLE_FULL),
                row(way, "a replicated connection keeps its mode, whatever the listener's mode is", direct -> {
                            Story story = direct.story();
                            direct.leaveMode();
                            FlowRecord flow = way.of(Translated.usual(story).asPeerHasIt(), OTHER_TARGET);
                            assertThat(story.path()
                                            .shadows()
                                            .put(PeerFlows.PEER, List.of(flow))
                                            .stored())
                                    .isEqualTo(1);
                            direct.reaches(
                                    OTHER_TARGET, story.tcp(CLIENT, VIP, ACK), step -> step.promoting(OTHER_TARGET));
                        })
                        .counting(Reason.PROMOTED));
    }

    private static List<Row> others(DirectWay way) {
        return List.of(
                row(way, "packets from the target's own address to the client are not translated", direct -> {
                            direct.connects(CLIENT, TARGET);
                            direct.story()
                                    .target(direct.story().tcp(TARGET, CLIENT, ACK))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                row(
                        way,
                        "all fragments go to the target of the first fragment",
                        direct -> direct.story()
                                .udp(CLIENT, VIP, 100)
                                .pieces(64)
                                .forEach(piece -> direct.reaches(TARGET, piece))),
                row(way, "an error reaches the target of the quoted connection, also without a record", direct -> {
                    Story story = direct.story();
                    direct.connects(CLIENT, TARGET);
                    direct.sendTo(OTHER_TARGET);
                    direct.reaches(TARGET, FullNatRows.error(story, ROUTER, VIP, story.tcp(VIP, CLIENT, ACK)));
                    direct.reaches(
                            OTHER_TARGET, FullNatRows.error(story, ROUTER, VIP, story.tcp(VIP, FAR_CLIENT, ACK)));
                }),
                row(way, "an oversized ACK completes the handshake, and its sender gets an ICMP error", direct -> {
                            Story story = direct.story();
                            direct.sendTo(NARROW_TARGET);
                            direct.reaches(
                                    NARROW_TARGET,
                                    story.syn(CLIENT, VIP),
                                    step -> step.counting(NARROW_TARGET, Count.SYNS));
                            int mtu = 1400 - way.overhead(story.family());
                            byte[] data = new byte[mtu + 1 - (story.v4() ? 40 : 60)];
                            Packet large = story.tcp(CLIENT, VIP, ACK)
                                    .with(new Transport.Tcp(
                                            CLIENT.port(), VIP.port(), ACK, CLIENT_ISN + 1, 1, new byte[0], data));
                            direct.sends(large)
                                    .counting(NARROW_TARGET, Count.HANDSHAKES)
                                    .confirming(NARROW_TARGET)
                                    .counting(NARROW_TARGET, Count.PACKETS_FORWARD)
                                    .counting(NARROW_TARGET, Count.BYTES_FORWARD, large.network().length)
                                    .answered(
                                            Reason.TOO_BIG,
                                            FullNatRows.icmp(large, story.v4() ? 3 : 2, story.v4() ? 4 : 0, mtu));
                        })
                        .counting(Reason.TOO_BIG),
                row(way, "the sender of an oversized packet gets an ICMP error with the MTU", direct -> {
                            Story story = direct.story();
                            direct.sendTo(NARROW_TARGET);
                            int mtu = 1400 - way.overhead(story.family());
                            Packet large = story.udp(CLIENT, VIP, mtu + 1 - (story.v4() ? 28 : 48));
                            direct.sends(large)
                                    .counting(NARROW_TARGET, Count.PACKETS_FORWARD)
                                    .counting(NARROW_TARGET, Count.BYTES_FORWARD, large.network().length)
                                    .answered(
                                            Reason.TOO_BIG,
                                            FullNatRows.icmp(large, story.v4() ? 3 : 2, story.v4() ? 4 : 0, mtu));
                        })
                        .counting(Reason.TOO_BIG));
    }
}
