package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOW_MTU_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.UDP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;

/** Test cases for fragmented datagrams, where only the first fragment contains the ports. */
final class FragmentRows {

    private static final int FRAGMENT_BYTES = 512;
    private static final int FRAGMENT_TIMEOUT_SECONDS = 60;

    private FragmentRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("all fragments of a client's datagram go to one target", script -> {
                    Packet datagram = script.udp(CLIENT, VIP, 1400);
                    assertFragmentsForwarded(script, datagram);
                    assertThat(script.halfOpen(CLIENT, VIP, UDP).orElseThrow().state())
                            .as("later fragments do not count as a second datagram")
                            .isEqualTo(State.UDP_NEW);
                }),
                Row.of("all fragments of a datagram of a confirmed flow go to its target", script -> {
                    script.establishUdp();
                    script.setTargets(Role.OTHER_TARGET);
                    assertFragmentsForwarded(script, script.udp(CLIENT, VIP, 1400));
                }),
                Row.of("all fragments of a target's datagram come from the VIP", script -> {
                            script.establishUdp();
                            Packet datagram = script.udp(TARGET, CLIENT, 1400);
                            List<Packet> expected = datagram.withSource(VIP).fragments(FRAGMENT_BYTES);
                            List<Packet> fragments = datagram.fragments(FRAGMENT_BYTES);
                            for (int i = 0; i < fragments.size(); i++) {
                                Packet expectedFragment = expected.get(i);
                                script.expectSent(
                                        script.fromTarget(fragments.get(i)),
                                        script.hook() == Hook.EGRESS
                                                ? expectedFragment
                                                : expectedFragment.routed(Side.CLIENTS, CLIENT));
                            }
                        })
                        .atAllHooks(),
                Row.of(
                                "if some fragments exceed the path MTU, all go to the stack, which may reassemble them",
                                script -> {
                                    script.setTargets(LOW_MTU_TARGET);
                                    Packet datagram = script.udp(CLIENT, VIP, 1600);
                                    List<Packet> translated = datagram.withDestination(LOW_MTU_TARGET)
                                            .fragments(Side.LOW_MTU.mtu());
                                    List<Packet> fragments = datagram.fragments(Side.LOW_MTU.mtu());
                                    for (int i = 0; i < fragments.size(); i++) {
                                        script.fromClient(fragments.get(i))
                                                .rewritten(Reason.MTU_EXCEEDED, translated.get(i));
                                    }
                                })
                        .in(Family.V4)
                        .counting(Reason.MTU_EXCEEDED),
                Row.of("a late fragmented reply confirms the flow with its first fragment", script -> {
                            script.sendRequest(script.udp(CLIENT, VIP));
                            script.advanceTime(1.1);
                            Packet datagram = script.udp(TARGET, CLIENT, 1000);
                            Packet first = datagram.fragments(FRAGMENT_BYTES).getFirst();
                            Packet expectedFragment = datagram.withSource(VIP)
                                    .fragments(FRAGMENT_BYTES)
                                    .getFirst();
                            script.expectSent(
                                    script.fromTarget(first).confirming(TARGET),
                                    script.hook() == Hook.EGRESS
                                            ? expectedFragment
                                            : expectedFragment.routed(Side.CLIENTS, CLIENT));
                        })
                        .atAllHooks(),
                Row.of("a later fragment whose first one was not seen passes", script -> {
                            Packet datagram = script.udp(CLIENT, VIP, 1400);
                            script.inject(
                                            Side.CLIENTS,
                                            datagram.fragments(FRAGMENT_BYTES).get(1))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                            script.inject(
                                            Side.CLIENTS,
                                            datagram.fragments(FRAGMENT_BYTES).getLast())
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                        })
                        .atAllHooks()
                        .counting(Reason.FRAGMENT_UNKNOWN),
                Row.of("a later fragment that comes before the first one is queued", script -> {
                            script.path().enableFragmentQueue();
                            Packet early = script.udp(CLIENT, VIP, 1400)
                                    .fragments(FRAGMENT_BYTES)
                                    .get(1);
                            script.fromClient(early).queued();
                            Packet reply = script.udp(TARGET, CLIENT, 1400)
                                    .fragments(FRAGMENT_BYTES)
                                    .get(1);
                            script.injectAt(script.hook().forClients(), Side.SERVERS, reply.frame())
                                    .queued();
                        })
                        .counting(Reason.FRAGMENT_EARLY),
                Row.of("all fragments of a datagram that is not ours pass for the same reason", script -> {
                            script.path().enableFragmentQueue();
                            for (Packet fragment :
                                    script.udp(CLIENT, OTHER_VIP, 1400).fragments(FRAGMENT_BYTES)) {
                                script.inject(Side.CLIENTS, fragment).passed(Reason.NOT_SERVICE);
                            }
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_SERVICE),
                Row.of("all fragments of a datagram that no target can take are dropped", script -> {
                            script.setTargets();
                            for (Packet fragment : script.udp(CLIENT, VIP, 1400).fragments(FRAGMENT_BYTES)) {
                                script.fromClient(fragment).dropped(Reason.NO_TARGET);
                            }
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("a fragment of another datagram is not matched to this one", script -> {
                            Packet datagram = script.udp(CLIENT, VIP, 1400);
                            Packet first = datagram.fragments(FRAGMENT_BYTES).getFirst();
                            script.fromClient(first)
                                    .sent(datagram.withDestination(TARGET)
                                            .fragments(FRAGMENT_BYTES)
                                            .getFirst()
                                            .routed(Side.SERVERS, TARGET));
                            script.fromClient(datagram.withIdentification(0x4321)
                                            .fragments(FRAGMENT_BYTES)
                                            .get(1))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                            script.fromClient(datagram.withSource(Role.OTHER_CLIENT)
                                            .fragments(FRAGMENT_BYTES)
                                            .get(1))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                        })
                        .counting(Reason.FRAGMENT_UNKNOWN),
                Row.of("a first fragment is forgotten after a minute", script -> {
                            Packet datagram = script.udp(CLIENT, VIP, 1400);
                            List<Packet> expected =
                                    datagram.withDestination(TARGET).fragments(FRAGMENT_BYTES);
                            script.fromClient(datagram.fragments(FRAGMENT_BYTES).get(0))
                                    .sent(expected.get(0).routed(Side.SERVERS, TARGET));
                            script.advanceTime(FRAGMENT_TIMEOUT_SECONDS - 1);
                            script.fromClient(datagram.fragments(FRAGMENT_BYTES).get(1))
                                    .sent(expected.get(1).routed(Side.SERVERS, TARGET));
                            script.advanceTime(1.5);
                            script.fromClient(datagram.fragments(FRAGMENT_BYTES).get(2))
                                    .passed(Reason.FRAGMENT_UNKNOWN);
                        })
                        .counting(Reason.FRAGMENT_UNKNOWN),
                Row.of("fragments of protocols that are not balanced pass", script -> {
                            Packet fragment = script.udp(CLIENT, VIP)
                                    .with(new Transport.Raw(script.isV4() ? 47 : 50, new byte[64]))
                                    .asFragment(new Packet.Fragment(64, true));
                            script.inject(Side.CLIENTS, fragment).passed(Reason.PROTOCOL);
                        })
                        .atAllHooks()
                        .counting(Reason.PROTOCOL));
    }

    private static void assertFragmentsForwarded(PacketScript script, Packet datagram) {
        List<Packet> expected = datagram.withDestination(TARGET).fragments(FRAGMENT_BYTES);
        List<Packet> fragments = datagram.fragments(FRAGMENT_BYTES);
        for (int i = 0; i < fragments.size(); i++) {
            script.fromClient(fragments.get(i)).sent(expected.get(i).routed(Side.SERVERS, TARGET));
        }
    }
}
