package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.packet.Counters.Count;
import io.weir.packet.Packet.Extension;
import io.weir.stats.Reason;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Test cases for packets that the data path ignores or drops. */
final class RefusalRows {

    private static final int GRE = 47;
    private static final int NO_NEXT_HEADER = 59;

    private RefusalRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a frame that is not IP passes", script -> {
                            byte[] arp = script.syn(CLIENT, VIP).frame();
                            arp[12] = 0x08;
                            arp[13] = 0x06;
                            script.injectAt(script.hook(), Side.CLIENTS, arp)
                                    .withWrongChecksums()
                                    .passed(Reason.NOT_IP);
                            byte[] threeTags =
                                    script.syn(CLIENT, VIP).tagged(1, 2, 3).frame();
                            script.injectAt(script.hook(), Side.CLIENTS, threeTags)
                                    .passed(Reason.NOT_IP);
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_IP),
                Row.of("a frame for another host's MAC passes, whatever is in it", script -> {
                            Mac other = new Mac(0x0200_0000_ffffL);
                            script.fromClient(script.syn(CLIENT, VIP).with(other, CLIENT.mac()))
                                    .passed(Reason.OTHER_STATION);
                            script.handshake();
                            script.fromClient(script.tcp(CLIENT, VIP, ACK).with(other, CLIENT.mac()))
                                    .passed(Reason.OTHER_STATION);
                            script.fromTarget(script.tcp(TARGET, CLIENT, ACK).with(other, TARGET.mac()))
                                    .passed(Reason.OTHER_STATION);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                        })
                        .counting(Reason.OTHER_STATION),
                Row.of("a packet without a listener or a flow passes", script -> {
                            script.inject(Side.CLIENTS, script.syn(CLIENT, OTHER_VIP))
                                    .passed(Reason.NOT_SERVICE);
                            script.inject(Side.CLIENTS, script.udp(TARGET, CLIENT))
                                    .passed(Reason.NOT_SERVICE);
                            script.inject(Side.SERVERS, script.tcp(TARGET, CLIENT, ACK))
                                    .passed(Reason.NOT_SERVICE);
                            script.inject(
                                            Side.CLIENTS,
                                            script.syn(CLIENT, VIP).withDestination(VIP.address(script.family()), 81))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .atAllHooks()
                        .counting(Reason.NOT_SERVICE),
                Row.of("packets to other addresses pass if all listeners have addresses", script -> {
                            for (int i = 0; i < 2; i++) {
                                script.configure(setup -> setup.withListeners(
                                        List.of(Setup.vipListener(VIP, script.family(), Setup.PROXY, Setup.GROUP))));
                            }
                            script.inject(Side.CLIENTS, script.syn(CLIENT, OTHER_VIP))
                                    .passed(Reason.NOT_SERVICE);
                            script.inject(Side.CLIENTS, script.tcp(CLIENT, OTHER_VIP, ACK))
                                    .passed(Reason.NOT_SERVICE);
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of("at egress, client packets are not translated", script -> {
                            script.inject(Side.CLIENTS, script.syn(CLIENT, VIP)).passed(Reason.NOT_SERVICE);
                            script.handshake();
                            script.inject(Side.CLIENTS, script.tcp(CLIENT, VIP, ACK))
                                    .passed(Reason.NOT_SERVICE);
                        })
                        .at(Hook.EGRESS)
                        .counting(Reason.NOT_SERVICE),
                Row.of("an interface listener ignores broadcast and multicast packets", script -> {
                            Packet datagram = script.udp(CLIENT, NON_VIP);
                            Mac broadcast = new Mac(0xffff_ffff_ffffL);
                            script.fromClient(datagram.with(broadcast, CLIENT.mac()))
                                    .passed(Reason.NOT_UNICAST);
                            for (String address :
                                    script.isV4() ? List.of("224.0.0.251", "255.255.255.255") : List.of("ff02::fb")) {
                                script.fromClient(datagram.withDestination(IpAddress.parse(address), NON_VIP.port()))
                                        .passed(Reason.NOT_UNICAST);
                            }
                            script.sendRequest(datagram);
                        })
                        .counting(Reason.NOT_UNICAST),
                Row.of("a packet to a VIP is forwarded even if sent to a multicast MAC", script -> {
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn.with(new Mac(0x0300_5e00_0001L), CLIENT.mac()))
                            .counting(Counters.Count.SYNS)
                            .sent(script.forwarded(syn));
                }),
                Row.of("a TCP listener ignores UDP", script -> {
                            script.configure(setup -> setup.withListeners(List.of(new Listener(
                                    Optional.of(VIP.address(script.family())),
                                    Side.CLIENTS,
                                    VIP.port(),
                                    Set.of(Protocol.TCP),
                                    Setup.PROXY,
                                    Setup.GROUP,
                                    false,
                                    true))));
                            script.fromClient(script.udp(CLIENT, VIP)).passed(Reason.NOT_SERVICE);
                            script.fromClient(script.syn(CLIENT, NON_VIP)).passed(Reason.NOT_SERVICE);
                        })
                        .counting(Reason.NOT_SERVICE),
                Row.of(
                                "a tagged packet does not match the listener of the underlying interface",
                                script -> script.fromClient(
                                                script.syn(CLIENT, NON_VIP).tagged(7))
                                        .passed(Reason.NOT_SERVICE))
                        .counting(Reason.NOT_SERVICE),
                Row.of("protocols that are not balanced pass", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            script.inject(Side.CLIENTS, syn.with(new Transport.Raw(GRE, new byte[30])))
                                    .passed(Reason.PROTOCOL);
                            script.inject(
                                            Side.CLIENTS,
                                            syn.with(new Transport.Icmp(
                                                    script.family(), script.isV4() ? 8 : 128, 0, 0, new byte[30])))
                                    .passed(Reason.PROTOCOL);
                            int other = script.isV4() ? Transport.ICMPV6 : Transport.ICMP;
                            script.inject(Side.CLIENTS, syn.with(new Transport.Raw(other, new byte[30])))
                                    .withWrongChecksums()
                                    .passed(Reason.PROTOCOL);
                        })
                        .atAllHooks()
                        .counting(Reason.PROTOCOL),
                Row.of(
                                "a packet without a transport header passes",
                                script -> script.inject(
                                                Side.CLIENTS,
                                                script.syn(CLIENT, VIP)
                                                        .with(new Transport.Raw(NO_NEXT_HEADER, new byte[30])))
                                        .passed(Reason.PROTOCOL))
                        .in(Family.V6)
                        .atAllHooks()
                        .counting(Reason.PROTOCOL),
                Row.of("truncated headers pass", script -> {
                            byte[] frame = script.syn(CLIENT, VIP).frame();
                            int network = script.isV4() ? 20 : 40;
                            // Keep at least the IP header, because the kernel does not pass shorter packets to a TC
                            // program.
                            for (int length : new int[] {14 + network, 14 + network + 19, frame.length - 1}) {
                                expectTruncated(script, Arrays.copyOf(frame, length));
                            }
                        })
                        .atAllHooks()
                        .counting(Reason.TRUNCATED),
                Row.of("headers with invalid lengths pass", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            int network = 14;
                            int transport = network + (script.isV4() ? 20 : 40);
                            expectTruncated(
                                    script, patched(syn, network, script.isV4() ? 0x65 : 0x40)); // the wrong IP version
                            expectTruncated(script, patched(syn, transport + 12, 0x40)); // a TCP header of 16 bytes
                            expectTruncated(
                                    script,
                                    patched(script.udp(CLIENT, VIP), transport + 5, 7)); // a datagram of 7 bytes
                            expectTruncated(
                                    script,
                                    patched(syn, network + (script.isV4() ? 2 : 4), 1)); // IP length beyond the frame
                            if (script.isV4()) {
                                expectTruncated(script, patched(syn, network, 0x44)); // an IP header of 16 bytes
                                expectTruncated(
                                        script, patched(syn, network + 3, 19)); // IP length 19, shorter than the header
                            }
                        })
                        .atAllHooks()
                        .counting(Reason.TRUNCATED),
                Row.of("a transport header after the end of the IP packet is ignored", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            int length = script.isV4() ? 14 + 3 : 14 + 5;
                            expectTruncated(script, patched(syn, length, script.isV4() ? 39 : 19));
                            expectTruncated(script, patched(script.udp(CLIENT, VIP), length, script.isV4() ? 27 : 7));
                        })
                        .atAllHooks()
                        .counting(Reason.TRUNCATED),
                Row.of("extension headers that must not be translated pass", script -> {
                            Packet syn = script.syn(CLIENT, VIP);
                            Extension[] tooManyHeaders = new Extension[7];
                            Arrays.fill(tooManyHeaders, ForwardRows.padding(Packet.DESTINATION));
                            expectExtensionPassed(script, syn.withExtensions(tooManyHeaders));
                            expectExtensionPassed(
                                    script, syn.withExtensions(new Extension(Packet.AUTHENTICATION, new byte[22])));
                            expectExtensionPassed(
                                    script,
                                    syn.withExtensions(new Extension(Packet.ROUTING, new byte[] {4, 1, 0, 0, 0, 0})));
                        })
                        .in(Family.V6)
                        .at(Hook.XDP)
                        .counting(Reason.EXTENSION_HEADER),
                Row.of(
                                "extension headers that must not be translated pass at TC, which reads less of a packet",
                                script -> {
                                    Packet syn = script.syn(CLIENT, VIP);
                                    expectExtensionPassed(
                                            script,
                                            syn.withExtensions(new Extension(Packet.AUTHENTICATION, new byte[22])));
                                    expectExtensionPassed(
                                            script,
                                            syn.withExtensions(
                                                    new Extension(Packet.ROUTING, new byte[] {4, 1, 0, 0, 0, 0})));
                                })
                        .in(Family.V6)
                        .at(Hook.INGRESS, Hook.EGRESS)
                        .counting(Reason.EXTENSION_HEADER),
                Row.of(
                                "an authenticated IPv4 packet passes as any other protocol",
                                script -> script.inject(
                                                Side.CLIENTS,
                                                script.syn(CLIENT, VIP)
                                                        .with(new Transport.Raw(Packet.AUTHENTICATION, new byte[44])))
                                        .passed(Reason.PROTOCOL))
                        .in(Family.V4)
                        .atAllHooks()
                        .counting(Reason.PROTOCOL),
                Row.of("a connection that no target can take is dropped", script -> {
                            script.handshake();
                            script.setTargets();
                            script.fromClient(script.syn(OTHER_CLIENT, VIP)).dropped(Reason.NO_TARGET);
                            script.fromClient(script.udp(OTHER_CLIENT, VIP)).dropped(Reason.NO_TARGET);
                            script.fromClient(script.tcp(OTHER_CLIENT, VIP, ACK))
                                    .dropped(Reason.NO_TARGET);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("a connection that only targets of the other family could take is dropped", script -> {
                            Family other = script.isV4() ? Family.V6 : Family.V4;
                            script.configure(
                                    setup -> setup.withTargets(Setup.GROUP).withTargets(Setup.GROUP, other, TARGET));
                            script.fromClient(script.syn(CLIENT, VIP)).dropped(Reason.NO_TARGET_OF_FAMILY);
                        })
                        .counting(Reason.NO_TARGET_OF_FAMILY));
    }

    private static void expectTruncated(PacketScript script, byte[] frame) {
        script.injectAt(script.hook(), Side.CLIENTS, frame).withWrongChecksums().passed(Reason.TRUNCATED);
    }

    private static void expectExtensionPassed(PacketScript script, Packet packet) {
        script.inject(Side.CLIENTS, packet).passed(Reason.EXTENSION_HEADER);
    }

    private static byte[] patched(Packet packet, int offset, int value) {
        byte[] frame = packet.frame();
        frame[offset] = (byte) value;
        return frame;
    }
}
