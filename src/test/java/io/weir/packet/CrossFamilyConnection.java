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
 * A test connection translated between IPv4 and IPv6 (RFC 7915).
 *
 * @param source the source address that the target sees
 */
record CrossFamilyConnection(PacketScript script, int clientPort, Role target, Role source, int sourcePort) {

    static final Modes MODES = Modes.of(Flag.FULL_NAT, Flag.CROSS_FAMILY);

    /** A translated IPv4 packet gets the DF flag only if it is larger than this (RFC 7915 section 5.1). */
    private static final int MAX_BYTES_WITHOUT_DF = 1260;

    private static final int IPV4_ID_OFFSET = 18;

    static CrossFamilyConnection start(PacketScript script) {
        return start(script, MODES, TARGET);
    }

    /** Configures the listeners, and returns a connection to the first target. Nothing is sent. */
    static CrossFamilyConnection start(PacketScript script, Modes modes, Role... targets) {
        script.setModes(modes);
        setTargets(script, targets);
        return new CrossFamilyConnection(script, CLIENT.port(), targets[0], Modes.HOST, Modes.FIRST_PORT);
    }

    /**
     * Fills the default target group with these targets, in round robin order. IPv4 clients are sent to the targets'
     * IPv6 addresses, and IPv6 clients to their IPv4 addresses.
     */
    static void setTargets(PacketScript script, Role... targets) {
        script.configure(
                setup -> withCrossFamilyGroup(Pooling.withRotation(setup, targets), script.family(), Setup.GROUP));
    }

    /**
     * Makes a target group translate between IPv4 and IPv6.
     *
     * @param clientFamily the clients' address family; the targets use the other family
     */
    static Setup withCrossFamilyGroup(Setup setup, Family clientFamily, int group) {
        return setup.withSlots(
                new Slice(group, clientFamily), setup.slots().get(new Slice(group, otherFamily(clientFamily))));
    }

    static Family otherFamily(Family family) {
        return family == Family.V4 ? Family.V6 : Family.V4;
    }

    Family targetFamily() {
        return otherFamily(script.family());
    }

    CrossFamilyConnection fromPort(int newPort) {
        return new CrossFamilyConnection(script, newPort, target, source, sourcePort);
    }

    CrossFamilyConnection withTarget(Role newTarget) {
        return new CrossFamilyConnection(script, clientPort, newTarget, source, sourcePort);
    }

    CrossFamilyConnection withSource(Role newSource, int newPort) {
        return new CrossFamilyConnection(script, clientPort, target, newSource, newPort);
    }

    Packet request(Transport transport) {
        return Packet.between(
                script.family(),
                CLIENT,
                VIP,
                transport.withSourcePort(clientPort).withDestinationPort(VIP.port()));
    }

    Packet request(int flags) {
        return request(script.tcp(CLIENT, VIP, flags).transport());
    }

    Packet syn() {
        return request(script.syn(CLIENT, VIP).transport());
    }

    Packet reply(Transport transport) {
        return Packet.between(
                targetFamily(),
                target,
                source,
                transport.withSourcePort(target.port()).withDestinationPort(sourcePort));
    }

    Packet reply(int flags) {
        return reply(script.tcp(target, CLIENT, flags).transport());
    }

    /** Returns a UDP header followed by this many bytes of data. */
    Transport datagram(int bytes) {
        return script.udp(CLIENT, VIP, bytes).transport();
    }

    /** Returns a TCP header followed by this many bytes of data. */
    static Transport segment(int bytes) {
        return new Transport.Tcp(
                0,
                0,
                ACK,
                PacketScript.CLIENT_ISN + 1,
                PacketScript.TARGET_ISN + 1,
                new byte[0],
                ClientHello.randomBytes(bytes));
    }

    /** Returns the end of this connection that uses the given family. */
    End end(Family family) {
        return new End(this, family == script.family());
    }

    List<End> ends() {
        return Arrays.stream(Family.values()).map(this::end).toList();
    }

    /**
     * One end of the connection: the client or the target. It lets the same test code send packets in either direction.
     */
    record End(CrossFamilyConnection connection, boolean isClient) {

        Family family() {
            return isClient ? connection.script.family() : connection.targetFamily();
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
                    ? packet.transport()
                            .withSourcePort(connection.sourcePort)
                            .withDestinationPort(connection.target.port())
                    : packet.transport().withSourcePort(VIP.port()).withDestinationPort(connection.clientPort);
            Packet result = SnatConnection.replyTo(opposite, transport)
                    .withTtl(packet.ttl())
                    .withTrafficClass(packet.trafficClass())
                    .routed(receiver.side(), receiver);
            return result.ipBytes().length <= MAX_BYTES_WITHOUT_DF ? result.withoutDontFragment() : result;
        }

        /** Returns the expected output: the translated datagram, split into fragments of this size. */
        List<Packet> translatedFragments(Packet datagram, int bytes) {
            return translated(datagram)
                    .withIdentification(datagram.identification() & 0xffff)
                    .fragments(bytes);
        }

        Step send(Packet packet) {
            return connection.script.inject(side(), packet).withTargetsOf(connection.targetFamily());
        }

        void assertTranslated(Packet packet) {
            assertDelivered(send(packet), packet, translated(packet));
        }

        /**
         * Asserts that {@code packet} is counted, and that it arrives at the other end of the connection as {@code
         * expected}.
         */
        void assertDelivered(Step step, Packet packet, Packet expected) {
            boolean hasRandomIdentification = expected.family() == Family.V4
                    && expected.mayFragment()
                    && expected.fragment().isEmpty();
            byte[] frame =
                    (hasRandomIdentification ? expected.withIdentification(identification(step)) : expected).frame();
            step.withTargetsOf(connection.targetFamily());
            if (isClient) {
                step.sentTo(connection.target, packet, frame);
            } else {
                step.sentFrom(connection.target, packet, frame);
            }
        }

        /** Sends a packet that Weir cannot forward, such as an oversized packet. */
        Step sendUndeliverable(Packet packet) {
            // Weir counts a packet before trying to forward it, so expect the target's counters to increase.
            return send(packet)
                    .counting(connection.target, isClient ? Count.PACKETS_FORWARD : Count.PACKETS_REPLY)
                    .counting(
                            connection.target,
                            isClient ? Count.BYTES_FORWARD : Count.BYTES_REPLY,
                            packet.ipBytes().length);
        }
    }

    /** Returns the identification of the IPv4 packet that was sent. */
    static int identification(Step step) {
        return ByteBuffer.wrap(step.outputFrame()).getChar(IPV4_ID_OFFSET);
    }

    End client() {
        return new End(this, true);
    }

    End server() {
        return new End(this, false);
    }

    void sendRequest(Packet request) {
        client().assertTranslated(request);
    }

    void sendRequest(Step step, Packet request) {
        client().assertDelivered(step, request, client().translated(request));
    }

    void sendReply(Packet reply) {
        server().assertTranslated(reply);
    }

    void sendReply(Step step, Packet reply) {
        server().assertDelivered(step, reply, server().translated(reply));
    }

    CrossFamilyConnection sendSyn() {
        sendRequest(client().send(syn()).counting(target, Count.SYNS), syn());
        return this;
    }

    CrossFamilyConnection completeHandshake() {
        sendReply(reply(script.synAck(target, CLIENT).transport()));
        sendRequest(
                client().send(request(ACK)).counting(target, Count.HANDSHAKES).confirming(target), request(ACK));
        return this;
    }

    CrossFamilyConnection connect() {
        return sendSyn().completeHandshake();
    }

    /** Establishes a UDP flow with a request, its answer and a second request. */
    CrossFamilyConnection establishUdp() {
        Packet request = request(datagram(100));
        sendRequest(request);
        sendReply(reply(datagram(100)));
        sendRequest(client().send(request).confirming(target), request);
        return this;
    }

    /** Sends two segments each way. The first one caches the next hop, so that the second takes the XDP fast path. */
    void exchangeData() {
        for (int i = 0; i < 2; i++) {
            sendRequest(request(ACK));
            sendReply(reply(ACK));
        }
    }

    FlowRecord toReplica(int protocol) {
        return FlowCopies.withSource(
                PeerFlows.flow(
                        script.family(),
                        CLIENT,
                        clientPort,
                        VIP,
                        target.address(targetFamily()),
                        target.port(),
                        protocol),
                Optional.of(new TranslatedSource(new Flow.Peer(source.address(targetFamily()), sourcePort), false)));
    }
}
