package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static io.weir.stats.Reason.SYN_ANSWERED;

import io.weir.packet.Counters.Count;
import io.weir.packet.Hellos.Outcome;
import io.weir.packet.Transport.Tcp;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A test connection to a listener with SNI routes. This class builds the packets as the client and the target see them,
 * and runs the steps that many test cases share. A test case may override the fields. Offsets in the TCP stream are
 * relative: the first data byte has offset 0.
 */
final class Caller {

    private static final byte[] NOTHING = {};
    private static final int OFFERED_SCALE = 8;

    int port = CLIENT.port();
    int isn = Story.CLIENT_ISN;
    int window = 300;
    SynOptions options = SynOptions.USUAL;
    byte[] stream = ClientHello.of(Tenants.NAME);
    Role vip = VIP;
    Role target = TARGET;
    int targetIsn = Story.TARGET_ISN;
    int targetWindow = 1001;
    SynOptions targetOptions = SynOptions.USUAL;
    int offeredMss;
    boolean isOfferedSack = true;
    int cookie;

    private final Story story;

    Caller(Story story) {
        this.story = story;
        offeredMss = story.v4() ? 1460 : 1440;
    }

    /** Returns a new connection whose client port is one higher. */
    Caller next() {
        Caller next = new Caller(story);
        next.port = port + 1;
        return next;
    }

    /** Returns a later connection from the same client port, with new initial sequence numbers. */
    Caller successor() {
        Caller next = new Caller(story);
        next.port = port;
        next.isn = isn + 5_000_000;
        next.targetIsn = targetIsn + 7_000_000;
        return next;
    }

    Caller saying(byte[] bytes, Role reached) {
        stream = bytes;
        target = reached;
        return this;
    }

    Packet ofClient(int flags, int at, int acknowledgment, int room, byte[] tcpOptions, byte[] data) {
        return Packet.between(
                story.family(),
                CLIENT,
                vip,
                new Tcp(port, vip.port(), flags, isn + 1 + at, acknowledgment, room, tcpOptions, data));
    }

    Packet syn() {
        return ofClient(SYN, -1, 0, 64240, options.offered(), NOTHING);
    }

    Packet segment(int flags, int from, int to) {
        return ofClient(
                flags, from, cookie + 1, window, NOTHING, from == to ? NOTHING : Arrays.copyOfRange(stream, from, to));
    }

    Packet bytes(int from, int to) {
        return segment(from == to ? ACK : ACK | PSH, from, to);
    }

    Packet hello() {
        return bytes(0, stream.length);
    }

    /** Returns the segment in which the data path resends this range of the client's data. */
    Packet fed(int from, int to) {
        return bytes(from, to).withIdentification(0);
    }

    /** Returns the buffered client data as the data path resends it to the target, in segments of the given size. */
    List<Packet> replay(int size) {
        return IntStream.iterate(0, at -> at == 0 || at < stream.length, at -> at + size)
                .mapToObj(at -> fed(at, Math.min(stream.length, at + size)))
                .toList();
    }

    /** The SYN that the data path sends to the target on behalf of the client. */
    Packet call() {
        return ofClient(
                        SYN,
                        -1,
                        0,
                        Math.min(0xffff, window << options.shift()),
                        agreed().remembered(story.family()).written(),
                        NOTHING)
                .withIdentification(0);
    }

    private SynOptions agreed() {
        return new SynOptions(options.mss(), options.sack() && isOfferedSack, options.scale());
    }

    Packet cookieSynAck() {
        SynOptions offer =
                new SynOptions(offeredMss, agreed().sack(), options.scales() ? OFFERED_SCALE : SynOptions.ABSENT);
        return RejectRows.answer(
                syn(), new Tcp(vip.port(), port, SYN | ACK, cookie, isn + 1, Hellos.ROOM, offer.written(), NOTHING));
    }

    byte[] reset() {
        return RejectRows.reset(syn(), RST, cookie + 1, 0);
    }

    Packet ofTarget(int flags, int at, int acknowledged, int length) {
        return Packet.between(
                story.family(),
                target,
                CLIENT,
                new Tcp(
                        target.port(),
                        port,
                        flags,
                        targetIsn + 1 + at,
                        isn + 1 + acknowledged,
                        targetWindow,
                        (flags & SYN) == 0 ? NOTHING : targetOptions.offered(),
                        ClientHello.noise(length)));
    }

    Packet synAck() {
        return ofTarget(SYN | ACK, -1, 0, 0);
    }

    /** A client's packet with sequence numbers translated for the target. */
    Packet forTarget(Packet packet) {
        Tcp tcp = (Tcp) packet.transport();
        return packet.with(new Tcp(
                port,
                vip.port(),
                tcp.flags(),
                tcp.sequence(),
                tcp.acknowledgment() + (tcp.has(ACK) ? targetIsn - cookie : 0),
                targetOptions.scales() ? tcp.window() : Math.min(0xffff, tcp.window() << options.shift()),
                tcp.options(),
                tcp.data()));
    }

    /** A target's packet with sequence numbers translated for the client. */
    Packet forClient(Packet packet) {
        Tcp tcp = (Tcp) packet.transport();
        int room = options.scales() ? (tcp.window() << targetOptions.shift()) >> OFFERED_SCALE : tcp.window();
        return packet.with(new Tcp(
                target.port(),
                port,
                tcp.flags(),
                tcp.sequence() - targetIsn + cookie,
                tcp.acknowledgment(),
                Math.min(0xffff, room),
                tcp.options(),
                tcp.data()));
    }

    void getsCookie() {
        getsCookie(syn());
    }

    void getsCookie(Packet syn) {
        Step step = story.client(syn);
        cookie = step.sequence();
        step.answered(SYN_ANSWERED, cookieSynAck().frame());
    }

    /** Completes the client's handshake, which the data path answers itself with a SYN cookie. */
    void opens() {
        getsCookie();
        story.client(bytes(0, 0)).dropped(HELLO_TAKEN);
    }

    /**
     * Sends a partial ClientHello that does not yet contain the whole server name. Expects the data path to acknowledge
     * the bytes up to stream offset {@code upTo}.
     */
    void isAcknowledged(Packet segment, int upTo) {
        int room = options.scales() ? ((Hellos.ROOM - upTo) >> OFFERED_SCALE) + 1 : Hellos.ROOM - upTo;
        Tcp ack = new Tcp(vip.port(), port, ACK, cookie + 1, isn + 1 + upTo, room, NOTHING, NOTHING);
        story.client(segment)
                .answered(HELLO_TAKEN, RejectRows.answer(segment, ack).frame());
    }

    /** Expects the data path to react to the client's packet in {@code step} by sending a SYN to the target. */
    void calls(Step step) {
        step.counting(target, Count.SYNS).sent(story.forwarded(call(), target));
    }

    void calls(Packet segment, Outcome outcome) {
        calls(story.client(segment).reading(outcome));
    }

    /** Completes the client's handshake, and sends the ClientHello in one segment. */
    void calls() {
        opens();
        calls(hello(), Outcome.ROUTED);
    }

    /**
     * Completes the handshake and sends the ClientHello in two segments. Expects the data path to acknowledge the first
     * segment, and to resend the whole ClientHello after the target's SYN-ACK.
     */
    void isReplayed(int first) {
        opens();
        isAcknowledged(bytes(0, first), first);
        calls(bytes(first, stream.length), Outcome.ROUTED);
        replays(story.target(synAck()), replay(offeredMss));
    }

    Step confirmed(Step step) {
        return step.counting(target, Count.HANDSHAKES).confirming(target);
    }

    /**
     * Expects a packet, such as the target's SYN-ACK, to make the data path send the buffered client data to the
     * target. The packet itself must not be forwarded.
     *
     * @param step the result of sending that packet
     * @param segments the segments that the target must receive
     */
    void replays(Step step, List<Packet> segments) {
        step.feeding(segments).dropped(HELLO_TAKEN);
        segments.forEach(this::asks);
    }

    /**
     * Sends the target's SYN-ACK, and expects the target to receive the buffered client data. Then exchanges data in
     * both directions.
     *
     * <p>Precondition: the data path has not acknowledged any client data yet.
     */
    void isAnswered() {
        replays(confirmed(story.target(synAck())), replay(offeredMss));
        talks();
    }

    /** Makes the target acknowledge all resent client data, and then exchanges data in both directions. */
    void isSettled() {
        Packet ack = ofTarget(ACK, 0, stream.length, 0);
        receives(confirmed(story.target(ack)), ack);
        talks();
    }

    void connects(Outcome outcome) {
        opens();
        calls(hello(), outcome);
        isAnswered();
    }

    void connects() {
        connects(Outcome.ROUTED);
    }

    /** Returns the target's first data segment, which has 99 bytes. */
    Packet response() {
        return ofTarget(ACK | PSH, 0, stream.length, 99);
    }

    /** Returns the segment that the client sends after it has received {@link #response}. */
    Packet request() {
        return ofClient(ACK | PSH, stream.length, cookie + 100, window, NOTHING, ClientHello.noise(33));
    }

    void talks() {
        receives(response());
        asks(request());
    }

    void asks(Packet packet) {
        asks(story.client(packet), packet);
    }

    void asks(Step step, Packet packet) {
        step.sent(story.forwarded(forTarget(packet), target));
    }

    void receives(Packet packet) {
        receives(story.target(packet), packet);
    }

    void receives(Step step, Packet packet) {
        story.leaves(step, story.returned(forClient(packet), vip, CLIENT));
    }

    /**
     * Advances the clock, and asserts that the connection's timer fires after {@code seconds}, but not earlier. The
     * timer generates an empty TCP segment that appears to come from the client. This method passes that segment to the
     * data path, and returns the result.
     */
    Step isWokenAfter(double seconds) {
        Packet wakeup = fed(stream.length, stream.length);
        story.ticksAfter(seconds - 0.1);
        story.ticksAfter(0.1, wakeup);
        return story.client(wakeup);
    }
}
