package io.weir.packet;

import static io.weir.packet.Role.ANYWHERE;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Story.CLIENT_ISN;
import static io.weir.packet.Story.TARGET_ISN;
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

    private static final int ICMP_ERRORS_AT_ONCE = 1000;

    private RejectRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("a SYN that no target can take is answered by a reset that acknowledges it", story -> {
                            nobody(story);
                            Packet syn = story.syn(CLIENT, VIP); // the SYN has three bytes of data
                            story.client(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            Packet far = story.syn(FAR_CLIENT, VIP);
                            story.client(far).rejected(reset(far, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            Packet any = story.syn(CLIENT, ANYWHERE);
                            story.client(any).rejected(reset(any, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("other segments without a connection are answered as RFC 9293 requires", story -> {
                            nobody(story);
                            Packet data = story.tcp(CLIENT, VIP, ACK);
                            story.client(data).rejected(reset(data, RST, TARGET_ISN + 1, 0));
                            Packet end = story.tcp(CLIENT, VIP, FIN);
                            story.client(end).rejected(reset(end, RST | ACK, 0, CLIENT_ISN + 1 + 3 + 1));
                            Packet answer = story.tcp(CLIENT, VIP, SYN | ACK);
                            story.client(answer).rejected(reset(answer, RST, TARGET_ISN + 1, 0));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a datagram that no target can take is answered by port unreachable, which quotes it", story -> {
                            nobody(story);
                            Packet datagram = story.udp(CLIENT, VIP);
                            story.client(datagram).rejected(unreachable(datagram));
                            Packet empty = story.udp(CLIENT, VIP, 0);
                            story.client(empty).rejected(unreachable(empty));
                            Packet large = story.udp(CLIENT, VIP, 1399);
                            story.client(large).rejected(unreachable(large));
                            Packet first = large.pieces(512).getFirst();
                            story.client(first).rejected(unreachable(first));
                        })
                        .counting(Reason.REJECTED),
                Row.of("options and extension headers are quoted, but not copied to the reply's header", story -> {
                            nobody(story);
                            Packet syn = odd(story.syn(CLIENT, VIP));
                            story.client(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            Packet datagram = odd(story.udp(CLIENT, VIP));
                            story.client(datagram).rejected(unreachable(datagram));
                        })
                        .counting(Reason.REJECTED),
                Row.of("the reply to a tagged packet has the same VLAN tags", story -> {
                            nobody(story);
                            // The kernel moves the outermost VLAN tag from the frame to its metadata, which this test
                            // cannot see. The expected frames therefore lack that tag.
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn.tagged(7)).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            story.client(syn.tagged(7, 8))
                                    .rejected(reset(syn.tagged(8), RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a merged segment is answered once, with all its data", story -> {
                            nobody(story);
                            Packet end = story.tcp(CLIENT, VIP, FIN)
                                    .with(new Transport.Tcp(
                                            CLIENT.port(), VIP.port(), FIN, 5, 0, new byte[0], new byte[1000]));
                            story.at(story.hook(), Side.CLIENTS, end.frame(), 400)
                                    .rejected(reset(end, RST | ACK, 0, 5 + 1000 + 1));
                        })
                        .at(Hook.INGRESS)
                        .counting(Reason.REJECTED),
                Row.of("clients whose family has no target are rejected too", story -> {
                            Family other = story.v4() ? Family.V6 : Family.V4;
                            nobody(story);
                            story.node(setup -> setup.sending(Setup.GROUP, other, TARGET));
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("a listener on a range rejects clients on all its ports", story -> {
                            nobody(story);
                            story.node(setup -> setup.withListeners(setup.listeners().stream()
                                    .map(listener -> listener.upTo(listener.port() + 10))
                                    .toList()));
                            Packet syn = story.syn(CLIENT, VIP);
                            Packet inside = syn.toward(syn.destination(), VIP.port() + 7);
                            story.client(inside).rejected(reset(inside, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                        })
                        .counting(Reason.REJECTED),
                Row.of("connections that have a target keep it while new ones are refused", story -> {
                            story.handshake();
                            nobody(story);
                            story.asks(story.tcp(CLIENT, VIP, ACK));
                            Packet syn = story.syn(OTHER_CLIENT, VIP);
                            story.client(syn).rejected(reset(syn, RST | ACK, 0, CLIENT_ISN + 1 + 3));
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                        })
                        .counting(Reason.REJECTED),
                Row.of("replies, broadcasts and multicasts are never answered", story -> {
                            nobody(story);
                            story.client(story.tcp(CLIENT, VIP, RST)).dropped(Reason.NO_TARGET);
                            story.client(story.tcp(CLIENT, VIP, RST | ACK)).dropped(Reason.NO_TARGET);
                            story.client(story.syn(CLIENT, VIP).with(new Mac(0xffff_ffff_ffffL), CLIENT.mac()))
                                    .dropped(Reason.NO_TARGET);
                            for (String source : story.v4()
                                    ? List.of("0.0.0.0", "127.0.0.1", "224.0.0.1", "255.255.255.255")
                                    : List.of("::", "::1", "ff02::1")) {
                                Packet forged = story.udp(CLIENT, VIP).outOf(IpAddress.parse(source), 40000);
                                boolean isLoopback = source.equals("127.0.0.1") || source.equals("::1");
                                story.client(forged).dropped(isLoopback ? Reason.LOOPBACK : Reason.NO_TARGET);
                            }
                        })
                        .counting(Reason.NO_TARGET, Reason.LOOPBACK),
                Row.of("a flood of datagrams gets a limited number of ICMP errors", story -> {
                    nobody(story);
                    byte[] datagram = story.udp(CLIENT, VIP).frame();
                    int answers = 0;
                    while (story.path()
                                            .pass(story.hook(), Side.CLIENTS, datagram, 0)
                                            .verdict()
                                    == Hook.Verdict.SENT
                            && answers <= 2 * ICMP_ERRORS_AT_ONCE * Cpus.possible()) {
                        answers++;
                    }
                    assertThat(answers)
                            .as("ICMP errors, summed over the CPUs that ran the test")
                            .isBetween(ICMP_ERRORS_AT_ONCE, 2 * ICMP_ERRORS_AT_ONCE * Cpus.possible());
                }));
    }

    /** Removes all targets from the group, and makes the listeners reject connections that have no target. */
    static void nobody(Story story) {
        story.path().forgetSums(true);
        story.node(setup -> setup.withListeners(
                        setup.listeners().stream().map(Listener::rejecting).toList())
                .sending(Setup.GROUP));
    }

    static Packet odd(Packet packet) {
        return packet.family() == Family.V4
                ? packet.withOptions(new byte[] {1, 1, 1, 0})
                : packet.withExtensions(ForwardRows.padding(Packet.DESTINATION));
    }

    /** Builds a reply to a packet, with source and destination swapped. */
    static Packet answer(Packet asked, Transport transport) {
        return new Packet(
                asked.from(),
                asked.to(),
                asked.tags(),
                asked.destination(),
                asked.source(),
                64,
                0,
                new byte[0],
                List.of(),
                Optional.empty(),
                transport);
    }

    /** The expected RST frame, which has a window of 0. */
    static byte[] reset(Packet asked, int flags, int sequence, int acknowledgment) {
        Transport.Tcp from = (Transport.Tcp) asked.transport();
        ByteBuffer segment = ByteBuffer.allocate(20);
        segment.putShort((short) from.destinationPort()).putShort((short) from.sourcePort());
        segment.putInt(sequence).putInt(acknowledgment).put((byte) 0x50).put((byte) flags);
        int sum = new Checksum()
                .addPseudoHeader(asked.destination(), asked.source(), Transport.TCP, 20)
                .add(segment.array())
                .value();
        segment.putShort(16, (short) sum);
        return answer(asked, new Transport.Raw(Transport.TCP, segment.array())).frame();
    }

    private static byte[] unreachable(Packet asked) {
        return asked.family() == Family.V4 ? error(asked, 3, 3, 0) : error(asked, 1, 4, 0);
    }

    /** Builds the ICMP error that the load balancer is expected to send in response to a packet. */
    static byte[] error(Packet asked, int type, int code, int rest) {
        boolean v4 = asked.family() == Family.V4;
        byte[] quoted = asked.network();
        int most = v4 ? 576 - 28 : 1280 - 48;
        Transport error = new Transport.Icmp(
                asked.family(), type, code, rest, Arrays.copyOf(quoted, Math.min(quoted.length, most)));
        byte[] frame = answer(asked, error).frame();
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
