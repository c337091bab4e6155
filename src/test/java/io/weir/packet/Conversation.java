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
final class Conversation {

    private static final byte[] RESPONSE = ClientHello.noise(90);

    /**
     * The leg of the path on which a packet is travelling. INJECTED means that the data path generated the packet and
     * injected it at ingress, as if the client had sent it.
     */
    enum Leg {
        FROM_CLIENT,
        FED,
        TO_TARGET,
        FROM_TARGET,
        TO_CLIENT
    }

    record Flight(Leg leg, byte[] frame) {}

    private final DataPath path;
    private final Random random;
    private final Family family;
    private final Hook hook;
    private final int port;
    private final byte[] stream;
    private final HelloModel model;
    private final TcpEnd client;
    private final List<Flight> flights = new ArrayList<>();
    private boolean greeted;
    private Role chosen;
    private TcpEnd target;
    private boolean accepted;

    Conversation(DataPath path, Random random, int port, byte[] stream) {
        this.path = path;
        this.random = random;
        this.family = Family.values()[random.nextInt(2)];
        this.hook = Hook.values()[random.nextInt(3)];
        this.port = port;
        this.stream = stream;
        this.model = new HelloModel(stream);
        this.client = new TcpEnd(port, VIP.port(), random.nextInt(), stream, RESPONSE);
        ofClient(client.syn(SYN));
    }

    List<Flight> flights() {
        return flights;
    }

    Role chosen() {
        return chosen;
    }

    /** The number of bytes that the target has received. */
    int delivered() {
        return accepted ? target.received() : 0;
    }

    boolean isClosed() {
        return accepted && client.isClosed() && target.isClosed();
    }

    /** Makes the client send the bytes between these two stream offsets. */
    void send(int from, int to) {
        for (int at = from; at < to; at += 1400) {
            ofClient(client.segment(at, Math.min(to, at + 1400)));
        }
    }

    /** The client retransmits its unacknowledged bytes up to this offset, in segments of random size. */
    void clientRepeats(int end) {
        if (!greeted) {
            ofClient(client.syn(SYN));
            return;
        }
        for (int at = client.acknowledged(); at < end; ) {
            int to = Math.min(end, at + 1 + random.nextInt(1 + Math.min(1400, stream.length)));
            send(at, to);
            at = to;
        }
    }

    /**
     * Makes the target retransmit its unacknowledged bytes. If the client's FIN has arrived, the target also sends a
     * FIN.
     */
    void targetRepeats() {
        if (accepted) {
            int end = RESPONSE.length + (delivered() > stream.length ? 1 : 0);
            for (int at = target.acknowledged(); at < end; at += 50) {
                ofTarget(target.segment(at, Math.min(end, at + 50)));
            }
        } else if (target != null) {
            ofTarget(target.syn(SYN | ACK));
        }
    }

    /**
     * Advances the clock and runs the SNI routing timer. The timer handles all connections, so call this only while no
     * other connection is waiting for a timeout.
     */
    void later(double seconds) {
        settle(Leg.FED);
        model.later(seconds);
        path.hellos().age(seconds);
        path.hellos().tick();
        path.hellos().fed().forEach(this::feed);
        settle(Leg.FED);
        assertThat(chosen != null || !model.isOverdue()).as("SYN sent to the target in time").isTrue();
    }

    /** Delivers all packets in the order in which they were sent. Continues with any new packets until none is left. */
    void settle() {
        settle(Leg.values());
    }

    /**
     * Delivers packets only on the given parts of the path, such as {@link Leg#TO_TARGET}. Continues until no packet is
     * in flight there.
     */
    void settle(Leg... legs) {
        for (List<Flight> next = take(legs); !next.isEmpty(); next = take(legs)) {
            next.forEach(this::deliver);
        }
    }

    List<Flight> take(Leg... legs) {
        List<Flight> taken = flights.stream()
                .filter(flight -> List.of(legs).contains(flight.leg()))
                .toList();
        flights.removeAll(taken);
        return taken;
    }

    void feed(byte[] frame) {
        flights.add(new Flight(Leg.FED, frame));
    }

    void deliver(Flight flight) {
        switch (flight.leg()) {
            case TO_CLIENT -> clientHears(checked(flight.frame(), VIP, CLIENT));
            case TO_TARGET -> targetHears(checked(flight.frame(), CLIENT, chosen));
            default -> {
                Optional<Flight> result = cross(flight);
                if (chosen == null) {
                    judge(Tcp.in(flight.frame()), result);
                }
                result.ifPresent(flights::add);
                path.hellos().fed().forEach(this::feed);
            }
        }
    }

    /** Passes a packet through the data path and returns the resulting packet. Thread-safe. */
    Optional<Flight> cross(Flight flight) {
        boolean reply = flight.leg() == Leg.FROM_TARGET;
        DataPath.Passage passage =
                path.pass(reply ? hook : hook.forClients(), reply ? Side.SERVERS : Side.CLIENTS, flight.frame(), 0);
        if (passage.verdict() == Hook.Verdict.DROPPED) {
            return Optional.empty();
        }
        return Optional.of(new Flight(
                Tcp.in(passage.frame()).sourcePort() == port ? Leg.TO_TARGET : Leg.TO_CLIENT, passage.frame()));
    }

    private void judge(Tcp segment, Optional<Flight> result) {
        if (segment.has(SYN)) {
            assertThat(result.map(Flight::leg)).as("SYN-ACK").contains(Leg.TO_CLIENT);
        } else if (!model.hears(client.place(segment.sequence()), segment.data().length, segment.has(FIN))) {
            assertThat(result).as("output for an ignored segment").isEmpty();
        } else if (result.isPresent() && result.get().leg() == Leg.TO_TARGET) {
            assertThat(model.mayCall())
                    .as("may send the SYN after %d bytes", model.whole())
                    .isTrue();
            chosen = model.target();
        } else {
            assertThat(model.mustCall())
                    .as("must send the SYN after %d bytes", model.whole())
                    .isFalse();
            assertThat(result.map(ack -> client.place(Tcp.in(ack.frame()).acknowledgment())))
                    .as("acknowledged")
                    .isEqualTo(segment.data().length > 0 ? Optional.of(model.whole()) : Optional.empty());
        }
    }

    private void clientHears(Tcp segment) {
        if (!greeted) {
            greeted = true;
            client.synchronize(segment);
        }
        if (client.receive(segment)) {
            ofClient(client.ack());
        }
    }

    private void targetHears(Tcp segment) {
        if (!segment.has(SYN)) {
            accepted = true;
            if (target.receive(segment)) {
                ofTarget(target.ack());
            }
            return;
        }
        if (target == null) {
            target = new TcpEnd(chosen.port(), port, random.nextInt(), RESPONSE, stream);
            target.synchronize(segment);
        }
        ofTarget(accepted ? target.ack() : target.syn(SYN | ACK));
    }

    /** Returns the TCP segment of a frame, after checking its addresses, ports and checksum. */
    private Tcp checked(byte[] sent, Role from, Role to) {
        byte[] frame = Tcp.withUsualZero(sent);
        Tcp segment = Tcp.in(frame);
        Transport right = segment.from(from == CLIENT ? port : from.port()).to(to == CLIENT ? port : to.port());
        byte[] expected = Packet.between(family, from, to, right).frame();
        int addresses = family == Family.V4 ? 26 : 22;
        if (!Arrays.equals(frame, addresses, frame.length, expected, addresses, expected.length)) {
            assertThat(HexFormat.of().formatHex(frame, addresses, frame.length))
                    .as("from %s to %s at %s: %s", from, to, hook, Dissector.text(frame))
                    .isEqualTo(HexFormat.of().formatHex(expected, addresses, expected.length));
        }
        return segment;
    }

    private void ofClient(Tcp segment) {
        flights.add(new Flight(
                Leg.FROM_CLIENT, Packet.between(family, CLIENT, VIP, segment).frame()));
    }

    private void ofTarget(Tcp segment) {
        flights.add(new Flight(
                Leg.FROM_TARGET, Packet.between(family, chosen, CLIENT, segment).frame()));
    }
}
