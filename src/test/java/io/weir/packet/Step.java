package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Reason;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Checks the result of one packet. Declare the expected counters first, then the expected verdict. */
public final class Step {

    private final Family family;
    private final byte[] frame;
    private final DataPath.Outcome outcome;
    private final Runnable done;
    private final Map<Reason, Long> reasons = new EnumMap<>(Reason.class);
    private final Map<Integer, Map<Count, Long>> targets = new TreeMap<>();
    private final Map<String, Long> connections = new TreeMap<>();
    private final Hellos.Effects effects;
    private final List<Hellos.Outcome> hellos = new ArrayList<>();
    private List<Packet> fed = List.of();
    private long flows;
    private boolean checksumsWrong;
    private Optional<Family> targetFamily = Optional.empty();

    Step(Family family, byte[] frame, DataPath.Outcome outcome, Hellos.Effects effects, Runnable done) {
        this.effects = effects;
        this.family = family;
        this.frame = frame;
        this.outcome = outcome;
        this.done = done;
    }

    /** Expects that a counter of the target increases by one. Expected changes that add up to zero are dropped. */
    public Step counting(Role target, Count count) {
        return counting(target, count, 1);
    }

    public Step counting(Role target, Count count, long by) {
        targets.computeIfAbsent(Setup.index(target, targetFamily.orElse(family)), absent -> new EnumMap<>(Count.class))
                .merge(count, by, (one, other) -> one + other == 0 ? null : Long.valueOf(one + other));
        return this;
    }

    /** Later expectations refer to the targets of this address family. */
    Step withTargetsOf(Family other) {
        targetFamily = Optional.of(other);
        return this;
    }

    /** Expects that a counter of TARGET increases by one. */
    public Step counting(Count count) {
        return counting(Role.TARGET, count);
    }

    /** Expects that a reason is counted although the packet is sent. */
    public Step noting(Reason reason) {
        reasons.merge(reason, 1L, Long::sum);
        return this;
    }

    /** Expects a new confirmed flow. */
    public Step confirming(Role target) {
        return confirming(target, Setup.PROXY);
    }

    public Step confirming(Role target, int proxy) {
        flows++;
        connections.merge(proxy + " to " + Setup.index(target, targetFamily.orElse(family)), 1L, Long::sum);
        return counting(target, Count.CONNECTIONS).counting(target, Count.ACTIVE);
    }

    /** Expects that this node takes over a peer's flow, which does not count as a new connection. */
    public Step promoting(Role target) {
        flows++;
        return noting(Reason.PROMOTED).counting(target, Count.ACTIVE);
    }

    /** Expects the end of a flow. */
    public Step ending(Role target) {
        return counting(target, Count.ACTIVE, -1);
    }

    /** The packet had wrong checksums, and they must stay wrong by the same difference. */
    public Step withWrongChecksums() {
        checksumsWrong = true;
        return this;
    }

    /** The packet was sent without the kernel's stack. */
    public void sent(Packet expected) {
        countPacket(expected);
        check(Hook.Verdict.SENT, expected.frame());
    }

    /** The packet was sent to a target with its addresses unchanged, as this frame. */
    void sentTo(Role target, Packet packet, byte[] expected) {
        if (!(packet.transport() instanceof Transport.Icmp)) {
            counting(target, Count.PACKETS_FORWARD).counting(target, Count.BYTES_FORWARD, packet.network().length);
        }
        check(Hook.Verdict.SENT, expected);
    }

    byte[] result() {
        return outcome.frame();
    }

    /** Expects that the packet was queued unchanged. */
    public void waiting() {
        noting(Reason.FRAGMENT_EARLY);
        check(Hook.Verdict.SENT, frame);
    }

    /** The packet was translated and passed to the kernel's stack, for this reason. */
    public void rewritten(Reason reason, Packet expected) {
        noting(reason);
        countPacket(expected);
        check(Hook.Verdict.PASSED, expected.frame());
    }

    /** The packet was translated and sent by the kernel's stack, which is the only possibility at egress. */
    public void translated(Packet expected) {
        countPacket(expected);
        check(Hook.Verdict.PASSED, expected.frame());
    }

    /** The packet was passed on unchanged, for this reason. */
    public void passed(Reason reason) {
        noting(reason);
        check(Hook.Verdict.PASSED, frame);
    }

    public void dropped(Reason reason) {
        noting(reason);
        assertVerdictAndCounters(Hook.Verdict.DROPPED);
    }

    /** The packet was dropped, and this frame is sent in its place. */
    public void rejected(byte[] answer) {
        answered(Reason.REJECTED, answer);
    }

    /** Expects that the packet was consumed for this reason, and that this frame is sent instead. */
    void answered(Reason reason, byte[] answer) {
        noting(reason);
        check(Hook.Verdict.SENT, answer);
    }

    /** Expects that a hello is counted. */
    Step reading(Hellos.Outcome hello) {
        hellos.add(hello);
        return this;
    }

    /** Expects that these segments are injected at the clients' interface. */
    Step feeding(List<Packet> segments) {
        fed = segments;
        return this;
    }

    /** The sequence number of the resulting segment. Rows need it because they cannot predict a SYN cookie. */
    int sequence() {
        return Transport.Tcp.in(outcome.frame()).sequence();
    }

    static void assertFrames(List<byte[]> frames, List<Packet> packets) {
        List<byte[]> expected = packets.stream().map(Packet::frame).toList();
        assertThat(frames.stream().map(Dissector::text).toList())
                .as("what is made to come in")
                .isEqualTo(expected.stream().map(Dissector::text).toList());
        assertThat(frames.stream().map(HexFormat.of()::formatHex).toList())
                .isEqualTo(expected.stream().map(HexFormat.of()::formatHex).toList());
    }

    private void check(Hook.Verdict verdict, byte[] expected) {
        if (!checksumsWrong) {
            assertThat(Dissector.wrongChecksums(expected))
                    .as("checksums the row expects")
                    .isEmpty();
            assertThat(Dissector.wrongChecksums(outcome.frame()))
                    .as("wrong checksums")
                    .isEmpty();
        }
        assertThat(Dissector.text(outcome.frame())).isEqualTo(Dissector.text(expected));
        assertThat(HexFormat.of().formatHex(outcome.frame()))
                .as("bytes")
                .isEqualTo(HexFormat.of().formatHex(expected));
        assertVerdictAndCounters(verdict);
    }

    private void assertVerdictAndCounters(Hook.Verdict verdict) {
        done.run();
        assertThat(outcome.changed().reasons()).as("reasons").isEqualTo(reasons);
        assertThat(outcome.verdict()).as("verdict").isEqualTo(verdict);
        assertThat(outcome.changed().targets()).as("counters of targets").isEqualTo(targets);
        assertThat(outcome.changed().connections()).as("connections").isEqualTo(connections);
        assertThat(outcome.changed().flows()).as("flows").isEqualTo(flows);
        assertThat(effects.counted()).as("hellos").isEqualTo(hellos);
        assertFrames(effects.fed(), fed);
    }

    /** Each translated packet is counted for its target, except ICMP errors. */
    private void countPacket(Packet expected) {
        if (expected.transport() instanceof Transport.Icmp) {
            return;
        }
        int bytes = expected.network().length;
        boolean isForward = Arrays.stream(Role.values())
                .anyMatch(role -> role.isTarget() && role.address(family).equals(expected.destination()));
        for (Role role : Role.values()) {
            if (!role.isTarget()) {
                continue;
            }
            if (role.address(family).equals(expected.destination())) {
                counting(role, Count.PACKETS_FORWARD, 1).counting(role, Count.BYTES_FORWARD, bytes);
            } else if (!isForward && role.address(family).equals(arrivedFrom(expected))) {
                counting(role, Count.PACKETS_REPLY, 1).counting(role, Count.BYTES_REPLY, bytes);
            }
        }
    }

    /**
     * The source address before translation. Translation changes no lengths, so its offset is the same as in the
     * expected packet.
     */
    private IpAddress arrivedFrom(Packet expected) {
        int at = 14 + 4 * expected.tags().size() + (family == Family.V4 ? 12 : 8);
        return IpAddress.ofBytes(Arrays.copyOfRange(frame, at, at + family.bits() / 8));
    }

    /** The source port of the TCP or UDP packet that was sent, for rows that cannot predict it. */
    int sourcePort() {
        return ByteBuffer.wrap(outcome.frame()).getChar(family == Family.V4 ? 34 : 54);
    }

    int acknowledgment() {
        return ByteBuffer.wrap(outcome.frame()).getInt(family == Family.V4 ? 42 : 62);
    }
}
