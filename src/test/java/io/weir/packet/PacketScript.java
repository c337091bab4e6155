package io.weir.packet;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.flow.FlowRecord;
import io.weir.model.Flow;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.ExplainQuery;
import io.weir.stats.diagnosis.Prediction;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Sends the packets of one test case through the data path. After each packet, the test case must assert what happened
 * to the packet, including all counter changes.
 */
public final class PacketScript {

    /** The client's initial TCP sequence number. */
    public static final int CLIENT_ISN = 1000;

    public static final int TARGET_ISN = 0x7fff_fff0; // close to signed overflow, to test sequence number arithmetic

    private final Family family;
    private final Hook hook;
    private final DataPath path;
    private final Set<Reason> seenReasons = EnumSet.noneOf(Reason.class);
    private Setup setup = Setup.defaults();
    private Step uncheckedStep;
    private boolean usesSni;
    private boolean keepsNextHops;

    PacketScript(Family family, Hook hook, DataPath path) {
        this.family = family;
        this.hook = hook;
        this.path = path;
        path.tables().clear();
        path.disableChecksumOffload(false);
        path.setPooling(Pooling.NONE);
        path.install(setup, Modes.NONE);
    }

    public Family family() {
        return family;
    }

    public Hook hook() {
        return hook;
    }

    public boolean isV4() {
        return family == Family.V4;
    }

    public DataPath path() {
        return path;
    }

    /** Changes the configuration and writes it to the BPF maps. */
    public void configure(UnaryOperator<Setup> change) {
        setup = change.apply(setup);
        path.install(setup);
    }

    /** Sets the forwarding modes of all listeners. */
    void setModes(Modes modes) {
        path.install(setup, modes);
    }

    /** Sets the load balancing options of all listeners. */
    void setPooling(Pooling pooling) {
        path.setPooling(pooling);
        path.install(setup);
    }

    /** Replaces the targets of the default target group, {@link Setup#GROUP}. */
    public void setTargets(Role... targets) {
        configure(current -> current.withTargets(Setup.GROUP, targets));
    }

    /**
     * Caches the default target's next hop, and keeps it valid through changes of the configuration. So even the first
     * packet of a test can take the XDP fast path. Call this before the test sends any packet.
     */
    void keepNextHopCached() {
        handshake(Role.OTHER_CLIENT, Role.VIP, Role.TARGET);
        path.clearFlows();
        keepsNextHops = true;
    }

    public void advanceTime(double seconds) {
        path.tables().age(seconds);
        if (usesSni) {
            path.hellos().age(seconds);
        }
    }

    /**
     * Adds the SNI routes defined in {@link SniFixture}. From then on, each packet's assertions also cover the ClientHello
     * counters and any packets that the data path generates.
     */
    void enableSni() {
        usesSni = true;
        path.disableChecksumOffload(true);
        path.hellos().clear();
        configure(SniFixture::addRoutes);
    }

    /** Advances the clock and runs the SNI timer. Asserts that the timer sends exactly the expected packets. */
    void runTimerAfter(double seconds, Packet... expected) {
        advanceTime(seconds);
        path.hellos().tick();
        Step.assertFrames(path.hellos().takeInjected(), List.of(expected));
    }

    public Packet tcp(Role from, Role to, int flags, int sequence, int acknowledgment) {
        return Packet.between(
                family,
                from,
                to,
                new Transport.Tcp(
                        from.port(), to.port(), flags, sequence, acknowledgment, new byte[0], new byte[] {1, 2, 3}));
    }

    public Packet tcp(Role from, Role to, int flags) {
        return tcp(from, to, flags, CLIENT_ISN + 1, TARGET_ISN + 1);
    }

    public Packet syn(Role from, Role to) {
        return tcp(from, to, SYN, CLIENT_ISN, 0);
    }

    public Packet synAck(Role from, Role to) {
        return tcp(from, to, SYN | ACK, TARGET_ISN, CLIENT_ISN + 1);
    }

    /**
     * Returns a UDP datagram that is long enough for the XDP fast path. The fast path skips datagrams that are shorter
     * than a TCP header.
     */
    public Packet udp(Role from, Role to) {
        return udp(from, to, 13);
    }

    public Packet udp(Role from, Role to, int bytes) {
        byte[] data = new byte[bytes];
        for (int i = 0; i < bytes; i++) {
            data[i] = (byte) (i * 7 + 1);
        }
        return Packet.between(family, from, to, new Transport.Udp(from.port(), to.port(), true, data));
    }

    /** Injects a packet on the interface that faces the clients. */
    public Step fromClient(Packet packet) {
        return injectAt(hook.forClients(), Side.CLIENTS, packet.frame());
    }

    /** Like {@link #fromClient}, for a packet that Weir resizes, or replaces with a reply. */
    Step fromClientResized(Packet packet) {
        return injectResized(() -> fromClient(packet));
    }

    /** Injects a packet that Weir resizes. See {@link DataPath#disableChecksumOffload}. */
    Step injectResized(Supplier<Step> injection) {
        return ProgramRunner.withoutChecksumOffload(injection);
    }

    /**
     * Injects a packet from a target into the BPF hook under test. An ingress hook sees the packet arrive from the
     * target. The egress hook sees the packet leave towards the client.
     */
    public Step fromTarget(Packet packet) {
        Side side = Arrays.stream(Role.values())
                .filter(role -> role.isTarget() && role.address(family).equals(packet.source()))
                .map(Role::side)
                .findFirst()
                .orElse(Side.SERVERS);
        return injectAt(hook, side, packet.frame());
    }

    /** Sends a packet into the BPF hook under test. The packet arrives from the given side. */
    public Step inject(Side side, Packet packet) {
        return injectAt(hook, side, packet.frame());
    }

    public Step injectAt(Hook entryHook, Side side, byte[] frame) {
        return injectAt(entryHook, side, frame, 0);
    }

    /** Sends a frame at the given hook. {@code gsoSize} is the GSO segment size, or 0 for none. */
    public Step injectAt(Hook entryHook, Side side, byte[] frame, int gsoSize) {
        finish();
        if (keepsNextHops) {
            NextHopCache.revalidate(path);
        }
        DataPath.Outcome outcome = path.run(entryHook, side, frame, gsoSize);
        // SNI routing uses random SYN cookies, so a TCP checksum may be zero by chance. Accept both one's complement
        // forms of zero: 0xffff and 0x0000.
        if (usesSni) {
            byte[] normalized = Transport.Tcp.normalizeZeroChecksum(outcome.frame());
            outcome = new DataPath.Outcome(outcome.verdict(), normalized, outcome.changed());
        }
        if (entryHook == hook) {
            seenReasons.addAll(outcome.changed().reasons().keySet());
        }
        uncheckedStep = new Step(
                family,
                frame,
                outcome,
                usesSni ? path.hellos().takeEffects() : SniTables.Effects.NONE,
                () -> uncheckedStep = null);
        return uncheckedStep;
    }

    /** Returns the expected form of a client's packet after it was translated and routed to the target. */
    public Packet forwarded(Packet packet, Role target) {
        return packet.withDestination(target).routed(target.side(), target);
    }

    public Packet forwarded(Packet packet) {
        return forwarded(packet, Role.TARGET);
    }

    /** Returns a target's reply as the client should receive it. */
    public Packet returned(Packet packet, Role vip, Role client) {
        Packet translated = packet.withSource(vip);
        return hook == Hook.EGRESS ? translated : translated.routed(Side.CLIENTS, client);
    }

    public Packet returned(Packet packet) {
        return returned(packet, Role.VIP, Role.CLIENT);
    }

    public void handshake() {
        handshake(Role.CLIENT, Role.VIP, Role.TARGET);
    }

    public void handshake(Role client, Role vip, Role target) {
        Packet syn = syn(client, vip);
        fromClient(syn).counting(target, Counters.Count.SYNS).sent(forwarded(syn, target));
        Packet synAck = synAck(target, client);
        expectSent(fromTarget(synAck), returned(synAck, vip, client));
        Packet ack = tcp(client, vip, ACK);
        fromClient(ack)
                .counting(target, Counters.Count.HANDSHAKES)
                .confirming(target)
                .sent(forwarded(ack, target));
    }

    /** Establishes a UDP flow by sending a request, its reply and a second request. */
    public void establishUdp() {
        sendRequest(udp(Role.CLIENT, Role.VIP));
        sendReply(udp(Role.TARGET, Role.CLIENT));
        Packet secondRequest = udp(Role.CLIENT, Role.VIP);
        fromClient(secondRequest).confirming(Role.TARGET).sent(forwarded(secondRequest));
    }

    /**
     * Expects that a target's packet is forwarded. At TC egress, the program only translates the packet and the kernel
     * sends it. At the other hooks, the program sends the packet itself.
     */
    public void expectSent(Step step, Packet expected) {
        if (hook == Hook.EGRESS) {
            step.translated(expected);
        } else {
            step.sent(expected);
        }
    }

    /** Sends a packet from TARGET, and expects it to reach CLIENT. */
    public void sendReply(Packet packet) {
        expectSent(fromTarget(packet), returned(packet));
    }

    /** Sends a packet from CLIENT, and expects it to reach TARGET. */
    public void sendRequest(Packet packet) {
        fromClient(packet).sent(forwarded(packet));
    }

    /** Adds a replica of a peer node's flow. */
    public void addReplica(Role client, Role vip, Role target, int protocol) {
        FlowRecord flow = PeerFlows.flow(family, client, vip, target, protocol);
        assertThat(path.replicas().put(PeerFlows.PEER, List.of(flow)).stored()).isEqualTo(1);
    }

    /** Adds a replica of a peer node's flow between CLIENT and TARGET. */
    public void addReplica(int protocol) {
        addReplica(Role.CLIENT, Role.VIP, Role.TARGET, protocol);
    }

    /** Returns the flow table entry that matches packets from one host to another, if the flow is established. */
    public Optional<Tables.Flow> flow(Role from, Role to, int protocol) {
        return Optional.ofNullable(path.tables().read().flows().get(key(from, to, protocol)));
    }

    public Optional<Tables.HalfOpen> halfOpen(Role client, Role vip, int protocol) {
        return Optional.ofNullable(path.tables().read().halfOpen().get(key(client, vip, protocol)));
    }

    public Tables.Key key(Role from, Role to, int protocol) {
        return new Tables.Key(from.address(family), from.port(), to.address(family), to.port(), protocol);
    }

    /** Returns what {@code weir explain} predicts for a packet from CLIENT to the VIP. */
    Prediction explain(Protocol protocol) {
        return path.explain(new ExplainQuery(
                protocol,
                Role.CLIENT.address(family),
                Optional.of(Role.CLIENT.port()),
                new Flow.Peer(Role.VIP.address(family), Role.VIP.port()),
                Optional.empty()));
    }

    /** Fails unless the test case has asserted what happened to the last packet that it sent. */
    void finish() {
        assertThat(uncheckedStep).as("a packet whose result was never asserted").isNull();
    }

    /** Returns the reason codes that were counted at the BPF hook under test. */
    Set<Reason> seenReasons() {
        return seenReasons;
    }
}
