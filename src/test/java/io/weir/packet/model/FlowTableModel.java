package io.weir.packet.model;

import io.weir.model.IpAddress.Family;
import io.weir.packet.Setup;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.State;
import io.weir.packet.Transport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Simulates the flow table, so that tests can predict what the BPF programs do.
 *
 * <p>Set {@code small} to simulate eviction too. In that mode, do not mix IPv4 and IPv6 flows.
 */
final class FlowTableModel {

    private static final int PROBED_BUCKETS = 16;
    private static final int SLOTS_PER_BUCKET = 30;

    private final List<Flow> flows = new ArrayList<>();
    private final boolean small;
    private long lastRank;

    FlowTableModel(boolean small) {
        this.small = small;
    }

    List<Flow> flows() {
        return flows;
    }

    /** Looks up the flow for a client's packet. Considers only flows in the given states. */
    Flow findForward(Key key, Set<State> states, long now) {
        return find(flow -> flow.key.equals(key), states, now);
    }

    /** Returns the flow that matches a target's packet, if it is in one of these states. */
    Flow findReply(Key key, Set<State> states, long now) {
        return find(flow -> flow.replyKey().equals(key), states, now);
    }

    private Flow find(Predicate<Flow> filter, Set<State> states, long now) {
        return flows.stream()
                .filter(flow -> flow.isIn(states) && filter.test(flow) && !isExpiredHalfOpen(flow, now))
                .findFirst()
                .orElse(null);
    }

    /** Returns all other flows with this flow's client address, client port and protocol, in any state. */
    List<Flow> othersOnClientPort(Flow flow) {
        return flows.stream()
                .filter(other ->
                        other.hasClient(flow.key.source(), flow.key.sourcePort(), flow.key.protocol()) && other != flow)
                .toList();
    }

    static boolean isExpiredHalfOpen(Flow flow, long now) {
        if (!flow.isIn(Flow.HALF_OPEN)) {
            return false;
        }
        boolean hasLongTimeout = flow.state == State.GUEST || flow.unproven;
        int tcpSeconds = hasLongTimeout ? Setup.ESTABLISHED_SECONDS : Setup.SYN_SECONDS;
        return now - flow.lastSeen
                > Setup.jiffies(flow.key.protocol() == Transport.UDP ? Setup.UDP_SECONDS : tcpSeconds);
    }

    /**
     * A slot for a new flow.
     *
     * @param victim the flow to evict; null if the slot is free
     */
    record Slot(int bucket, Flow victim) {}

    Optional<Slot> findSlot(Family family) {
        int capacity = !small ? Integer.MAX_VALUE : family == Family.V4 ? SLOTS_PER_BUCKET : SLOTS_PER_BUCKET / 2;
        for (int bucket = 0; bucket < PROBED_BUCKETS; bucket++) {
            int number = bucket;
            List<Flow> inBucket =
                    flows.stream().filter(flow -> flow.bucket == number).toList();
            if (inBucket.size() < capacity) {
                return Optional.of(new Slot(bucket, null));
            }
            Optional<Flow> victim = inBucket.stream()
                    .filter(flow -> flow.evictionRank > 0)
                    .min(Comparator.comparing(FlowTableModel::isGuest).thenComparing(flow -> flow.evictionRank));
            if (victim.isPresent()) {
                return Optional.of(new Slot(bucket, victim.get()));
            }
        }
        return Optional.empty();
    }

    private static boolean isGuest(Flow flow) {
        return flow.state == State.GUEST || flow.state == State.GUEST_CLOSING;
    }

    void put(Flow flow, Slot slot) {
        if (Objects.nonNull(slot.victim)) {
            flows.remove(slot.victim);
        }
        flow.bucket = slot.bucket;
        flows.add(flow);
        touch(flow);
    }

    /**
     * Marks a half-open flow as the most recently used, so that it is evicted last. Only half-open flows can be
     * evicted.
     */
    void touch(Flow flow) {
        flow.evictionRank = flow.isIn(Flow.HALF_OPEN) ? ++lastRank : 0;
    }
}
