// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.model.TranslatedSource;
import io.weir.packet.Counters.Count;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * A test connection from an IPv4 client to an IPv6 target, or the reverse. The expected packets are built from scratch
 * according to RFC 7915, so their checksums are computed independently of the input packets.
 *
 * @param source the host whose address the target sees
 */
record Crossing(Story story, int clientPort, Role target, Role source, int port) {

    static final Modes MODES = Modes.of(Flag.FULL_NAT, Flag.CROSS_FAMILY);

    /** A translated IPv4 packet gets the DF flag only if it is larger than this (RFC 7915 section 5.1). */
    private static final int LARGEST_WITHOUT_DF = 1260;

    private static final int IPV4_IDENTIFICATION = 18;

    static Crossing start(Story story) {
        return start(story, MODES, TARGET);
    }

    /** Configures the listeners, and returns a connection to the first target. Nothing is sent. */
    static Crossing start(Story story, Modes modes, Role... targets) {
        story.forwardBy(modes);
        sendTo(story, targets);
        return new Crossing(story, CLIENT.port(), targets[0], Modes.HOST, Modes.FIRST_PORT);
    }

    /**
     * Fills the default target group with these targets, in round robin order. IPv4 clients are sent to the targets'
     * IPv6 addresses, and IPv6 clients to their IPv4 addresses.
     */
    static void sendTo(Story story, Role... targets) {
        story.node(setup -> sending(Pooling.inTurns(setup, targets), story.family(), Setup.GROUP));
    }

    /**
     * Makes a target group translate between IPv4 and IPv6.
     *
     * @param clients the clients' address family; the targets use the other family
     */
    static Setup sending(Setup setup, Family clients, int group) {
        return setup.withSlots(new Slice(group, clients), setup.slots().get(new Slice(group, other(clients))));
    }

    static Family other(Family family) {
        return family == Family.V4 ? Family.V6 : Family.V4;
    }

    Family targetFamily() {
        return other(story.family());
    }

    Crossing fromPort(int other) {
        return new Crossing(story, other, target, source, port);
    }

    Crossing to(Role other) {
        return new Crossing(story, clientPort, other, source, port);
    }

    Crossing as(Role otherSource, int otherPort) {
        return new Crossing(story, clientPort, target, otherSource, otherPort);
    }

    Packet request(Transport transport) {
        return Packet.between(
                story.family(), CLIENT, VIP, transport.from(clientPort).to(VIP.port()));
    }

    Packet request(int flags) {
        return request(story.tcp(CLIENT, VIP, flags).transport());
    }

    Packet syn() {
        return request(story.syn(CLIENT, VIP).transport());
    }

    Packet reply(Transport transport) {
        return Packet.between(
                targetFamily(), target, source, transport.from(target.port()).to(port));
    }

    Packet reply(int flags) {
        return reply(story.tcp(target, CLIENT, flags).transport());
    }

    /** Returns a UDP header followed by this many bytes of data. */
    Transport datagram(int bytes) {
        return story.udp(CLIENT, VIP, bytes).transport();
    }

    /** Returns a TCP header followed by this many bytes of data. */
    static Transport segment(int bytes) {
        return new Transport.Tcp(
                0, 0, ACK, Story.CLIENT_ISN + 1, Story.TARGET_ISN + 1, new byte[0], ClientHello.noise(bytes));
    }

    /** Returns the end of this connection that uses the given family. */
    End end(Family family) {
        return new End(this, family == story.family());
    }

    List<End> ends() {
        return Arrays.stream(Family.values()).map(this::end).toList();
    }

    /**
     * One end of the connection: the client or the target. It lets the same test code send packets in either direction.
     */
    record End(Crossing connection, boolean isClient) {

        Family family() {
            return isClient ? connection.story.family() : connection.targetFamily();
        }

        Side side() {
            return isClient ? Side.CLIENTS : connection.target.side();
        }

        End peer() {
            return new End(connection, !isClient);
        }

        Packet packet(Transport transport) {
            return isClient ? connection.request(transport) : connection.reply(transport);
        }

        /** Returns the packet that the other end must receive. Options and extension headers are left out. */
        Packet translated(Packet packet) {
            Packet opposite = peer().packet(packet.transport());
            Role receiver = isClient ? connection.target : CLIENT;
            Transport transport = isClient
                    ? packet.transport().from(connection.port).to(connection.target.port())
                    : packet.transport().from(VIP.port()).to(connection.clientPort);
            Packet result = Translated.answer(opposite, transport)
                    .withHops(packet.hops())
                    .withTrafficClass(packet.trafficClass())
                    .routed(receiver.side(), receiver);
            return result.network().length <= LARGEST_WITHOUT_DF ? result.withoutDontFragment() : result;
        }

        /** Returns the expected output: the translated datagram, split into fragments of this size. */
        List<Packet> translatedPieces(Packet datagram, int bytes) {
            return translated(datagram)
                    .withIdentification(datagram.identification() & 0xffff)
                    .pieces(bytes);
        }

        Step sends(Packet packet) {
            return connection.story.here(side(), packet).withTargetsOf(connection.targetFamily());
        }

        void passes(Packet packet) {
            arrives(sends(packet), packet, translated(packet));
        }

        /**
         * Asserts that {@code packet} is counted, and that it arrives at the other end of the connection as {@code
         * expected}.
         */
        void arrives(Step step, Packet packet, Packet expected) {
            boolean hasRandomIdentification = expected.family() == Family.V4
                    && expected.mayFragment()
                    && expected.piece().isEmpty();
            byte[] frame =
                    (hasRandomIdentification ? expected.withIdentification(identification(step)) : expected).frame();
            step.withTargetsOf(connection.targetFamily());
            if (isClient) {
                step.sentTo(connection.target, packet, frame);
            } else {
                step.sentFrom(connection.target, packet, frame);
            }
        }

        /**
         * Sends a packet that cannot be forwarded, for example because it is too big. The data path counts the packet
         * before it notices the problem, so the target's traffic counters must still increase.
         */
        Step sendsInVain(Packet packet) {
            return sends(packet)
                    .counting(connection.target, isClient ? Count.PACKETS_FORWARD : Count.PACKETS_REPLY)
                    .counting(
                            connection.target,
                            isClient ? Count.BYTES_FORWARD : Count.BYTES_REPLY,
                            packet.network().length);
        }
    }

    /** Returns the identification of the IPv4 packet that was sent. */
    static int identification(Step step) {
        return ByteBuffer.wrap(step.result()).getChar(IPV4_IDENTIFICATION);
    }

    End client() {
        return new End(this, true);
    }

    End server() {
        return new End(this, false);
    }

    void asks(Packet request) {
        client().passes(request);
    }

    void asks(Step step, Packet request) {
        client().arrives(step, request, client().translated(request));
    }

    void answers(Packet reply) {
        server().passes(reply);
    }

    void answers(Step step, Packet reply) {
        server().arrives(step, reply, server().translated(reply));
    }

    Crossing begins() {
        asks(client().sends(syn()).counting(target, Count.SYNS), syn());
        return this;
    }

    Crossing completes() {
        answers(reply(story.synAck(target, CLIENT).transport()));
        asks(client().sends(request(ACK)).counting(target, Count.HANDSHAKES).confirming(target), request(ACK));
        return this;
    }

    Crossing connects() {
        return begins().completes();
    }

    /** Establishes a UDP flow with a request, its answer and a second request. */
    Crossing associates() {
        Packet request = request(datagram(100));
        asks(request);
        answers(reply(datagram(100)));
        asks(client().sends(request).confirming(target), request);
        return this;
    }

    /** Sends two segments each way. The first one caches the next hop, so that the second takes the XDP fast path. */
    void exchanges() {
        for (int i = 0; i < 2; i++) {
            asks(request(ACK));
            answers(reply(ACK));
        }
    }

    FlowRecord asPeerHasIt(int protocol) {
        return FlowCopies.withSource(
                PeerFlows.flow(
                        story.family(),
                        CLIENT,
                        clientPort,
                        VIP,
                        target.address(targetFamily()),
                        target.port(),
                        protocol),
                Optional.of(new TranslatedSource(new Flow.Peer(source.address(targetFamily()), port), false)));
    }
}
