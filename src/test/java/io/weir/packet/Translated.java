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
record Translated(Story story, Role client, int clientPort, Role vip, Role target, Role source, int port) {

    static Translated usual(Story story) {
        return new Translated(story, CLIENT, CLIENT.port(), VIP, TARGET, Modes.HOST, Modes.FIRST_PORT);
    }

    Translated of(Role other) {
        return new Translated(story, other, other.port(), vip, target, source, port);
    }

    Translated fromPort(int other) {
        return new Translated(story, client, other, vip, target, source, port);
    }

    Translated to(Role other) {
        return new Translated(story, client, clientPort, vip, other, source, port);
    }

    Translated as(Role otherSource, int otherPort) {
        return new Translated(story, client, clientPort, vip, target, otherSource, otherPort);
    }

    Packet request(Packet packet) {
        return packet.outOf(client.address(story.family()), clientPort);
    }

    Packet request(int flags) {
        return request(story.tcp(client, vip, flags));
    }

    Packet syn() {
        return request(story.syn(client, vip));
    }

    /** The target's packet, addressed to the translated source address and port. */
    Packet reply(Packet packet) {
        return packet.toward(source.address(story.family()), port);
    }

    Packet reply(int flags) {
        return reply(story.tcp(target, client, flags));
    }

    /** Returns the client's request after NAT. The MAC addresses and the TTL are unchanged. */
    Packet translated(Packet request) {
        return request.toward(target).outOf(source.address(story.family()), port);
    }

    Packet forwarded(Packet request) {
        return translated(request).routed(target.side(), target);
    }

    Packet returned(Packet reply) {
        return reply.outOf(vip)
                .toward(client.address(story.family()), clientPort)
                .routed(client.side(), client);
    }

    void asks(Packet request) {
        story.client(request).sent(forwarded(request));
    }

    void answers(Packet reply) {
        story.target(reply).sent(returned(reply));
    }

    void begins() {
        story.client(syn()).counting(target, Count.SYNS).sent(forwarded(syn()));
    }

    /**
     * Returns the RST that a real client sends in reply to this challenge ACK. The RST proves that the client's address
     * is not forged.
     */
    Packet proof(byte[] challenge) {
        return syn().with(new Tcp(
                clientPort, vip.port(), RST, Tcp.in(challenge).acknowledgment(), 0, new byte[0], new byte[0]));
    }

    /**
     * Sends a SYN and expects a challenge ACK, which the data path uses to detect spoofed sources. Returns the RST that
     * a real client would send in reply.
     */
    Packet challenged() {
        Step step = story.client(syn());
        Tcp challenge = new Tcp(vip.port(), clientPort, ACK, 0, step.acknowledgment(), 0, new byte[0], new byte[0]);
        byte[] frame = answer(syn(), challenge).frame();
        step.answered(Reason.SYN_CHALLENGED, frame);
        return proof(frame);
    }

    Translated proves() {
        story.client(challenged()).dropped(Reason.SYN_CHALLENGED);
        return this;
    }

    Translated completes() {
        answers(reply(story.synAck(target, client)));
        story.client(request(ACK))
                .counting(target, Count.HANDSHAKES)
                .confirming(target)
                .sent(forwarded(request(ACK)));
        return this;
    }

    Translated connects() {
        begins();
        return completes();
    }

    void exchanges() {
        asks(request(ACK));
        answers(reply(ACK));
    }

    FlowRecord asPeerHasIt() {
        Family family = story.family();
        return FlowCopies.withSource(
                PeerFlows.flow(family, client, clientPort, vip, target.address(family), target.port(), TCP),
                Optional.of(new TranslatedSource(new Flow.Peer(source.address(family), port), false)));
    }

    /** A reply from this host to the sender of a packet. */
    static Packet answer(Packet to, Transport answer) {
        return new Packet(
                to.from(),
                to.to(),
                List.of(),
                to.destination(),
                to.source(),
                64,
                0,
                new byte[0],
                List.of(),
                Optional.empty(),
                answer);
    }

    static byte[] reset(Packet packet) {
        Tcp tcp = (Tcp) packet.transport();
        return answer(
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
