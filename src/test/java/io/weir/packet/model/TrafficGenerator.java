package io.weir.packet.model;

import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.PSH;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;

import io.weir.flow.FlowRecord;
import io.weir.model.IpAddress.Family;
import io.weir.model.NodeId;
import io.weir.packet.Packet;
import io.weir.packet.PeerFlows;
import io.weir.packet.Role;
import io.weir.packet.Side;
import io.weir.packet.Tables;
import io.weir.packet.Transport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/** Generates random packets and peer reports. The packets use few addresses, so that many of them share a flow. */
final class TrafficGenerator {

    static final Role[] CLIENTS = {
        Role.CLIENT,
        Role.OTHER_CLIENT,
        Role.FAR_CLIENT,
        Role.SILENT_CLIENT,
        Role.UNROUTED_CLIENT,
        Role.TUNNELLED_CLIENT,
        Role.UNATTACHED_CLIENT
    };
    private static final Role[] VIPS = {Role.VIP, Role.OTHER_VIP, Role.NON_VIP};
    static final Role[] TARGETS = {
        Role.TARGET, Role.OTHER_TARGET, Role.THIRD_TARGET, Role.LOW_MTU_TARGET, Role.UNLINKED_TARGET,
        Role.SILENT_TARGET, Role.UNREACHABLE_TARGET, Role.LOCAL_TARGET, Role.TUNNELLED_TARGET, Role.UNROUTED_TARGET,
        Role.LOOPBACK_TARGET, Role.LINK_LOCAL_TARGET, Role.CLIENT_LINK_TARGET
    };
    private static final int[] FLAGS = {
        SYN, SYN, SYN, SYN | ACK, SYN | ACK, ACK, ACK, ACK, ACK, ACK | PSH, FIN | ACK, FIN | ACK, RST, RST | ACK, 0,
        SYN | FIN, 255
    };
    private static final Byte[] CORRUPT_BYTES = {0, 1, 4, 5, 6, 17, 44, 58, 60, -1};
    private static final Integer[] ACK_OFFSETS = {-1, 0, 2, 65535, 65536, 65537, 70000};
    private static final int TARGET_ISN = 0x7fff_fff0;

    private final Random random;
    private final List<Role> clients;
    private final List<Role> vips;
    private final List<Family> families;
    private final int ports;
    private final int portStride;
    private final List<byte[]> sentFrames = new ArrayList<>();
    private List<Packet> pendingFragments = List.of();
    private boolean pendingFromTarget;

    /** Creates a generator. If {@code smallTable} is true, the flow table is so small that flows get evicted. */
    TrafficGenerator(Random random, boolean smallTable) {
        this.random = random;
        this.clients = randomSubset(CLIENTS);
        this.vips = randomSubset(VIPS);
        this.families = smallTable ? List.of(pick(Family.values())) : randomSubset(Family.values());
        this.ports = 1 + random.nextInt(smallTable ? 40 : 3);
        this.portStride = chance(50) ? 100 : 0;
    }

    /** Returns a random non-empty subset. Using only a few hosts makes random packets more likely to share a flow. */
    private <T> List<T> randomSubset(T[] values) {
        List<T> shuffled = new ArrayList<>(List.of(values));
        Collections.shuffle(shuffled, random);
        return List.copyOf(shuffled.subList(0, 1 + random.nextInt(values.length)));
    }

    /** A frame and the interface where it arrives. */
    record Arrival(boolean fromTargets, Side side, byte[] frame) {}

    /** Returns a random pause in seconds, up to five minutes. Adds 2 ms, so that no pause ends exactly on a timeout. */
    double pauseSeconds() {
        int[] halfSeconds = {1, 1, 2, 3, 4, 10, 21, 22, 60, 61, 62, 118, 122, 602};
        return halfSeconds[random.nextInt(halfSeconds.length)] * 0.5 + 0.002;
    }

    /** Returns a random flow age of up to 20 seconds. */
    private int ageMillis() {
        int seconds = random.nextInt(20);
        // Avoid an age of exactly 1 s. Weir treats RSTs differently after a flow's first second, and clock skew could
        // put the kernel and the model on different sides of that limit.
        return (seconds == 1 ? 20 : seconds) * 1000;
    }

    /** Remembers an outgoing frame, so that a later ICMP error can quote it. */
    void recordSent(byte[] frame) {
        sentFrames.add(frame);
        if (sentFrames.size() > 20) {
            sentFrames.removeFirst();
        }
    }

    Arrival next(Model model) {
        if (!pendingFragments.isEmpty()) {
            Packet fragment = pendingFragments.getFirst();
            pendingFragments = pendingFragments.subList(1, pendingFragments.size());
            if (chance(85)) {
                return new Arrival(pendingFromTarget, side(fragment, pendingFromTarget), mutated(fragment.frame()));
            }
        }
        int kind = random.nextInt(100);
        if (kind < 12 && !sentFrames.isEmpty()) {
            return icmpError();
        }
        return kind < 50 ? fromTarget(model) : fromClient();
    }

    /** The kinds of messages in which peers report their flows. */
    enum UpdateType {
        PUT,
        REMOVE,
        /** The flow moves from one peer to another. */
        HAND_OVER,
        /** The peer that forwarded the flow has died, and this node takes the flow over. */
        CLAIM
    }

    record PeerUpdate(NodeId owner, UpdateType type, FlowRecord flow) {
        NodeId otherPeer() {
            return owner.equals(PeerFlows.PEER) ? PeerFlows.OTHER_PEER : PeerFlows.PEER;
        }
    }

    /** Returns a random flow report from a peer. The flow's target is occasionally unknown to this node. */
    PeerUpdate nextPeerUpdate() {
        Role client = clients.get(random.nextInt(clients.size()));
        Role vip = vips.get(random.nextInt(vips.size()));
        Family family = families.get(random.nextInt(families.size()));
        Role target = chance(60) ? TARGETS[random.nextInt(3)] : chance(10) ? Role.SERVER_ROUTER : pick(TARGETS);
        int targetPort = Math.max(1, target.port());
        FlowRecord flow = PeerFlows.flow(
                family,
                client,
                clientPort(vip),
                vip,
                target.address(family),
                targetPort,
                chance(65) ? Transport.TCP : Transport.UDP);
        flow = chance(20) ? PeerFlows.withAge(flow, Duration.ofMillis(ageMillis())) : flow;
        UpdateType type = chance(70) ? UpdateType.PUT : pick(UpdateType.values());
        return new PeerUpdate(
                chance(70) ? PeerFlows.PEER : PeerFlows.OTHER_PEER,
                type,
                chance(30) ? PeerFlows.withIdle(flow, Duration.ofSeconds(7)) : flow);
    }

    /** Picks a client port. Each VIP gets its own range of client ports, unless {@code portStride} is 0. */
    private int clientPort(Role vip) {
        return 40000 + portStride * Arrays.asList(VIPS).indexOf(vip) + random.nextInt(ports);
    }

    private Arrival fromClient() {
        Role client = clients.get(random.nextInt(clients.size()));
        Role vip = vips.get(random.nextInt(vips.size()));
        int port = clientPort(vip);
        Family family = families.get(random.nextInt(families.size()));
        Packet packet = Packet.between(family, client, vip, transport(port, vip.port()));
        packet = packet.withSource(client.address(family), port);
        return arrival(packet, false);
    }

    /** Picks a random flow and returns a packet from its target. If no flow exists, returns a client's packet. */
    private Arrival fromTarget(Model model) {
        List<Flow> flows = model.state.table.flows().stream()
                .filter(flow -> flow.state != Tables.State.REPLACED)
                .toList();
        if (flows.isEmpty()) {
            return fromClient();
        }
        Flow flow = flows.get(random.nextInt(flows.size()));
        Tables.Key key = flow.replyKey();
        boolean acksFin = flow.isIn(Flow.CONFIRMED) && chance(40);
        Transport transport = key.protocol() == Transport.TCP
                ? tcp(key.sourcePort(), key.destinationPort(), acksFin ? flow.acknowledgment : acknowledgment())
                : udp(key.sourcePort(), key.destinationPort());
        Packet packet = Packet.between(key.family(), Role.TARGET, Role.CLIENT, transport)
                .withSource(key.source(), key.sourcePort())
                .withDestination(key.destination(), key.destinationPort());
        return arrival(packet, true);
    }

    private Transport transport(int from, int to) {
        return chance(65) ? tcp(from, to, acknowledgment()) : udp(from, to);
    }

    private int acknowledgment() {
        return chance(80) ? TARGET_ISN + 1 : chance(50) ? TARGET_ISN + pick(ACK_OFFSETS) : random.nextInt();
    }

    private Transport tcp(int from, int to, int acknowledgment) {
        return new Transport.Tcp(
                from,
                to,
                FLAGS[random.nextInt(FLAGS.length)],
                TARGET_ISN,
                acknowledgment,
                new byte[chance(20) ? 12 : 0],
                data(60));
    }

    private Transport udp(int from, int to) {
        return new Transport.Udp(from, to, chance(80), data(chance(25) ? 1600 : 60));
    }

    private byte[] data(int maxBytes) {
        byte[] data = new byte[random.nextInt(maxBytes)];
        random.nextBytes(data);
        return data;
    }

    private Arrival arrival(Packet whole, boolean fromTargets) {
        Packet packet = whole.withIdentification(random.nextInt(4));
        if (chance(10)) {
            packet = packet.withTtl(random.nextInt(4));
        }
        if (chance(5)) {
            packet = chance(70) ? packet.tagged(7) : packet.tagged(7, 8);
        }
        packet = withRandomIpOptions(packet);
        if (chance(12) && packet.transportBytes().length > 64) {
            List<Packet> fragments = packet.fragments(8 * (3 + random.nextInt(60)));
            pendingFragments = fragments.subList(1, Math.min(fragments.size(), 6));
            pendingFromTarget = fromTargets;
            packet = fragments.getFirst();
        }
        return new Arrival(fromTargets, side(packet, fromTargets), mutated(packet.frame()));
    }

    /**
     * Returns the side of the balancer on which a packet arrives. A target's packet sometimes arrives on the clients'
     * side, to simulate a forged packet.
     */
    private Side side(Packet packet, boolean fromTargets) {
        if (!fromTargets || chance(8)) {
            return Side.CLIENTS;
        }
        return Arrays.stream(TARGETS)
                .filter(target -> target.address(packet.family()).equals(packet.source()))
                .map(Role::side)
                .filter(side -> side != Side.LOOPBACK)
                .findFirst()
                .orElse(Side.SERVERS);
    }

    private Packet withRandomIpOptions(Packet packet) {
        if (!chance(15)) {
            return packet;
        }
        if (packet.family() == Family.V4) {
            return packet.withOptions(new byte[4 * (1 + random.nextInt(10))]);
        }
        int[] types = {
            Packet.HOP_BY_HOP, Packet.DESTINATION, Packet.DESTINATION, Packet.ROUTING, Packet.AUTHENTICATION, 50
        };
        Packet.Extension[] headers = new Packet.Extension[random.nextInt(8)];
        for (int i = 0; i < headers.length; i++) {
            byte[] body = new byte[8 * (1 + random.nextInt(chance(10) ? 120 : 3)) - 2];
            body[1] = (byte) (chance(10) ? 1 : 0);
            headers[i] = new Packet.Extension(
                    types[chance(80) ? 1 + random.nextInt(2) : random.nextInt(types.length)], body);
        }
        return packet.withExtensions(headers);
    }

    /**
     * Returns an ICMP error that quotes an earlier packet. The error's sender is either a router or the destination of
     * the quoted packet.
     */
    private Arrival icmpError() {
        byte[] frame = sentFrames.get(random.nextInt(sentFrames.size()));
        ParsedPacket quoted = new ParsedPacket(frame);
        boolean v4 = quoted.family == Family.V4;
        byte[] network = Arrays.copyOfRange(frame, quoted.ipOffset, frame.length);
        byte[] quote = chance(60) ? network : Arrays.copyOf(network, Math.min(network.length, 18 + random.nextInt(70)));
        boolean fromTargets = Arrays.stream(CLIENTS)
                .anyMatch(client -> client.address(quoted.family).equals(quoted.source));
        Role router = fromTargets ? Role.SERVER_ROUTER : Role.ROUTER;
        int type = v4 ? new int[] {3, 11, 12, 8}[random.nextInt(4)] : new int[] {1, 2, 3, 4, 128}[random.nextInt(5)];
        Packet packet = Packet.between(
                quoted.family,
                router,
                Role.CLIENT,
                new Transport.Icmp(quoted.family, type, random.nextInt(5), 1280, quote));
        packet = packet.withDestination(quoted.source, 0);
        if (chance(40)) {
            packet = packet.withSource(quoted.destination, 0);
        }
        return new Arrival(fromTargets, fromTargets ? Side.SERVERS : Side.CLIENTS, mutated(packet.frame()));
    }

    /** Randomly corrupts some frames by changing a field, truncating the frame, or appending bytes. */
    private byte[] mutated(byte[] frame) {
        if (!chance(15)) {
            return frame;
        }
        byte[] changed = frame.clone();
        switch (random.nextInt(4)) {
            case 0 -> {
                for (int i = 1 + random.nextInt(3); i > 0; i--) {
                    int bit = 8 * 12 + random.nextInt(8 * (Math.min(changed.length, 110) - 12));
                    changed[bit / 8] ^= (byte) (1 << bit % 8);
                }
            }
            case 1 -> changed = Arrays.copyOf(changed, 14 + random.nextInt(changed.length - 13));
            case 2 -> changed = Arrays.copyOf(changed, changed.length + random.nextInt(40));
            default -> changed[14 + random.nextInt(Math.min(changed.length, 90) - 14)] = pick(CORRUPT_BYTES);
        }
        return changed;
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    @SafeVarargs
    private <T> T pick(T... values) {
        return values[random.nextInt(values.length)];
    }
}
