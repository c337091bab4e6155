// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.ROUTER;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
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
    record DsrClient(PacketScript script, DsrVariant variant) {

        static DsrClient of(PacketScript script, DsrVariant variant) {
            DsrClient dsr = new DsrClient(script, variant);
            script.setModes(variant.modes());
            dsr.setTarget(TARGET);
            return dsr;
        }

        void setTarget(Role target) {
            script.configure(setup -> variant.withTarget(setup, script.family(), target));
        }

        void switchToNat() {
            script.setTargets(TARGET);
            script.setModes(Modes.of());
        }

        Step send(Packet packet) {
            return script.fromClient(packet).withTargetsOf(variant.outerFamily(script.family()));
        }

        void assertReaches(Role target, Packet packet) {
            assertReaches(target, packet, step -> step);
        }

        void assertReaches(Role target, Packet packet, UnaryOperator<Step> expectations) {
            Step step = expectations.apply(send(packet));
            step.sentTo(target, packet, variant.expectedFrame(packet, target, Modes.HOST, step.outputFrame()));
        }

        void connect(Role client, Role target) {
            assertReaches(target, script.syn(client, VIP), step -> step.counting(target, Count.SYNS));
            assertReaches(
                    target,
                    script.tcp(client, VIP, ACK),
                    step -> step.counting(target, Count.HANDSHAKES).confirming(target));
        }
    }

    static List<Row> all() {
        return DsrVariant.ALL.stream()
                .flatMap(variant -> Stream.concat(connections(variant).stream(), others(variant).stream()))
                .toList();
    }

    private static void closeAndReopenBeyondLimit(DsrClient dsr) {
        PacketScript script = dsr.script();
        script.configure(setup -> setup.withMaxFlows(1));
        dsr.connect(OTHER_CLIENT, TARGET);
        dsr.assertReaches(TARGET, script.syn(CLIENT, VIP), step -> step.counting(Count.SYNS));
        dsr.assertReaches(
                TARGET,
                script.tcp(CLIENT, VIP, ACK),
                step -> step.counting(Count.HANDSHAKES).withReason(Reason.TABLE_FULL));
        assertThat(script.path().halfOpenForDrain(TARGET)).isOne();

        dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, FIN | ACK), step -> step.withReason(Reason.TABLE_FULL));
        dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK), step -> step.withReason(Reason.TABLE_FULL));
        assertThat(script.path().halfOpenForDrain(TARGET)).as("after the FIN").isZero();

        dsr.assertReaches(TARGET, script.syn(CLIENT, VIP), step -> step.withReason(Reason.TABLE_FULL));
        assertThat(script.path().halfOpenForDrain(TARGET))
                .as("after a new SYN from the same port")
                .isOne();

        dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, RST));
        assertThat(script.path().halfOpenForDrain(TARGET))
                .as("after an RST, which the target may ignore")
                .isOne();

        dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, FIN | ACK), step -> step.withReason(Reason.TABLE_FULL));
        dsr.setTarget(OTHER_TARGET);
        script.configure(setup -> setup.withholding(false, TARGET));
        dsr.assertReaches(OTHER_TARGET, script.syn(CLIENT, VIP), step -> step.counting(OTHER_TARGET, Count.SYNS));
    }

    private static Row row(DsrVariant variant, String name, Consumer<DsrClient> test) {
        return Row.of("direct return, " + variant + ": " + name, script -> test.accept(DsrClient.of(script, variant)));
    }

    private static List<Row> connections(DsrVariant variant) {
        return List.of(
                row(
                        variant,
                        "the ACK after a SYN establishes a connection, which keeps its target and its mode",
                        dsr -> {
                            PacketScript script = dsr.script();
                            dsr.connect(CLIENT, TARGET);
                            dsr.setTarget(OTHER_TARGET);
                            dsr.connect(OTHER_CLIENT, OTHER_TARGET);
                            dsr.switchToNat();
                            for (int i = 0; i < 2; i++) { // the second packet takes the fast path
                                dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK));
                            }
                        }),
                row(variant, "an ACK that does not follow the SYN establishes nothing", dsr -> {
                    PacketScript script = dsr.script();
                    dsr.assertReaches(TARGET, script.syn(CLIENT, VIP), step -> step.counting(Count.SYNS));
                    dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK, CLIENT_ISN + 100_000, 1));
                }),
                row(
                                variant,
                                "a packet without a record reaches the target of its hash, and one a second later establishes it",
                                dsr -> {
                                    PacketScript script = dsr.script();
                                    dsr.assertReaches(
                                            TARGET,
                                            script.tcp(CLIENT, VIP, ACK),
                                            step -> step.withReason(Reason.PICKED_UP));
                                    dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK));
                                    script.advanceTime(2);
                                    dsr.assertReaches(
                                            TARGET, script.tcp(CLIENT, VIP, ACK), step -> step.confirming(TARGET));
                                })
                        .counting(Reason.PICKED_UP),
                row(variant, "a connection that is picked up and closed within a second never counts as open", dsr -> {
                            PacketScript script = dsr.script();
                            dsr.assertReaches(
                                    TARGET, script.tcp(CLIENT, VIP, ACK), step -> step.withReason(Reason.PICKED_UP));
                            dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, FIN | ACK));
                            script.advanceTime(2);
                            dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK), step -> step.confirming(TARGET));
                            assertThat(script.flow(CLIENT, VIP, Transport.TCP)
                                            .orElseThrow()
                                            .flags())
                                    .isEqualTo(CloseFlags.CLIENT_FIN | CloseFlags.TARGET_FIN);
                        })
                        .counting(Reason.PICKED_UP),
                row(
                        variant,
                        "packets still pass after the client's FIN, and the port's next connection gets its own target",
                        dsr -> {
                            PacketScript script = dsr.script();
                            dsr.connect(CLIENT, TARGET);
                            dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, FIN | ACK));
                            dsr.setTarget(OTHER_TARGET);
                            dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK));
                            dsr.assertReaches(
                                    OTHER_TARGET,
                                    script.syn(CLIENT, VIP),
                                    step -> step.counting(OTHER_TARGET, Count.SYNS));
                            dsr.assertReaches(
                                    OTHER_TARGET,
                                    script.tcp(CLIENT, VIP, ACK),
                                    step -> step.ending(TARGET)
                                            .counting(OTHER_TARGET, Count.HANDSHAKES)
                                            .confirming(OTHER_TARGET));
                        }),
                row(variant, "unverified connections get half of the table, and leave the rest to other modes", dsr -> {
                            PacketScript script = dsr.script();
                            // Treat the table as nearly full at three flows.
                            script.configure(setup -> setup.withHighWatermark(3));
                            dsr.connect(CLIENT, TARGET);
                            dsr.connect(OTHER_CLIENT, TARGET);
                            dsr.assertReaches(TARGET, script.syn(FAR_CLIENT, VIP), step -> step.counting(Count.SYNS));
                            dsr.assertReaches(
                                    TARGET,
                                    script.tcp(FAR_CLIENT, VIP, ACK),
                                    step -> step.counting(Count.HANDSHAKES).withReason(Reason.TABLE_FULL));
                            dsr.switchToNat();
                            script.handshake(ROUTER, VIP, TARGET);
                            dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK));
                        })
                        .counting(Reason.TABLE_FULL),
                row(
                                variant,
                                "after its FIN, a connection beyond the table's limit blocks neither a drain nor its client's port",
                                DirectReturnRows::closeAndReopenBeyondLimit)
                        .counting(Reason.TABLE_FULL),
                row(variant, "connections get the whole table if no proxy has another mode", dsr -> {
                            PacketScript script = dsr.script();
                            script.configure(setup -> setup.withHighWatermark(3).withMaxFlows(4));
                            BpfMap map = script.path().objects().map(MapShape.SETTINGS);
                            MemorySegment settings = map.get(0);
                            NodeAbi.Settings.FLAGS.set(
                                    settings, NodeAbi.Settings.FLAGS.get(settings) | NodeAbi.SETTINGS_ONLY_DSR);
                            map.put(0, settings);
                            List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT, ROUTER)
                                    .forEach(client -> dsr.connect(client, TARGET));
                            dsr.assertReaches(
                                    TARGET, script.syn(Role.SERVER_ROUTER, VIP), step -> step.counting(Count.SYNS));
                            dsr.assertReaches(
                                    TARGET,
                                    script.tcp(Role.SERVER_ROUTER, VIP, ACK),
                                    step -> step.counting(Count.HANDSHAKES).withReason(Reason.TABLE_FULL));
                        })
                        .counting(Reason.TABLE_FULL),
                row(variant, "a replicated connection keeps its mode, whatever the listener's mode is", dsr -> {
                            PacketScript script = dsr.script();
                            dsr.switchToNat();
                            FlowRecord flow = variant.applyTo(
                                    SnatConnection.defaults(script).toReplica(), OTHER_TARGET);
                            assertThat(script.path()
                                            .replicas()
                                            .put(PeerFlows.PEER, List.of(flow))
                                            .stored())
                                    .isEqualTo(1);
                            dsr.assertReaches(
                                    OTHER_TARGET, script.tcp(CLIENT, VIP, ACK), step -> step.promoting(OTHER_TARGET));
                        })
                        .counting(Reason.PROMOTED));
    }

    private static List<Row> others(DsrVariant variant) {
        return List.of(
                row(variant, "packets from the target's own address to the client are not translated", dsr -> {
                            dsr.connect(CLIENT, TARGET);
                            dsr.script()
                                    .fromTarget(dsr.script().tcp(TARGET, CLIENT, ACK))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                row(
                        variant,
                        "all fragments go to the target of the first fragment",
                        dsr -> dsr.script()
                                .udp(CLIENT, VIP, 100)
                                .fragments(64)
                                .forEach(fragment -> dsr.assertReaches(TARGET, fragment))),
                row(variant, "an error reaches the target of the quoted connection, also without a record", dsr -> {
                    PacketScript script = dsr.script();
                    dsr.connect(CLIENT, TARGET);
                    dsr.setTarget(OTHER_TARGET);
                    dsr.assertReaches(TARGET, FullNatRows.error(script, ROUTER, VIP, script.tcp(VIP, CLIENT, ACK)));
                    dsr.assertReaches(
                            OTHER_TARGET, FullNatRows.error(script, ROUTER, VIP, script.tcp(VIP, FAR_CLIENT, ACK)));
                }),
                row(variant, "an oversized ACK completes the handshake, and its sender gets an ICMP error", dsr -> {
                            PacketScript script = dsr.script();
                            dsr.setTarget(LOW_MTU_TARGET);
                            dsr.assertReaches(
                                    LOW_MTU_TARGET,
                                    script.syn(CLIENT, VIP),
                                    step -> step.counting(LOW_MTU_TARGET, Count.SYNS));
                            int mtu = 1400 - variant.overheadBytes(script.family());
                            byte[] data = new byte[mtu + 1 - (script.isV4() ? 40 : 60)];
                            Packet large = script.tcp(CLIENT, VIP, ACK)
                                    .with(new Transport.Tcp(
                                            CLIENT.port(), VIP.port(), ACK, CLIENT_ISN + 1, 1, new byte[0], data));
                            script.injectResized(() -> dsr.send(large))
                                    .counting(LOW_MTU_TARGET, Count.HANDSHAKES)
                                    .confirming(LOW_MTU_TARGET)
                                    .counting(LOW_MTU_TARGET, Count.PACKETS_FORWARD)
                                    .counting(LOW_MTU_TARGET, Count.BYTES_FORWARD, large.ipBytes().length)
                                    .replied(
                                            Reason.TOO_BIG,
                                            FullNatRows.icmpErrorFrame(
                                                    large, script.isV4() ? 3 : 2, script.isV4() ? 4 : 0, mtu));
                        })
                        .counting(Reason.TOO_BIG),
                row(variant, "the sender of an oversized packet gets an ICMP error with the MTU", dsr -> {
                            PacketScript script = dsr.script();
                            dsr.setTarget(LOW_MTU_TARGET);
                            int mtu = 1400 - variant.overheadBytes(script.family());
                            Packet large = script.udp(CLIENT, VIP, mtu + 1 - (script.isV4() ? 28 : 48));
                            script.injectResized(() -> dsr.send(large))
                                    .counting(LOW_MTU_TARGET, Count.PACKETS_FORWARD)
                                    .counting(LOW_MTU_TARGET, Count.BYTES_FORWARD, large.ipBytes().length)
                                    .replied(
                                            Reason.TOO_BIG,
                                            FullNatRows.icmpErrorFrame(
                                                    large, script.isV4() ? 3 : 2, script.isV4() ? 4 : 0, mtu));
                        })
                        .counting(Reason.TOO_BIG));
    }
}
