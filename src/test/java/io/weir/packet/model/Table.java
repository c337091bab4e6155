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
 * The flow table of the reference model. The model predicts what the BPF programs do.
 *
 * <p>Normally this table has unlimited room. If {@code small} is set, it models the smallest real table, including hash
 * buckets and eviction. All flows must then have the same address family.
 */
final class Table {

    private static final int NEIGHBOURS = 16;
    private static final int LINES = 30;

    private final List<Flow> flows = new ArrayList<>();
    private final boolean small;
    private long turns;

    Table(boolean small) {
        this.small = small;
    }

    List<Flow> flows() {
        return flows;
    }

    /** Looks up the flow for a client's packet. Considers only flows in the given states. */
    Flow ofClient(Key packet, Set<State> states, long now) {
        return find(flow -> flow.key.equals(packet), states, now);
    }

    /** Returns the flow that matches a target's packet, if it is in one of these states. */
    Flow ofTarget(Key packet, Set<State> states, long now) {
        return find(flow -> flow.answer().equals(packet), states, now);
    }

    private Flow find(Predicate<Flow> which, Set<State> states, long now) {
        return flows.stream()
                .filter(flow -> flow.isIn(states) && which.test(flow) && !isOverdue(flow, now))
                .findFirst()
                .orElse(null);
    }

    /** Returns all other flows with this flow's client address, client port and protocol, in any state. */
    List<Flow> ofPort(Flow flow) {
        return flows.stream()
                .filter(other ->
                        other.isOf(flow.key.source(), flow.key.sourcePort(), flow.key.protocol()) && other != flow)
                .toList();
    }

    static boolean isOverdue(Flow flow, long now) {
        if (!flow.isIn(Flow.HALF_OPEN)) {
            return false;
        }
        boolean lasts = flow.state == State.GUEST || flow.unproven;
        int ofTcp = lasts ? Setup.ESTABLISHED_SECONDS : Setup.SYN_SECONDS;
        return now - flow.seen > Setup.jiffies(flow.key.protocol() == Transport.UDP ? Setup.UDP_SECONDS : ofTcp);
    }

    /**
     * A slot for a new flow.
     *
     * @param loser the flow to evict; null if the slot is free
     */
    record Place(int bucket, Flow loser) {}

    Optional<Place> place(Family family) {
        int room = !small ? Integer.MAX_VALUE : family == Family.V4 ? LINES : LINES / 2;
        for (int bucket = 0; bucket < NEIGHBOURS; bucket++) {
            int number = bucket;
            List<Flow> here =
                    flows.stream().filter(flow -> flow.bucket == number).toList();
            if (here.size() < room) {
                return Optional.of(new Place(bucket, null));
            }
            Optional<Flow> loser = here.stream()
                    .filter(flow -> flow.turn > 0)
                    .min(Comparator.comparing(Table::isGuest).thenComparing(flow -> flow.turn));
            if (loser.isPresent()) {
                return Optional.of(new Place(bucket, loser.get()));
            }
        }
        return Optional.empty();
    }

    private static boolean isGuest(Flow flow) {
        return flow.state == State.GUEST || flow.state == State.GUEST_CLOSING;
    }

    void put(Flow flow, Place place) {
        if (Objects.nonNull(place.loser)) {
            flows.remove(place.loser);
        }
        flow.bucket = place.bucket;
        flows.add(flow);
        turn(flow);
    }

    /**
     * Marks a half-open flow as the most recently used, so that it is evicted last. Only half-open flows can be
     * evicted.
     */
    void turn(Flow flow) {
        flow.turn = flow.isIn(Flow.HALF_OPEN) ? ++turns : 0;
    }
}
