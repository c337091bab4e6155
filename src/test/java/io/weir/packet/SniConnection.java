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
import io.weir.packet.SniTables.Outcome;
import io.weir.packet.Transport.Tcp;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A test connection to a listener with SNI routes. This class builds the packets as the client and the target see them,
 * and runs the steps that many test cases share. A test case may override the fields. Offsets in the TCP stream are
 * relative: the first data byte has offset 0.
 */
final class SniConnection {

    private static final byte[] EMPTY = {};
    private static final int OFFERED_SCALE = 8;

    int port = CLIENT.port();
    int isn = PacketScript.CLIENT_ISN;
    int window = 300;
    SynOptions options = SynOptions.DEFAULT;
    byte[] stream = ClientHello.of(SniFixture.NAME);
    Role vip = VIP;
    Role target = TARGET;
    int targetIsn = PacketScript.TARGET_ISN;
    int targetWindow = 1001;
    SynOptions targetOptions = SynOptions.DEFAULT;
    int offeredMss;
    boolean isSackOffered = true;
    int cookie;

    private final PacketScript script;

    SniConnection(PacketScript script) {
        this.script = script;
        offeredMss = script.isV4() ? 1460 : 1440;
    }

    /** Returns a new connection whose client port is one higher. */
    SniConnection next() {
        SniConnection next = new SniConnection(script);
        next.port = port + 1;
        return next;
    }

    /** Returns a later connection from the same client port, with new initial sequence numbers. */
    SniConnection successor() {
        SniConnection next = new SniConnection(script);
        next.port = port;
        next.isn = isn + 5_000_000;
        next.targetIsn = targetIsn + 7_000_000;
        return next;
    }

    SniConnection withStream(byte[] bytes, Role expectedTarget) {
        stream = bytes;
        target = expectedTarget;
        return this;
    }

    Packet clientPacket(int flags, int offset, int acknowledgment, int windowSize, byte[] tcpOptions, byte[] data) {
        return Packet.between(
                script.family(),
                CLIENT,
                vip,
                new Tcp(port, vip.port(), flags, isn + 1 + offset, acknowledgment, windowSize, tcpOptions, data));
    }

    Packet syn() {
        return clientPacket(SYN, -1, 0, 64240, options.unalignedBytes(), EMPTY);
    }

    Packet segment(int flags, int from, int to) {
        return clientPacket(
                flags, from, cookie + 1, window, EMPTY, from == to ? EMPTY : Arrays.copyOfRange(stream, from, to));
    }

    Packet dataSegment(int from, int to) {
        return segment(from == to ? ACK : ACK | PSH, from, to);
    }

    Packet hello() {
        return dataSegment(0, stream.length);
    }

    /** Returns the segment in which the data path resends this range of the client's data. */
    Packet replayedSegment(int from, int to) {
        return dataSegment(from, to).withIdentification(0);
    }

    /** Returns the client's data, split into the segments that the target should receive. */
    List<Packet> replayedSegments(int size) {
        return IntStream.iterate(0, offset -> offset == 0 || offset < stream.length, offset -> offset + size)
                .mapToObj(offset -> replayedSegment(offset, Math.min(stream.length, offset + size)))
                .toList();
    }

    /** The SYN that the data path sends to the target on behalf of the client. */
    Packet synToTarget() {
        return clientPacket(
                        SYN,
                        -1,
                        0,
                        Math.min(0xffff, window << options.shift()),
                        negotiatedOptions().withDefaultMss(script.family()).dataPathBytes(),
                        EMPTY)
                .withIdentification(0);
    }

    private SynOptions negotiatedOptions() {
        return new SynOptions(options.mss(), options.sack() && isSackOffered, options.scale());
    }

    Packet cookieSynAck() {
        SynOptions offer = new SynOptions(
                offeredMss, negotiatedOptions().sack(), options.hasScale() ? OFFERED_SCALE : SynOptions.ABSENT);
        return RejectRows.replyTo(
                syn(),
                new Tcp(
                        vip.port(),
                        port,
                        SYN | ACK,
                        cookie,
                        isn + 1,
                        SniTables.BUFFER_BYTES,
                        offer.dataPathBytes(),
                        EMPTY));
    }

    byte[] reset() {
        return RejectRows.reset(syn(), RST, cookie + 1, 0);
    }

    Packet targetPacket(int flags, int offset, int acknowledged, int length) {
        return Packet.between(
                script.family(),
                target,
                CLIENT,
                new Tcp(
                        target.port(),
                        port,
                        flags,
                        targetIsn + 1 + offset,
                        isn + 1 + acknowledged,
                        targetWindow,
                        (flags & SYN) == 0 ? EMPTY : targetOptions.unalignedBytes(),
                        ClientHello.randomBytes(length)));
    }

    Packet synAck() {
        return targetPacket(SYN | ACK, -1, 0, 0);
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
                targetOptions.hasScale() ? tcp.window() : Math.min(0xffff, tcp.window() << options.shift()),
                tcp.options(),
                tcp.data()));
    }

    /** A target's packet with sequence numbers translated for the client. */
    Packet forClient(Packet packet) {
        Tcp tcp = (Tcp) packet.transport();
        int windowSize = options.hasScale() ? (tcp.window() << targetOptions.shift()) >> OFFERED_SCALE : tcp.window();
        return packet.with(new Tcp(
                target.port(),
                port,
                tcp.flags(),
                tcp.sequence() - targetIsn + cookie,
                tcp.acknowledgment(),
                Math.min(0xffff, windowSize),
                tcp.options(),
                tcp.data()));
    }

    void requestCookie() {
        requestCookie(syn());
    }

    void requestCookie(Packet syn) {
        Step step = script.fromClient(syn);
        cookie = step.sequence();
        step.replied(SYN_ANSWERED, cookieSynAck().frame());
    }

    /** Completes the TCP handshake between the client and Weir. */
    void clientHandshake() {
        requestCookie();
        script.fromClient(dataSegment(0, 0)).dropped(HELLO_TAKEN);
    }

    /**
     * Sends a partial ClientHello that does not yet contain the whole server name. Expects the data path to acknowledge
     * the bytes up to stream offset {@code upTo}.
     */
    void assertAcknowledged(Packet segment, int upTo) {
        int windowSize = options.hasScale()
                ? ((SniTables.BUFFER_BYTES - upTo) >> OFFERED_SCALE) + 1
                : SniTables.BUFFER_BYTES - upTo;
        Tcp ack = new Tcp(vip.port(), port, ACK, cookie + 1, isn + 1 + upTo, windowSize, EMPTY, EMPTY);
        script.fromClient(segment)
                .replied(HELLO_TAKEN, RejectRows.replyTo(segment, ack).frame());
    }

    /** Expects the client's packet to trigger a SYN to the target. */
    void expectSynToTarget(Step step) {
        step.counting(target, Count.SYNS).sent(script.forwarded(synToTarget(), target));
    }

    void expectSynToTarget(Packet segment, Outcome outcome) {
        expectSynToTarget(script.fromClient(segment).countingHello(outcome));
    }

    /** Connects, sends the ClientHello, and expects a SYN to the target. */
    void expectSynToTarget() {
        clientHandshake();
        expectSynToTarget(hello(), Outcome.ROUTED);
    }

    /**
     * Completes the handshake and sends the ClientHello in two segments. Expects the data path to acknowledge the first
     * segment, and to resend the whole ClientHello after the target's SYN-ACK.
     */
    void sendSplitHello(int firstLength) {
        clientHandshake();
        assertAcknowledged(dataSegment(0, firstLength), firstLength);
        expectSynToTarget(dataSegment(firstLength, stream.length), Outcome.ROUTED);
        expectReplay(script.fromTarget(synAck()), replayedSegments(offeredMss));
    }

    Step expectEstablished(Step step) {
        return step.counting(target, Count.HANDSHAKES).confirming(target);
    }

    /**
     * Expects Weir to react to a packet by sending the buffered client data to the target.
     *
     * @param segments the TCP segments that the target must receive
     */
    void expectReplay(Step step, List<Packet> segments) {
        step.injecting(segments).dropped(HELLO_TAKEN);
        segments.forEach(this::sendRequest);
    }

    /**
     * Sends the target's SYN-ACK, and expects the target to receive the buffered client data. Then exchanges data in
     * both directions.
     *
     * <p>Precondition: the data path has not acknowledged any client data yet.
     */
    void completeTargetHandshake() {
        expectReplay(expectEstablished(script.fromTarget(synAck())), replayedSegments(offeredMss));
        exchangeData();
    }

    /** Makes the target acknowledge all resent client data, and then exchanges data in both directions. */
    void acknowledgeReplay() {
        Packet ack = targetPacket(ACK, 0, stream.length, 0);
        sendReply(expectEstablished(script.fromTarget(ack)), ack);
        exchangeData();
    }

    void connect(Outcome outcome) {
        clientHandshake();
        expectSynToTarget(hello(), outcome);
        completeTargetHandshake();
    }

    void connect() {
        connect(Outcome.ROUTED);
    }

    /** Returns the target's first data segment, which has 99 bytes. */
    Packet response() {
        return targetPacket(ACK | PSH, 0, stream.length, 99);
    }

    /** Returns the segment that the client sends after it has received {@link #response}. */
    Packet request() {
        return clientPacket(ACK | PSH, stream.length, cookie + 100, window, EMPTY, ClientHello.randomBytes(33));
    }

    void exchangeData() {
        sendReply(response());
        sendRequest(request());
    }

    void sendRequest(Packet packet) {
        sendRequest(script.fromClient(packet), packet);
    }

    void sendRequest(Step step, Packet packet) {
        step.sent(script.forwarded(forTarget(packet), target));
    }

    void sendReply(Packet packet) {
        sendReply(script.fromTarget(packet), packet);
    }

    void sendReply(Step step, Packet packet) {
        script.expectSent(step, script.returned(forClient(packet), vip, CLIENT));
    }

    /**
     * Asserts that the connection's timer fires after {@code seconds}. The timer injects a packet into the data path;
     * this method returns the result of processing that packet.
     */
    Step fireTimerAfter(double seconds) {
        Packet wakeup = replayedSegment(stream.length, stream.length);
        script.runTimerAfter(seconds - 0.1);
        script.runTimerAfter(0.1, wakeup);
        return script.fromClient(wakeup);
    }
}
