// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import io.weir.packet.Transport.Udp;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;

/**
 * Generates the packets of a client that connects again and again from one port, and the replies of its target. Most
 * packets follow the protocol. The others are lost, repeated or have wrong flags or numbers.
 */
final class RandomClient {

    /** A frame and the interface where it arrives. */
    record Arrival(Side side, byte[] frame) {}

    private record Segment(boolean isReply, int flags) {}

    private static final List<Segment> OPENING =
            List.of(request(SYN), reply(SYN | ACK), request(ACK), reply(ACK), request(ACK | PSH), reply(ACK | PSH));

    private static final List<List<Segment>> ENDINGS = List.of(
            List.of(request(FIN | ACK), reply(FIN | ACK), request(ACK)),
            List.of(reply(FIN | ACK), request(FIN | ACK), reply(ACK)),
            List.of(request(FIN | ACK), reply(ACK | PSH), request(ACK), reply(FIN | ACK), request(ACK)),
            List.of(request(RST)),
            List.of(reply(RST | ACK)),
            List.of(request(ACK | PSH), reply(ACK | PSH)));

    private static final int[] ANY_FLAGS = {SYN, SYN | ACK, ACK, ACK | PSH, FIN | ACK, FIN, RST, RST | ACK, 0, SYN | FIN
    };
    private static final Role[] CLIENTS = {Role.CLIENT, Role.OTHER_CLIENT, Role.FAR_CLIENT, Role.SERVER_ROUTER};

    private final Random random;
    final Role host;
    private final int port;
    final Role vip;
    private final Family family;
    private final boolean isUdp;
    private List<Segment> ending;
    private int position;
    private int clientIsn;
    private int targetIsn;
    private boolean hasSentSyn;

    /** The number with which to answer a SYN challenge; see bpf/flow/syn_challenge.h. */
    private OptionalInt challenge = OptionalInt.empty();

    /** The last packet that the data path has sent to a target; empty in direct server return. */
    private Optional<FrameHeaders> forwarded = Optional.empty();

    RandomClient(Random random, RandomProxy proxy) {
        this.random = random;
        this.host = CLIENTS[random.nextInt(CLIENTS.length)];
        this.port = Role.CLIENT.port() + random.nextInt(2);
        this.vip = chance(65)
                ? Role.VIP
                : chance(70) || proxy.mode == RandomProxy.Mode.DSR ? Role.OTHER_VIP : Role.NON_VIP;
        this.family = chance(50) ? Family.V4 : Family.V6;
        this.isUdp = chance(25) && !proxy.hasRandomPorts;
        reconnect();
    }

    private static Segment request(int flags) {
        return new Segment(false, flags);
    }

    private static Segment reply(int flags) {
        return new Segment(true, flags);
    }

    private void reconnect() {
        position = 0;
        ending = ENDINGS.get(random.nextInt(ENDINGS.size()));
        clientIsn = random.nextInt();
        targetIsn = random.nextInt();
    }

    Tables.Key key() {
        return new Tables.Key(
                host.address(family), port, vip.address(family), vip.port(), isUdp ? Transport.UDP : Transport.TCP);
    }

    /** Delivers the frame that the data path has produced from the last packet. */
    void onOutput(byte[] frame) {
        boolean isToClient = FrameHeaders.of(frame)
                .filter(headers -> headers.destinationPort() == port)
                .isPresent();
        if (hasSentSyn && isToClient && Tcp.parse(frame).flags() == ACK) {
            challenge = OptionalInt.of(Tcp.parse(frame).acknowledgment());
            position = 0;
        }
        FrameHeaders.of(frame)
                .filter(headers -> headers.protocol() == key().protocol()
                        && target(headers)
                                .filter(role -> role.port() == headers.destinationPort())
                                .isPresent())
                .ifPresent(headers -> forwarded = Optional.of(headers));
    }

    private static Optional<Role> target(FrameHeaders headers) {
        return Arrays.stream(Role.values())
                .filter(role -> role.isTarget()
                        && role.address(headers.destination().family()).equals(headers.destination()))
                .findFirst();
    }

    /** Returns the next packet. Empty if it is a reply, and no target has received a packet yet. */
    Optional<Arrival> next() {
        if (challenge.isPresent()) {
            Tcp proof = new Tcp(port, vip.port(), RST, challenge.getAsInt(), 0, new byte[0], new byte[0]);
            challenge = OptionalInt.empty();
            return Optional.of(new Arrival(
                    host.side(), Packet.between(family, host, vip, proof).frame()));
        }
        Segment segment = nextSegment();
        hasSentSyn = segment.equals(request(SYN)) && !isUdp;
        byte[] data = new byte[(segment.flags() & PSH) != 0 || isUdp || chance(5) ? dataBytes() : 0];
        random.nextBytes(data);
        int ttl = chance(2) ? 1 : 64;
        if (!segment.isReply()) {
            Packet packet = Packet.between(family, host, vip, transport(segment, data, targetIsn + 1));
            return Optional.of(new Arrival(
                    host.side(),
                    packet.withSource(host.address(family), port)
                            .withDestination(vip)
                            .withTtl(ttl)
                            .frame()));
        }
        int received = forwarded.map(FrameHeaders::nextSequence).orElse(0);
        Transport transport = transport(segment, data, chance(90) ? received : clientIsn + 1);
        boolean isForged = chance(3);
        return forwarded.map(request -> {
            Role target = target(request).orElseThrow();
            Packet packet = Packet.between(request.destination().family(), target, host, transport)
                    .withSource(request.destination(), request.destinationPort())
                    .withDestination(request.source(), request.sourcePort());
            return new Arrival(
                    isForged ? Side.CLIENTS : target.side(), packet.withTtl(ttl).frame());
        });
    }

    /** Returns a SYN from a random port, which begins a connection that never continues. */
    Arrival floodSyn() {
        Tcp syn =
                new Tcp(1024 + random.nextInt(30_000), vip.port(), SYN, random.nextInt(), 0, new byte[0], new byte[0]);
        return new Arrival(host.side(), Packet.between(family, host, vip, syn).frame());
    }

    private Segment nextSegment() {
        if (chance(10)) {
            return new Segment(chance(50), ANY_FLAGS[random.nextInt(ANY_FLAGS.length)]);
        }
        if (chance(12)) {
            position = Math.max(0, position + (chance(65) ? -1 : 1));
        }
        if (position >= OPENING.size() + ending.size()) {
            reconnect();
        }
        int index = position++;
        return index < OPENING.size() ? OPENING.get(index) : ending.get(index - OPENING.size());
    }

    /** Some packets are so large that a tunnel, an IPv6 header or a PROXY header takes them beyond the MTU. */
    private int dataBytes() {
        return chance(10) ? 1340 + random.nextInt(88) : 1 + random.nextInt(60);
    }

    private Transport transport(Segment segment, byte[] data, int acknowledgment) {
        if (isUdp) {
            return new Udp(0, 0, chance(90) || family == Family.V6, data);
        }
        boolean isSyn = (segment.flags() & SYN) != 0;
        int sequence = (segment.isReply() ? targetIsn : clientIsn) + (isSyn ? 0 : 1);
        return new Tcp(
                0,
                0,
                segment.flags(),
                chance(10) ? sequence + random.nextInt(100) : sequence,
                chance(4) ? random.nextInt() : acknowledgment,
                isSyn ? SynOptions.DEFAULT.unalignedBytes() : new byte[chance(30) ? 12 : 0],
                data);
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }
}
