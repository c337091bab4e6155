package io.weir.packet.model;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters;
import io.weir.packet.Counters.Count;
import io.weir.packet.Setup;
import io.weir.packet.Tables;
import io.weir.packet.Tables.FragmentKey;
import io.weir.packet.Tables.Key;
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
final class ModelState {

    /** The limit on established UDP flows from one client socket. */
    private static final int MAX_UDP_FLOWS_PER_PORT = 16;

    final FlowTableModel table;
    final Map<FragmentKey, Fragment> fragments = new HashMap<>();
    private final TokenBucketModel<String> sourceBuckets = new TokenBucketModel<>();
    private final TokenBucketModel<Integer> targetBuckets = new TokenBucketModel<>();
    private final Map<Reason, Long> reasons = new EnumMap<>(Reason.class);
    private final Map<Integer, Map<Count, Long>> targets = new TreeMap<>();
    private final Map<String, Long> connections = new TreeMap<>();
    private final int capacity;
    private long flowCount;
    private long udpFlowCount;
    long now = 1L << 40;

    /**
     * Creates empty tables.
     *
     * @param connections the maximum number of local flows. Replicated flows have a separate limit of the same size
     * @param singleBucket whether the flow table has only one bucket
     */
    ModelState(int connections, boolean singleBucket) {
        this.capacity = connections;
        this.table = new FlowTableModel(singleBucket);
    }

    record Fragment(int sourcePort, int destinationPort, long seen) {}

    void count(Reason reason) {
        reasons.merge(reason, 1L, Long::sum);
    }

    void count(int target, Count count, long delta) {
        targets.computeIfAbsent(target, absent -> new EnumMap<>(Count.class)).merge(count, delta, Long::sum);
    }

    static void countTotals(Flow flow, boolean reply, int bytes) {
        flow.packets[reply ? 1 : 0]++;
        flow.bytes[reply ? 1 : 0] += bytes;
    }

    /** Finds the half-open flow of a client's packet and refreshes its timestamp. */
    Flow halfOpen(Key packet) {
        return refresh(table.findForward(packet, Flow.HALF_OPEN, now));
    }

    Flow refresh(Flow halfOpen) {
        if (halfOpen != null) {
            halfOpen.lastSeen = now;
            table.touch(halfOpen);
        }
        return halfOpen;
    }

    /** Whether a half-open flow uses the same client address, client port and target as this flow. */
    boolean hasHalfOpenConflict(Flow flow) {
        return table.findReply(flow.replyKey(), Flow.HALF_OPEN, now) != null;
    }

    /** Whether the client is already connected to this target from the same port, through another VIP. */
    boolean isReplyKeyTaken(Flow flow) {
        Flow existing = table.findReply(flow.replyKey(), Flow.CONFIRMED, now);
        return existing != null && existing.state == State.ESTABLISHED && !isSameVip(existing.key, flow.key);
    }

    private static boolean isSameVip(Key key, Key other) {
        return key.destination().equals(other.destination()) && key.destinationPort() == other.destinationPort();
    }

    boolean hasReplicas() {
        return replicaCount() > 0;
    }

    private long replicaCount() {
        return table.flows().stream().filter(flow -> flow.isIn(Flow.REPLICATED)).count();
    }

    /** Whether there is room for one more replica of a peer's flow. */
    boolean canAddReplica(Setup setup) {
        return replicaCount() < maxFlows(setup);
    }

    private int maxFlows(Setup setup) {
        return Math.min(capacity, setup.maxFlows());
    }

    /** Whether a half-open flow is older than a second. */
    boolean isOneSecondOld(Flow halfOpen) {
        return now - halfOpen.created >= Setup.HZ;
    }

    /** Whether the per-client rate limit allows one more connection from this client. */
    boolean sourceLimitAllows(IpAddress client, int protocol, Setup setup) {
        return sourceBuckets.allowsNewFlow(source(client), setup.limits().perSource(), protocol == Transport.TCP, now);
    }

    private static String source(IpAddress client) {
        return client.family() == Family.V4 ? client.toString() : new Cidr(client, 64).toString();
    }

    /** Whether the per-target rate limit allows one more connection to this target. */
    boolean targetLimitAllows(int target, int protocol, Setup setup) {
        return targetBuckets.allowsNewFlow(target, setup.limits().perTarget(), protocol == Transport.TCP, now);
    }

    /** Applies the rate limits to a handshake's last packet. Returns the reason code for a refusal, or NONE. */
    Reason chargeHandshake(Flow halfOpen, Setup setup) {
        if (!sourceBuckets.chargeHandshake(
                source(halfOpen.key.source()), setup.limits().perSource(), now)) {
            return Reason.SOURCE_LIMITED;
        }
        return targetBuckets.chargeHandshake(halfOpen.target, setup.limits().perTarget(), now)
                ? Reason.NONE
                : Reason.TARGET_LIMITED;
    }

    /** Inserts a flow. Returns false if there is no room and no flow can be evicted. */
    boolean put(Flow flow) {
        Optional<FlowTableModel.Slot> slot = table.findSlot(flow.key.family());
        if (slot.isEmpty()) {
            return false;
        }
        Flow victim = slot.get().victim();
        if (victim != null && !FlowTableModel.isExpiredHalfOpen(victim, now)) {
            count(Reason.HALF_OPEN_EVICTED);
        }
        table.put(flow, slot.get());
        return true;
    }

    /** Inserts a half-open flow. Returns false if there is no room and no flow can be evicted. */
    boolean addHalfOpen(Flow halfOpen) {
        halfOpen.lastSeen = now;
        halfOpen.created = now;
        if (!put(halfOpen)) {
            return false;
        }
        if (halfOpen.state == State.SYN_SENT) {
            count(halfOpen.target, Count.SYNS, 1);
        }
        if (halfOpen.state == State.PICKED_UP) {
            count(Reason.PICKED_UP);
        }
        return true;
    }

    void remove(Flow flow) {
        table.flows().remove(flow);
    }

    enum Confirmation {
        DONE,
        /** Another flow already exists between the same client port and VIP. */
        DUPLICATE,
        /** The flow table is full. */
        FULL,
        /**
         * The client is already connected to this target from the same source port, through another VIP. Replies on the
         * two connections could not be told apart.
         */
        REPLY_TAKEN
    }

    /** Turns a half-open or replicated flow into an established local flow with the given state and flags. */
    Confirmation confirm(Flow flow, Flow.Status status, Setup setup) {
        boolean isReplica = flow.state == State.SHADOWED;
        boolean isUdp = flow.key.protocol() == Transport.UDP;
        if (flowCount >= maxFlows(setup)
                || (isUdp
                        && !isReplica
                        && (flowCount >= setup.highWatermark() || udpFlowCount >= setup.highWatermark() / 3 * 2))) {
            return Confirmation.FULL;
        }
        if (isReplyKeyTaken(flow)) {
            return Confirmation.REPLY_TAKEN;
        }
        List<Flow> others = table.othersOnClientPort(flow);
        if (others.stream().anyMatch(other -> other.isIn(Flow.CONFIRMED) && other.key.equals(flow.key))) {
            return Confirmation.DUPLICATE;
        }
        long unevictable = others.stream()
                .filter(other -> !other.isIn(Flow.HALF_OPEN) && !other.isHidden)
                .count();
        if (isUdp && !isReplica && unevictable >= MAX_UDP_FLOWS_PER_PORT) {
            return Confirmation.FULL;
        }
        for (Flow other : others) {
            if (other.key.equals(flow.key) && (isReplica ? other.isIn(Flow.HALF_OPEN) : other.isIn(Flow.REPLICATED))) {
                remove(other);
            } else if (other.key.equals(flow.key) && other.state == State.REPLACED) {
                other.isHidden = true;
            } else if (other.isIn(Flow.CONFIRMED) && other.replyKey().equals(flow.replyKey())) {
                end(other);
            }
        }
        flow.setStatus(status);
        flow.unproven = false;
        flow.lastSeen = now;
        flow.targetCheckedAt = now;
        flow.created = isReplica || isUdp ? flow.created : now;
        table.touch(flow);
        flowCount++;
        udpFlowCount += isUdp ? 1 : 0;
        count(flow.target, Count.ACTIVE, 1);
        if (!isReplica) {
            count(flow.target, Count.CONNECTIONS, 1);
            connections.merge(flow.proxy + " to " + flow.target, 1L, Long::sum);
        }
        return Confirmation.DONE;
    }

    /** Marks a flow as ended, but leaves it in the table. */
    void end(Flow flow) {
        flow.state = State.REPLACED;
        count(flow.target, Count.ACTIVE, -1);
    }

    /** Whether the flow has been idle for longer than its timeout. */
    boolean isExpired(Flow flow) {
        int seconds = flow.state == State.CLOSING ? Setup.CLOSING_SECONDS : Setup.ESTABLISHED_SECONDS;
        return now - flow.lastSeen > Setup.jiffies(seconds);
    }

    Counters counters() {
        Map<Integer, Map<Count, Long>> changed = new TreeMap<>();
        targets.forEach((target, counts) -> {
            Map<Count, Long> nonZero = new EnumMap<>(Count.class);
            counts.forEach((count, value) -> {
                if (value != 0) {
                    nonZero.put(count, value);
                }
            });
            if (!nonZero.isEmpty()) {
                changed.put(target, nonZero);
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
        Map<Key, Tables.HalfOpen> halfOpen = new HashMap<>();
        Map<Key, Tables.Totals> totals = new HashMap<>();
        Map<Key, Tables.Replica> replicas = new HashMap<>();
        for (Flow flow : table.flows()) {
            if (flow.isIn(Flow.CONFIRMED)) {
                confirmed.put(flow.key, direction(flow, false));
                confirmed.put(flow.replyKey(), direction(flow, true));
                addTotals(flow, totals);
            } else if (flow.isIn(Flow.REPLICATED)) {
                replicas.put(
                        flow.key, new Tables.Replica(flow.address, flow.port, flow.proxy, secondsSince(flow.created)));
            } else if (flow.isIn(Flow.HALF_OPEN) && !FlowTableModel.isExpiredHalfOpen(flow, now)) {
                halfOpen.put(
                        flow.key,
                        new Tables.HalfOpen(
                                flow.state, flow.target, flow.proxy, flow.acknowledgment, secondsSince(flow.lastSeen)));
            }
        }
        Map<FragmentKey, Tables.Fragment> fragmentEntries = new HashMap<>();
        fragments.forEach((key, fragment) -> fragmentEntries.put(
                key, new Tables.Fragment(fragment.sourcePort, fragment.destinationPort, secondsSince(fragment.seen))));
        return new Tables(confirmed, halfOpen, totals, fragmentEntries, replicas);
    }

    private static void addTotals(Flow flow, Map<Key, Tables.Totals> totals) {
        for (int direction = 0; direction < 2; direction++) {
            if (flow.packets[direction] > 0) {
                totals.put(
                        direction == 0 ? flow.key : flow.replyKey(),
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
                secondsSince(flow.lastSeen),
                secondsSince(flow.created));
    }

    private int secondsSince(long timestamp) {
        return (int) ((now - timestamp) / Setup.HZ);
    }
}
