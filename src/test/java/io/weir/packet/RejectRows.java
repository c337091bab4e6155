package io.weir.packet;

import static io.weir.packet.PacketScript.CLIENT_ISN;
import static io.weir.packet.PacketScript.TARGET_ISN;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.bpf.Cpus;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** Test cases for rejecting clients when no target is available. */
final class RejectRows {

    private static final int ICMP_ERROR_BURST = 1000;

    private RejectRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a SYN that no target can take is answered by a reset that acknowledges it", script -> {
                            rejectAll(script);
                            Packet syn = script.syn(CLIENT, VIP); // the SYN has three bytes of data
                            script.fromClient(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            Packet farSyn = script.syn(FAR_CLIENT, VIP);
                            script.fromClient(farSyn).rejected(reset(farSyn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            Packet wildcardSyn = script.syn(CLIENT, NON_VIP);
                            script.fromClient(wildcardSyn)
                                    .rejected(reset(wildcardSyn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("other segments without a connection are answered as RFC 9293 requires", script -> {
                            rejectAll(script);
                            Packet data = script.tcp(CLIENT, VIP, ACK);
                            script.fromClient(data).rejected(reset(data, RST, TARGET_ISN + 1, 0));
                            Packet fin = script.tcp(CLIENT, VIP, FIN);
                            script.fromClient(fin).rejected(reset(fin, RST | ACK, 0, CLIENT_ISN + 1 + 3 + 1));
                            Packet synAck = script.tcp(CLIENT, VIP, SYN | ACK);
                            script.fromClient(synAck).rejected(reset(synAck, RST, TARGET_ISN + 1, 0));
                        })
                        .counting(Reason.REJECTED),
                Row.of(
                                "a datagram that no target can take is answered by port unreachable, which quotes it",
                                script -> {
                                    rejectAll(script);
                                    Packet datagram = script.udp(CLIENT, VIP);
                                    script.fromClient(datagram).rejected(unreachable(datagram));
                                    Packet empty = script.udp(CLIENT, VIP, 0);
                                    script.fromClient(empty).rejected(unreachable(empty));
                                    Packet large = script.udp(CLIENT, VIP, 1399);
                                    script.fromClient(large).rejected(unreachable(large));
                                    Packet firstFragment = large.fragments(512).getFirst();
                                    script.fromClient(firstFragment).rejected(unreachable(firstFragment));
                                })
                        .counting(Reason.REJECTED),
                Row.of("options and extension headers are quoted, but not copied to the reply's header", script -> {
                            rejectAll(script);
                            Packet syn = withIpOptions(script.syn(CLIENT, VIP));
                            script.fromClient(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            Packet datagram = withIpOptions(script.udp(CLIENT, VIP));
                            script.fromClient(datagram).rejected(unreachable(datagram));
                        })
                        .counting(Reason.REJECTED),
                Row.of("the reply to a tagged packet has the same VLAN tags", script -> {
                            rejectAll(script);
                            // The kernel strips the outer VLAN tag, so the expected frames omit it.
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn.tagged(7)).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            script.fromClient(syn.tagged(7, 8))
                                    .rejected(reset(syn.tagged(8), RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a merged segment is answered once, with all its data", script -> {
                            rejectAll(script);
                            Packet fin = script.tcp(CLIENT, VIP, FIN)
                                    .with(new Transport.Tcp(
                                            CLIENT.port(), VIP.port(), FIN, 5, 0, new byte[0], new byte[1000]));
                            script.injectAt(script.hook(), Side.CLIENTS, fin.frame(), 400)
                                    .rejected(reset(fin, RST | ACK, 0, 5 + 1000 + 1));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.REJECTED),
                Row.of("clients whose family has no target are rejected too", script -> {
                            Family otherFamily = script.isV4() ? Family.V6 : Family.V4;
                            rejectAll(script);
                            script.configure(setup -> setup.withTargets(Setup.GROUP, otherFamily, TARGET));
                            Packet syn = script.syn(CLIENT, VIP);
                            script.fromClient(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a listener on a range rejects clients on all its ports", script -> {
                            rejectAll(script);
                            script.configure(setup -> setup.withListeners(setup.listeners().stream()
                                    .map(listener -> listener.withLastPort(listener.port() + 10))
                                    .toList()));
                            Packet syn = script.syn(CLIENT, VIP);
                            Packet inRange = syn.withDestination(syn.destination(), VIP.port() + 7);
                            script.fromClient(inRange).rejected(reset(inRange, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("connections that have a target keep it while new ones are refused", script -> {
                            script.handshake();
                            rejectAll(script);
                            script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                            Packet syn = script.syn(OTHER_CLIENT, VIP);
                            script.fromClient(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            script.sendReply(script.tcp(TARGET, CLIENT, ACK));
                        })
                        .counting(Reason.REJECTED),
                Row.of("replies, broadcasts and multicasts are never answered", script -> {
                            rejectAll(script);
                            script.fromClient(script.tcp(CLIENT, VIP, RST)).dropped(Reason.NO_TARGET);
                            script.fromClient(script.tcp(CLIENT, VIP, RST | ACK))
                                    .dropped(Reason.NO_TARGET);
                            script.fromClient(script.syn(CLIENT, VIP).with(new Mac(0xffff_ffff_ffffL), CLIENT.mac()))
                                    .dropped(Reason.NO_TARGET);
                            for (String source : script.isV4()
                                    ? List.of("0.0.0.0", "127.0.0.1", "224.0.0.1", "255.255.255.255")
                                    : List.of("::", "::1", "ff02::1")) {
                                Packet forged = script.udp(CLIENT, VIP).withSource(IpAddress.parse(source), 40000);
                                boolean isLoopback = source.equals("127.0.0.1") || source.equals("::1");
                                script.fromClient(forged).dropped(isLoopback ? Reason.LOOPBACK : Reason.NO_TARGET);
                            }
                        })
                        .counting(Reason.NO_TARGET, Reason.LOOPBACK),
                Row.of("a flood of datagrams gets a limited number of ICMP errors", script -> {
                    rejectAll(script);
                    byte[] datagram = script.udp(CLIENT, VIP).frame();
                    int replies = 0;
                    while (script.path()
                                            .process(script.hook(), Side.CLIENTS, datagram, 0)
                                            .verdict()
                                    == Hook.Verdict.SENT
                            && replies <= 2 * ICMP_ERROR_BURST * Cpus.possible()) {
                        replies++;
                    }
                    assertThat(replies)
                            .as("ICMP errors, summed over the CPUs that ran the test")
                            .isBetween(ICMP_ERROR_BURST, 2 * ICMP_ERROR_BURST * Cpus.possible());
                }));
    }

    /** Removes all targets from the group, and makes the listeners reject connections that have no target. */
    static void rejectAll(PacketScript script) {
        script.path().disableChecksumOffload(true);
        script.configure(setup -> setup.withListeners(
                        setup.listeners().stream().map(Listener::rejecting).toList())
                .withTargets(Setup.GROUP));
    }

    static Packet withIpOptions(Packet packet) {
        return packet.family() == Family.V4
                ? packet.withOptions(new byte[] {1, 1, 1, 0})
                : packet.withExtensions(ForwardRows.padding(Packet.DESTINATION));
    }

    /** Builds a reply to a packet, with source and destination swapped. */
    static Packet replyTo(Packet request, Transport transport) {
        return new Packet(
                request.sourceMac(),
                request.destinationMac(),
                request.vlanTags(),
                request.destination(),
                request.source(),
                64,
                0,
                new byte[0],
                List.of(),
                Optional.empty(),
                transport);
    }

    /** The expected RST frame, which has a window of 0. */
    static byte[] reset(Packet request, int flags, int sequence, int acknowledgment) {
        Transport.Tcp tcp = (Transport.Tcp) request.transport();
        ByteBuffer segment = ByteBuffer.allocate(20);
        segment.putShort((short) tcp.destinationPort()).putShort((short) tcp.sourcePort());
        segment.putInt(sequence).putInt(acknowledgment).put((byte) 0x50).put((byte) flags);
        int sum = new Checksum()
                .addPseudoHeader(request.destination(), request.source(), Transport.TCP, 20)
                .add(segment.array())
                .value();
        segment.putShort(16, (short) sum);
        return replyTo(request, new Transport.Raw(Transport.TCP, segment.array()))
                .frame();
    }

    private static byte[] unreachable(Packet request) {
        return request.family() == Family.V4 ? icmpError(request, 3, 3, 0) : icmpError(request, 1, 4, 0);
    }

    /** Builds the ICMP error that the load balancer is expected to send in response to a packet. */
    static byte[] icmpError(Packet request, int type, int code, int restOfHeader) {
        boolean v4 = request.family() == Family.V4;
        byte[] quoted = request.ipBytes();
        int maxQuotedBytes = v4 ? 576 - 28 : 1280 - 48;
        Transport error = new Transport.Icmp(
                request.family(),
                type,
                code,
                restOfHeader,
                Arrays.copyOf(quoted, Math.min(quoted.length, maxQuotedBytes)));
        byte[] frame = replyTo(request, error).frame();
        if (v4) { // IPv4 errors have the TOS byte 0xc0
            frame[15] = (byte) 0xc0;
            frame[24] = 0;
            frame[25] = 0;
            int sum = new Checksum().add(frame, 14, 34).value();
            frame[24] = (byte) (sum >>> 8);
            frame[25] = (byte) sum;
        }
        return frame;
    }
}
