// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;

import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.model.TranslatedSource;
import io.weir.packet.Counters.Count;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Optional;

/** A test connection with source NAT. The target sees it coming from {@code source} and {@code port}. */
record SnatConnection(PacketScript script, Role client, int clientPort, Role vip, Role target, Role source, int port) {

    static SnatConnection defaults(PacketScript script) {
        return new SnatConnection(script, CLIENT, CLIENT.port(), VIP, TARGET, Modes.HOST, Modes.FIRST_PORT);
    }

    SnatConnection withClient(Role newClient) {
        return new SnatConnection(script, newClient, newClient.port(), vip, target, source, port);
    }

    SnatConnection fromPort(int newPort) {
        return new SnatConnection(script, client, newPort, vip, target, source, port);
    }

    SnatConnection withTarget(Role newTarget) {
        return new SnatConnection(script, client, clientPort, vip, newTarget, source, port);
    }

    SnatConnection withSource(Role otherSource, int otherPort) {
        return new SnatConnection(script, client, clientPort, vip, target, otherSource, otherPort);
    }

    Packet request(Packet packet) {
        return packet.withSource(client.address(script.family()), clientPort);
    }

    Packet request(int flags) {
        return request(script.tcp(client, vip, flags));
    }

    Packet syn() {
        return request(script.syn(client, vip));
    }

    /** The target's packet, addressed to the translated source address and port. */
    Packet reply(Packet packet) {
        return packet.withDestination(source.address(script.family()), port);
    }

    Packet reply(int flags) {
        return reply(script.tcp(target, client, flags));
    }

    /** Returns the client's request after NAT. The MAC addresses and the TTL are unchanged. */
    Packet translated(Packet request) {
        return request.withDestination(target).withSource(source.address(script.family()), port);
    }

    Packet forwarded(Packet request) {
        return translated(request).routed(target.side(), target);
    }

    Packet returned(Packet reply) {
        return reply.withSource(vip)
                .withDestination(client.address(script.family()), clientPort)
                .routed(client.side(), client);
    }

    void sendRequest(Packet request) {
        script.fromClient(request).sent(forwarded(request));
    }

    void sendReply(Packet reply) {
        script.fromTarget(reply).sent(returned(reply));
    }

    void sendSyn() {
        script.fromClient(syn()).counting(target, Count.SYNS).sent(forwarded(syn()));
    }

    /**
     * Returns the RST that a real client sends in reply to this challenge ACK. The RST proves that the client's address
     * is not forged.
     */
    Packet challengeResponse(byte[] challenge) {
        return syn().with(new Tcp(
                clientPort, vip.port(), RST, Tcp.parse(challenge).acknowledgment(), 0, new byte[0], new byte[0]));
    }

    /** Sends a SYN and expects a challenge ACK. Returns the client's response, an RST. */
    Packet expectChallenge() {
        Step step = script.fromClientResized(syn());
        Tcp challenge = new Tcp(vip.port(), clientPort, ACK, 0, step.acknowledgment(), 0, new byte[0], new byte[0]);
        byte[] frame = replyTo(syn(), challenge).frame();
        step.replied(Reason.SYN_CHALLENGED, frame);
        return challengeResponse(frame);
    }

    SnatConnection passChallenge() {
        script.fromClient(expectChallenge()).dropped(Reason.SYN_CHALLENGED);
        return this;
    }

    SnatConnection completeHandshake() {
        sendReply(reply(script.synAck(target, client)));
        script.fromClient(request(ACK))
                .counting(target, Count.HANDSHAKES)
                .confirming(target)
                .sent(forwarded(request(ACK)));
        return this;
    }

    SnatConnection connect() {
        sendSyn();
        return completeHandshake();
    }

    void exchangeData() {
        sendRequest(request(ACK));
        sendReply(reply(ACK));
    }

    FlowRecord toReplica() {
        Family family = script.family();
        return FlowCopies.withSource(
                PeerFlows.flow(family, client, clientPort, vip, target.address(family), target.port(), TCP),
                Optional.of(new TranslatedSource(new Flow.Peer(source.address(family), port), false)));
    }

    /** A reply from this host to the sender of a packet. */
    static Packet replyTo(Packet request, Transport transport) {
        return new Packet(
                request.sourceMac(),
                request.destinationMac(),
                List.of(),
                request.destination(),
                request.source(),
                64,
                0,
                new byte[0],
                List.of(),
                Optional.empty(),
                transport);
    }

    static byte[] reset(Packet packet) {
        Tcp tcp = (Tcp) packet.transport();
        return replyTo(
                        packet,
                        new Tcp(
                                tcp.destinationPort(),
                                tcp.sourcePort(),
                                RST,
                                tcp.acknowledgment(),
                                0,
                                0,
                                new byte[0],
                                new byte[0]))
                .frame();
    }
}
