package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Checks the result of running one packet through the data path. A test first declares the expected counter changes. It
 * then calls a method such as {@link #sent} or {@link #passed}, which runs the assertions.
 */
public final class Step {

    private final Family family;
    private final byte[] frame;
    private final DataPath.Outcome outcome;
    private final Runnable onChecked;
    private final Map<Reason, Long> reasons = new EnumMap<>(Reason.class);
    private final Map<Integer, Map<Count, Long>> targets = new TreeMap<>();
    private final Map<String, Long> connections = new TreeMap<>();
    private final SniTables.Effects effects;
    private final List<SniTables.Outcome> hellos = new ArrayList<>();
    private List<Packet> injected = List.of();
    private long flows;
    private boolean checksumsWrong;
    private Optional<Family> targetFamily = Optional.empty();

    Step(Family family, byte[] frame, DataPath.Outcome outcome, SniTables.Effects effects, Runnable onChecked) {
        this.effects = effects;
        this.family = family;
        this.frame = frame;
        this.outcome = outcome;
        this.onChecked = onChecked;
    }

    /** Expects a counter of the target to increase by one. Repeated calls for the same counter add up. */
    public Step counting(Role target, Count count) {
        return counting(target, count, 1);
    }

    public Step counting(Role target, Count count, long delta) {
        targets.computeIfAbsent(Setup.index(target, targetFamily.orElse(family)), absent -> new EnumMap<>(Count.class))
                .merge(count, delta, (current, added) -> current + added == 0 ? null : Long.valueOf(current + added));
        return this;
    }

    /** Makes the following expectations apply to the targets of this address family. */
    Step withTargetsOf(Family newFamily) {
        targetFamily = Optional.of(newFamily);
        return this;
    }

    /** Expects a counter of the default target ({@link Role#TARGET}) to increase by one. */
    public Step counting(Count count) {
        return counting(Role.TARGET, count);
    }

    /** Expects the counter for this reason code to increase by one. */
    public Step withReason(Reason reason) {
        reasons.merge(reason, 1L, Long::sum);
        return this;
    }

    /** Expects a flow to the target to become established. */
    public Step confirming(Role target) {
        return confirming(target, Setup.PROXY);
    }

    public Step confirming(Role target, int proxy) {
        flows++;
        connections.merge(proxy + " to " + Setup.index(target, targetFamily.orElse(family)), 1L, Long::sum);
        return counting(target, Count.CONNECTIONS).counting(target, Count.ACTIVE);
    }

    /** Expects this node to take over a replicated flow. The takeover does not count as a new connection. */
    public Step promoting(Role target) {
        flows++;
        return withReason(Reason.PROMOTED).counting(target, Count.ACTIVE);
    }

    /** Expects the target's number of active flows to decrease by one. */
    public Step ending(Role target) {
        return counting(target, Count.ACTIVE, -1);
    }

    /** Declares that the input had wrong checksums. The output's checksums must then be off by the same amount. */
    public Step withWrongChecksums() {
        checksumsWrong = true;
        return this;
    }

    /** Expects the program to send this packet directly, bypassing the kernel's stack. */
    public void sent(Packet expected) {
        countPacket(expected);
        check(Hook.Verdict.SENT, expected.frame());
    }

    /**
     * Expects the data path to forward {@code packet} to the target, and to update the target's traffic counters.
     *
     * @param expected the frame that the target must receive
     */
    void sentTo(Role target, Packet packet, byte[] expected) {
        if (!(packet.transport() instanceof Transport.Icmp)) {
            counting(target, Count.PACKETS_FORWARD).counting(target, Count.BYTES_FORWARD, packet.ipBytes().length);
        }
        check(Hook.Verdict.SENT, expected);
    }

    /** Asserts that Weir forwarded this reply and updated the target's counters. */
    void sentFrom(Role target, Packet packet, byte[] expected) {
        if (!(packet.transport() instanceof Transport.Icmp)) {
            counting(target, Count.PACKETS_REPLY).counting(target, Count.BYTES_REPLY, packet.ipBytes().length);
        }
        check(Hook.Verdict.SENT, expected);
    }

    byte[] outputFrame() {
        return outcome.frame();
    }

    /** Expects the fragment to be queued unchanged until the first fragment of its datagram arrives. */
    public void queued() {
        withReason(Reason.FRAGMENT_EARLY);
        check(Hook.Verdict.SENT, frame);
    }

    /** Expects the packet to be translated and passed to the kernel's stack, with this reason code. */
    public void rewritten(Reason reason, Packet expected) {
        withReason(reason);
        countPacket(expected);
        check(Hook.Verdict.PASSED, expected.frame());
    }

    /** Expects the data path to translate the packet and pass it to the kernel, as is normal at the egress hook. */
    public void translated(Packet expected) {
        countPacket(expected);
        check(Hook.Verdict.PASSED, expected.frame());
    }

    /** Expects the packet to be passed to the kernel's stack unchanged, with this reason code. */
    public void passed(Reason reason) {
        withReason(reason);
        check(Hook.Verdict.PASSED, frame);
    }

    public void dropped(Reason reason) {
        withReason(reason);
        assertVerdictAndCounters(Hook.Verdict.DROPPED);
    }

    /** Expects the packet to be rejected, with this frame as the answer. */
    public void rejected(byte[] reply) {
        replied(Reason.REJECTED, reply);
    }

    /** Expects the data path to count this reason code, and to send {@code reply} in place of the packet. */
    void replied(Reason reason, byte[] reply) {
        withReason(reason);
        check(Hook.Verdict.SENT, reply);
    }

    /** Expects a TLS ClientHello to be counted with this outcome. */
    Step countingHello(SniTables.Outcome hello) {
        hellos.add(hello);
        return this;
    }

    /** Expects the data path to inject these segments at the client-facing interface, as if the client sent them. */
    Step injecting(List<Packet> segments) {
        injected = segments;
        return this;
    }

    /**
     * Returns the sequence number of the output segment. Tests use it to learn the SYN cookie, which they cannot
     * predict.
     */
    int sequence() {
        return Transport.Tcp.parse(outcome.frame()).sequence();
    }

    static void assertFrames(List<byte[]> frames, List<Packet> packets) {
        List<byte[]> expected = packets.stream().map(Packet::frame).toList();
        if (Arrays.deepEquals(frames.toArray(), expected.toArray())) {
            return;
        }
        assertThat(frames.stream().map(Dissector::describe).toList())
                .as("injected frames")
                .isEqualTo(expected.stream().map(Dissector::describe).toList());
        assertThat(frames.stream().map(HexFormat.of()::formatHex).toList())
                .isEqualTo(expected.stream().map(HexFormat.of()::formatHex).toList());
    }

    private void check(Hook.Verdict verdict, byte[] expected) {
        if (!checksumsWrong) {
            assertThat(Dissector.wrongChecksums(expected))
                    .as("wrong checksums in the expected frame")
                    .isEmpty();
        }
        if (!Arrays.equals(outcome.frame(), expected)) { // describing frames is slow, so do it only for a failure
            assertThat(Dissector.describe(outcome.frame())).isEqualTo(Dissector.describe(expected));
            assertThat(HexFormat.of().formatHex(outcome.frame()))
                    .as("bytes")
                    .isEqualTo(HexFormat.of().formatHex(expected));
        }
        assertVerdictAndCounters(verdict);
    }

    private void assertVerdictAndCounters(Hook.Verdict verdict) {
        onChecked.run();
        assertThat(outcome.changed().reasons()).as("reasons").isEqualTo(reasons);
        assertThat(outcome.verdict()).as("verdict").isEqualTo(verdict);
        assertThat(outcome.changed().targets()).as("counters of targets").isEqualTo(targets);
        assertThat(outcome.changed().connections()).as("connections").isEqualTo(connections);
        assertThat(outcome.changed().flows()).as("flows").isEqualTo(flows);
        assertThat(effects.outcomes()).as("hellos").isEqualTo(hellos);
        assertFrames(effects.injected(), injected);
    }

    /** Adds the packet to the expected traffic counters of its target. ICMP errors are not counted. */
    private void countPacket(Packet expected) {
        if (expected.transport() instanceof Transport.Icmp) {
            return;
        }
        int bytes = expected.ipBytes().length;
        boolean isForward = Arrays.stream(Role.values())
                .anyMatch(role -> role.isTarget() && role.address(family).equals(expected.destination()));
        for (Role role : Role.values()) {
            if (!role.isTarget()) {
                continue;
            }
            if (role.address(family).equals(expected.destination())) {
                counting(role, Count.PACKETS_FORWARD, 1).counting(role, Count.BYTES_FORWARD, bytes);
            } else if (!isForward && role.address(family).equals(inputSource(expected))) {
                counting(role, Count.PACKETS_REPLY, 1).counting(role, Count.BYTES_REPLY, bytes);
            }
        }
    }

    /** Returns the source IP address of the input frame. {@code expected} only supplies the number of VLAN tags. */
    private IpAddress inputSource(Packet expected) {
        int offset = 14 + 4 * expected.vlanTags().size() + (family == Family.V4 ? 12 : 8);
        return IpAddress.ofBytes(Arrays.copyOfRange(frame, offset, offset + family.bits() / 8));
    }

    /** Returns the TCP or UDP source port of the output packet. Useful when a test cannot predict the port. */
    int sourcePort() {
        return ByteBuffer.wrap(outcome.frame()).getChar(family == Family.V4 ? 34 : 54);
    }

    int acknowledgment() {
        return ByteBuffer.wrap(outcome.frame()).getInt(family == Family.V4 ? 42 : 62);
    }
}
