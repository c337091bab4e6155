package io.weir.packet.model;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters;
import io.weir.packet.Counters.Count;
import io.weir.packet.Setup;
import io.weir.packet.Tables;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.PieceKey;
import io.weir.packet.Tables.State;
import io.weir.packet.Transport;
import io.weir.stats.Reason;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The model's flows and counters. Times are in jiffies, and the clock advances only when a test advances it. */
final class Memory {

    /**
     * The maximum number of established UDP flows per client address and port. A client can reach the limit by sending
     * to many VIP ports. Further flows stay half-open and can be evicted.
     */
    private static final int UDP_FLOWS_OF_PORT = 16;

    final Table table;
    final Map<PieceKey, Piece> pieces = new HashMap<>();
    private final Buckets<String> sourceBuckets = new Buckets<>();
    private final Buckets<Integer> targetBuckets = new Buckets<>();
    private final Map<Reason, Long> reasons = new EnumMap<>(Reason.class);
    private final Map<Integer, Map<Count, Long>> targets = new TreeMap<>();
    private final Map<String, Long> connections = new TreeMap<>();
    private final int room;
    private long flowCount;
    private long datagramCount;
    long now = 1L << 40;

    /**
     * Creates empty tables.
     *
     * @param connections the maximum number of local flows. Replicated flows have a separate limit of the same size
     * @param small whether the flow table has only one bucket
     */
    Memory(int connections, boolean small) {
        this.room = connections;
        this.table = new Table(small);
    }

    record Piece(int sourcePort, int destinationPort, long seen) {}

    void count(Reason reason) {
        reasons.merge(reason, 1L, Long::sum);
    }

    void count(int target, Count count, long by) {
        targets.computeIfAbsent(target, absent -> new EnumMap<>(Count.class)).merge(count, by, Long::sum);
    }

    static void countTotals(Flow flow, boolean reply, int bytes) {
        flow.packets[reply ? 1 : 0]++;
        flow.bytes[reply ? 1 : 0] += bytes;
    }

    /** Finds the half-open flow of a client's packet and refreshes its timestamp. */
    Flow halfOpen(Key packet) {
        return renewed(table.ofClient(packet, Flow.HALF_OPEN, now));
    }

    Flow renewed(Flow half) {
        if (half != null) {
            half.seen = now;
            table.turn(half);
        }
        return half;
    }

    /** Whether a half-open flow uses the same client address, client port and target as this flow. */
    boolean isShared(Flow flow) {
        return table.ofTarget(flow.answer(), Flow.HALF_OPEN, now) != null;
    }

    /** Whether the client is already connected to this target from the same port, through another VIP. */
    boolean isTaken(Flow flow) {
        Flow standing = table.ofTarget(flow.answer(), Flow.CONFIRMED, now);
        return standing != null && standing.state == State.ESTABLISHED && !isSameVip(standing.key, flow.key);
    }

    private static boolean isSameVip(Key one, Key other) {
        return one.destination().equals(other.destination()) && one.destinationPort() == other.destinationPort();
    }

    boolean hasShadows() {
        return shadowCount() > 0;
    }

    private long shadowCount() {
        return table.flows().stream().filter(flow -> flow.isIn(Flow.SHADOWED)).count();
    }

    /** Whether there is room for one more replica of a peer's flow. */
    boolean takesShadow(Setup setup) {
        return shadowCount() < full(setup);
    }

    private int full(Setup setup) {
        return Math.min(room, setup.full());
    }

    /** Whether a half-open flow is older than a second. */
    boolean isLasting(Flow half) {
        return now - half.created >= Setup.HZ;
    }

    /** Whether the per-client rate limit allows one more connection from this client. */
    boolean takesSource(IpAddress client, int protocol, Setup setup) {
        return sourceBuckets.begins(source(client), setup.limits().perSource(), protocol == Transport.TCP, now);
    }

    private static String source(IpAddress client) {
        return client.family() == Family.V4 ? client.toString() : new Cidr(client, 64).toString();
    }

    /** Whether the per-target rate limit allows one more connection to this target. */
    boolean takesTarget(int target, int protocol, Setup setup) {
        return targetBuckets.begins(target, setup.limits().perTarget(), protocol == Transport.TCP, now);
    }

    /** Applies the rate limits to a handshake's last packet. Returns the reason code for a refusal, or NONE. */
    Reason completes(Flow half, Setup setup) {
        if (!sourceBuckets.completes(source(half.key.source()), setup.limits().perSource(), now)) {
            return Reason.SOURCE_LIMITED;
        }
        return targetBuckets.completes(half.target, setup.limits().perTarget(), now)
                ? Reason.NONE
                : Reason.TARGET_LIMITED;
    }

    /** Inserts a flow. Returns false if there is no room and no flow can be evicted. */
    boolean put(Flow flow) {
        Optional<Table.Place> place = table.place(flow.key.family());
        if (place.isEmpty()) {
            return false;
        }
        Flow loser = place.get().loser();
        if (loser != null && !Table.isOverdue(loser, now)) {
            count(Reason.HALF_OPEN_EVICTED);
        }
        table.put(flow, place.get());
        return true;
    }

    /** Inserts a half-open flow. Returns false if there is no room and no flow can be evicted. */
    boolean begin(Flow half) {
        half.seen = now;
        half.created = now;
        if (!put(half)) {
            return false;
        }
        if (half.state == State.SYN_SENT) {
            count(half.target, Count.SYNS, 1);
        }
        if (half.state == State.PICKED_UP) {
            count(Reason.PICKED_UP);
        }
        return true;
    }

    void forget(Flow flow) {
        table.flows().remove(flow);
    }

    enum Confirmation {
        DONE,
        /** Another flow already exists between the same client port and VIP. */
        ALREADY,
        /** The flow table is full. */
        FULL,
        /**
         * The same client port already reaches the same target through another VIP. The target's replies to the two
         * connections would look identical.
         */
        TAKEN
    }

    /** Turns a half-open or replicated flow into an established local flow with the given state and flags. */
    Confirmation confirm(Flow flow, Flow.Standing standing, Setup setup) {
        boolean shadowed = flow.state == State.SHADOWED;
        boolean datagrams = flow.key.protocol() == Transport.UDP;
        if (flowCount >= full(setup)
                || (datagrams
                        && !shadowed
                        && (flowCount >= setup.highWatermark() || datagramCount >= setup.highWatermark() / 3 * 2))) {
            return Confirmation.FULL;
        }
        if (isTaken(flow)) {
            return Confirmation.TAKEN;
        }
        List<Flow> others = table.ofPort(flow);
        if (others.stream().anyMatch(other -> other.isIn(Flow.CONFIRMED) && other.key.equals(flow.key))) {
            return Confirmation.ALREADY;
        }
        long unevictable =
                others.stream().filter(other -> !other.isIn(Flow.HALF_OPEN)).count();
        if (datagrams && !shadowed && unevictable >= UDP_FLOWS_OF_PORT) {
            return Confirmation.FULL;
        }
        for (Flow other : others) {
            if (other.key.equals(flow.key) && (shadowed ? other.isIn(Flow.HALF_OPEN) : other.isIn(Flow.SHADOWED))) {
                forget(other);
            } else if (other.isIn(Flow.CONFIRMED) && other.answer().equals(flow.answer())) {
                end(other);
            }
        }
        flow.become(standing);
        flow.unproven = false;
        flow.seen = now;
        flow.asked = now;
        flow.created = shadowed || datagrams ? flow.created : now;
        table.turn(flow);
        flowCount++;
        datagramCount += datagrams ? 1 : 0;
        count(flow.target, Count.ACTIVE, 1);
        if (!shadowed) {
            count(flow.target, Count.CONNECTIONS, 1);
            connections.merge(flow.proxy + " to " + flow.target, 1L, Long::sum);
        }
        return Confirmation.DONE;
    }

    /**
     * Ends a flow before its timeout. The record is not removed, because the model tests do not run the expiry timer.
     */
    void end(Flow flow) {
        flow.state = State.REPLACED;
        count(flow.target, Count.ACTIVE, -1);
    }

    /** Whether the flow has been idle for longer than its timeout. */
    boolean isOver(Flow flow) {
        int seconds = flow.state == State.CLOSING ? Setup.CLOSING_SECONDS : Setup.ESTABLISHED_SECONDS;
        return now - flow.seen > Setup.jiffies(seconds);
    }

    Counters counters() {
        Map<Integer, Map<Count, Long>> changed = new TreeMap<>();
        targets.forEach((target, counts) -> {
            Map<Count, Long> some = new EnumMap<>(Count.class);
            counts.forEach((count, value) -> {
                if (value != 0) {
                    some.put(count, value);
                }
            });
            if (!some.isEmpty()) {
                changed.put(target, some);
            }
        });
        return new Counters(
                reasons.isEmpty() ? new EnumMap<>(Reason.class) : new EnumMap<>(reasons),
                changed,
                new TreeMap<>(connections),
                flowCount);
    }

    /** The tables, without flows that have timed out. */
    Tables tables() {
        Map<Key, Tables.Flow> confirmed = new HashMap<>();
        Map<Key, Tables.HalfOpen> half = new HashMap<>();
        Map<Key, Tables.Totals> totals = new HashMap<>();
        Map<Key, Tables.Shadow> shadows = new HashMap<>();
        for (Flow flow : table.flows()) {
            if (flow.isIn(Flow.CONFIRMED)) {
                confirmed.put(flow.key, direction(flow, false));
                confirmed.put(flow.answer(), direction(flow, true));
                totals(flow, totals);
            } else if (flow.isIn(Flow.SHADOWED)) {
                shadows.put(flow.key, new Tables.Shadow(flow.address, flow.port, flow.proxy, seconds(flow.created)));
            } else if (flow.isIn(Flow.HALF_OPEN) && !Table.isOverdue(flow, now)) {
                half.put(
                        flow.key,
                        new Tables.HalfOpen(
                                flow.state, flow.target, flow.proxy, flow.acknowledgment, seconds(flow.seen)));
            }
        }
        Map<PieceKey, Tables.Piece> remembered = new HashMap<>();
        pieces.forEach((key, piece) ->
                remembered.put(key, new Tables.Piece(piece.sourcePort, piece.destinationPort, seconds(piece.seen))));
        return new Tables(confirmed, half, totals, remembered, shadows);
    }

    private static void totals(Flow flow, Map<Key, Tables.Totals> into) {
        for (int direction = 0; direction < 2; direction++) {
            if (flow.packets[direction] > 0) {
                into.put(
                        direction == 0 ? flow.key : flow.answer(),
                        new Tables.Totals(flow.packets[direction], flow.bytes[direction]));
            }
        }
    }

    private Tables.Flow direction(Flow flow, boolean reply) {
        return new Tables.Flow(
                reply ? flow.key.destination() : flow.address,
                reply ? flow.key.destinationPort() : flow.port,
                reply,
                flow.state,
                flow.target,
                reply ? 0 : flow.proxy,
                reply ? flow.flags & ~Flow.CONTESTED : flow.flags,
                seconds(flow.seen),
                seconds(flow.created));
    }

    private int seconds(long then) {
        return (int) ((now - then) / Setup.HZ);
    }
}
