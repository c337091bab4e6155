package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Transport.Tcp;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * A simulated client and target with the data path between them, checked against {@link HelloModel}. The test acts as
 * the network, and can drop, duplicate or reorder packets in flight.
 */
final class SimulatedConnection {

    private static final byte[] RESPONSE = ClientHello.randomBytes(90);

    /**
     * The leg of the path on which a packet is travelling. INJECTED means that the data path generated the packet and
     * injected it at ingress, as if the client had sent it.
     */
    enum Leg {
        FROM_CLIENT,
        INJECTED,
        TO_TARGET,
        FROM_TARGET,
        TO_CLIENT
    }

    record InFlightPacket(Leg leg, byte[] frame) {}

    private final DataPath path;
    private final Random random;
    private final Family family;
    private final Hook hook;
    private final int port;
    private final byte[] stream;
    private final HelloModel model;
    private final TcpEndpoint client;
    private final List<InFlightPacket> inFlight = new ArrayList<>();
    private boolean hasSynAck;
    private Role selectedTarget;
    private TcpEndpoint target;
    private boolean isAccepted;

    SimulatedConnection(DataPath path, Random random, int port, byte[] stream) {
        this.path = path;
        this.random = random;
        this.family = Family.values()[random.nextInt(2)];
        this.hook = Hook.values()[random.nextInt(3)];
        this.port = port;
        this.stream = stream;
        this.model = new HelloModel(stream);
        this.client = new TcpEndpoint(port, VIP.port(), random.nextInt(), stream, RESPONSE);
        sendFromClient(client.syn(SYN));
    }

    List<InFlightPacket> inFlight() {
        return inFlight;
    }

    Role selectedTarget() {
        return selectedTarget;
    }

    /** The number of bytes that the target has received. */
    int deliveredBytes() {
        return isAccepted ? target.received() : 0;
    }

    boolean isClosed() {
        return isAccepted && client.isClosed() && target.isClosed();
    }

    /** Makes the client send the bytes between these two stream offsets. */
    void send(int from, int to) {
        for (int offset = from; offset < to; offset += 1400) {
            sendFromClient(client.segment(offset, Math.min(to, offset + 1400)));
        }
    }

    /** The client retransmits its unacknowledged bytes up to this offset, in segments of random size. */
    void retransmitFromClient(int end) {
        if (!hasSynAck) {
            sendFromClient(client.syn(SYN));
            return;
        }
        for (int offset = client.acknowledged(); offset < end; ) {
            int to = Math.min(end, offset + 1 + random.nextInt(1 + Math.min(1400, stream.length)));
            send(offset, to);
            offset = to;
        }
    }

    /**
     * Makes the target retransmit its unacknowledged bytes. If the client's FIN has arrived, the target also sends a
     * FIN.
     */
    void retransmitFromTarget() {
        if (isAccepted) {
            int end = RESPONSE.length + (deliveredBytes() > stream.length ? 1 : 0);
            for (int offset = target.acknowledged(); offset < end; offset += 50) {
                sendFromTarget(target.segment(offset, Math.min(end, offset + 50)));
            }
        } else if (target != null) {
            sendFromTarget(target.syn(SYN | ACK));
        }
    }

    /** Lets time pass and fires any SNI timeouts. Beware that this affects all connections, not just this one. */
    void advanceTime(double seconds) {
        deliverAll(Leg.INJECTED);
        model.advanceTime(seconds);
        path.hellos().age(seconds);
        path.hellos().tick();
        path.hellos().takeInjected().forEach(this::inject);
        deliverAll(Leg.INJECTED);
        assertThat(selectedTarget != null || !model.isTimedOut())
                .as("SYN sent to the target in time")
                .isTrue();
    }

    /** Delivers all packets in the order in which they were sent. Continues with any new packets until none is left. */
    void deliverAll() {
        deliverAll(Leg.values());
    }

    /**
     * Delivers packets only on the given parts of the path, such as {@link Leg#TO_TARGET}. Continues until no packet is
     * in flight there.
     */
    void deliverAll(Leg... legs) {
        for (List<InFlightPacket> next = take(legs); !next.isEmpty(); next = take(legs)) {
            next.forEach(this::deliver);
        }
    }

    List<InFlightPacket> take(Leg... legs) {
        List<InFlightPacket> taken = inFlight.stream()
                .filter(packet -> List.of(legs).contains(packet.leg()))
                .toList();
        inFlight.removeAll(taken);
        return taken;
    }

    void inject(byte[] frame) {
        inFlight.add(new InFlightPacket(Leg.INJECTED, frame));
    }

    void deliver(InFlightPacket packet) {
        switch (packet.leg()) {
            case TO_CLIENT -> deliverToClient(verifiedSegment(packet.frame(), VIP, CLIENT));
            case TO_TARGET -> deliverToTarget(verifiedSegment(packet.frame(), CLIENT, selectedTarget));
            default -> {
                Optional<InFlightPacket> result = runDataPath(packet);
                if (selectedTarget == null) {
                    checkAgainstModel(Tcp.parse(packet.frame()), result);
                }
                result.ifPresent(inFlight::add);
                path.hellos().takeInjected().forEach(this::inject);
            }
        }
    }

    /** Passes a packet through the data path and returns the resulting packet. Thread-safe. */
    Optional<InFlightPacket> runDataPath(InFlightPacket packet) {
        boolean isReply = packet.leg() == Leg.FROM_TARGET;
        DataPath.Result result = path.process(
                isReply ? hook : hook.forClients(), isReply ? Side.SERVERS : Side.CLIENTS, packet.frame(), 0);
        if (result.verdict() == Hook.Verdict.DROPPED) {
            return Optional.empty();
        }
        return Optional.of(new InFlightPacket(
                Tcp.parse(result.frame()).sourcePort() == port ? Leg.TO_TARGET : Leg.TO_CLIENT, result.frame()));
    }

    private void checkAgainstModel(Tcp segment, Optional<InFlightPacket> result) {
        if (segment.has(SYN)) {
            assertThat(result.map(InFlightPacket::leg)).as("SYN-ACK").contains(Leg.TO_CLIENT);
        } else if (!model.receive(client.streamOffset(segment.sequence()), segment.data().length, segment.has(FIN))) {
            assertThat(result).as("output for an ignored segment").isEmpty();
        } else if (result.isPresent() && result.get().leg() == Leg.TO_TARGET) {
            assertThat(model.mayConnect())
                    .as("may send the SYN after %d bytes", model.contiguousBytes())
                    .isTrue();
            selectedTarget = model.target();
        } else {
            assertThat(model.mustConnect())
                    .as("must send the SYN after %d bytes", model.contiguousBytes())
                    .isFalse();
            assertThat(result.map(
                            ack -> client.streamOffset(Tcp.parse(ack.frame()).acknowledgment())))
                    .as("acknowledged")
                    .isEqualTo(segment.data().length > 0 ? Optional.of(model.contiguousBytes()) : Optional.empty());
        }
    }

    private void deliverToClient(Tcp segment) {
        if (!hasSynAck) {
            hasSynAck = true;
            client.synchronize(segment);
        }
        if (client.receive(segment)) {
            sendFromClient(client.ack());
        }
    }

    private void deliverToTarget(Tcp segment) {
        if (!segment.has(SYN)) {
            isAccepted = true;
            if (target.receive(segment)) {
                sendFromTarget(target.ack());
            }
            return;
        }
        if (target == null) {
            target = new TcpEndpoint(selectedTarget.port(), port, random.nextInt(), RESPONSE, stream);
            target.synchronize(segment);
        }
        sendFromTarget(isAccepted ? target.ack() : target.syn(SYN | ACK));
    }

    /** Returns the TCP segment of a frame, after checking its addresses, ports and checksum. */
    private Tcp verifiedSegment(byte[] sentFrame, Role from, Role to) {
        byte[] frame = Tcp.normalizeZeroChecksum(sentFrame);
        Tcp segment = Tcp.parse(frame);
        Transport expectedSegment = segment.withSourcePort(from == CLIENT ? port : from.port())
                .withDestinationPort(to == CLIENT ? port : to.port());
        byte[] expected = Packet.between(family, from, to, expectedSegment).frame();
        int addressOffset = family == Family.V4 ? 26 : 22;
        if (!Arrays.equals(frame, addressOffset, frame.length, expected, addressOffset, expected.length)) {
            assertThat(HexFormat.of().formatHex(frame, addressOffset, frame.length))
                    .as("from %s to %s at %s: %s", from, to, hook, Dissector.describe(frame))
                    .isEqualTo(HexFormat.of().formatHex(expected, addressOffset, expected.length));
        }
        return segment;
    }

    private void sendFromClient(Tcp segment) {
        inFlight.add(new InFlightPacket(
                Leg.FROM_CLIENT, Packet.between(family, CLIENT, VIP, segment).frame()));
    }

    private void sendFromTarget(Tcp segment) {
        inFlight.add(new InFlightPacket(
                Leg.FROM_TARGET,
                Packet.between(family, selectedTarget, CLIENT, segment).frame()));
    }
}
