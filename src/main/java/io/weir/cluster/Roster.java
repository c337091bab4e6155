package io.weir.cluster;

import io.weir.cluster.Member.State;
import io.weir.cluster.MembershipEvent.Died;
import io.weir.cluster.MembershipEvent.Joined;
import io.weir.cluster.MembershipEvent.Left;
import io.weir.cluster.MembershipEvent.NameTaken;
import io.weir.cluster.MembershipEvent.Recovered;
import io.weir.cluster.MembershipEvent.Restarted;
import io.weir.cluster.MembershipEvent.Suspected;
import io.weir.cluster.link.LinkHandler.Answer;
import io.weir.cluster.link.PeerAddress;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Tracks the membership state of each peer by node name. Only one process at a time may use a name.
 * Callers pass in the current time, in nanoseconds of a monotonic clock.
 *
 * <pre>
 * state                event                         next       result
 * none, DEAD, LEFT     added                         ALIVE      Joined
 * ALIVE                suspect                       SUSPECT    Suspected
 * SUSPECT              alive, higher incarnation     ALIVE      Recovered
 * ALIVE, SUSPECT       leaves                        LEFT       Left
 * ALIVE, SUSPECT       removed                       DEAD       Died
 * ALIVE, SUSPECT       added, same address           ALIVE      Restarted: the earlier process is gone
 * ALIVE, SUSPECT       added, other address          unchanged  NameTaken: the new node waits until the name is free
 * ALIVE, SUSPECT       removed during a restart      unchanged  none, until the new process is added
 * ALIVE, SUSPECT       restart times out             DEAD       Died
 * </pre>
 *
 * All other events are ignored. A restart is detected when a new process at the peer's address completes a handshake.
 */
final class Roster {

    /** The maximum number of dead or departed nodes that remain in the member list that operators see. */
    static final int GONE = 64;

    static final long REJOIN_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final NodeId self;
    private final Map<NodeId, Instance> holders = new TreeMap<>();
    private final Map<UUID, Instance> waiting = new LinkedHashMap<>();

    private static final class Instance {
        private final NodeId node;
        private final UUID boot;
        private final PeerAddress address;
        private State state = State.ALIVE;
        private int incarnation;
        private long since;
        private boolean hasSuccessor;
        private Optional<Long> removed = Optional.empty();

        Instance(NodeId node, UUID boot, PeerAddress address, long now) {
            this.node = node;
            this.boot = boot;
            this.address = address;
            this.since = now;
        }

        void become(State next, long now) {
            state = next;
            since = now;
        }
    }

    Roster(NodeId self) {
        this.self = self;
    }

    List<MembershipEvent> added(NodeId node, UUID boot, PeerAddress address, long now) {
        if (node.equals(self)) {
            return List.of(); // a peer that uses this node's name is detected by the handshake, not here
        }
        Instance next = new Instance(node, boot, address, now);
        Instance holder = holders.get(node);
        if (holder == null || !holder.state.isPresent()) {
            holders.put(node, next);
            return List.of(new Joined(node, boot, address));
        }
        if (holder.boot.equals(boot)) {
            return List.of();
        }
        if (holder.address.equals(address)) {
            holders.put(node, next);
            return List.of(new Restarted(node, boot, address));
        }
        waiting.put(boot, next);
        return List.of(new NameTaken(node, address));
    }

    List<MembershipEvent> leaves(UUID boot, long now) {
        waiting.remove(boot);
        return ends(boot, State.LEFT, now);
    }

    List<MembershipEvent> removed(UUID boot, long now) {
        waiting.remove(boot);
        Optional<Instance> hasSuccessor = holder(boot).filter(start -> start.state.isPresent() && start.hasSuccessor);
        hasSuccessor.ifPresent(start -> start.removed = Optional.of(now));
        return hasSuccessor.isPresent() ? List.of() : ends(boot, State.DEAD, now);
    }

    /** Records a completed handshake, on an incoming or outgoing connection. */
    synchronized void met(NodeId node, UUID boot, PeerAddress address) {
        Optional.ofNullable(holders.get(node))
                .filter(start -> start.address.equals(address))
                .ifPresent(start -> start.hasSuccessor = !start.boot.equals(boot));
    }

    /** Declares a node dead if it has restarted but its new process has not joined in time. Call this periodically. */
    List<MembershipEvent> expire(long now) {
        List<MembershipEvent> events = new ArrayList<>();
        for (Instance start : List.copyOf(holders.values())) {
            if (start.state.isPresent()
                    && start.removed
                            .filter(at -> now - at > REJOIN_TIMEOUT_NANOS)
                            .isPresent()) {
                events.addAll(ends(start.boot, State.DEAD, now));
            }
        }
        return events;
    }

    private List<MembershipEvent> ends(UUID boot, State end, long now) {
        List<MembershipEvent> events = new ArrayList<>();
        holder(boot).filter(start -> start.state.isPresent()).ifPresent(start -> {
            start.become(end, now);
            events.add(end == State.LEFT ? new Left(start.node) : new Died(start.node, start.boot, start.address));
            firstWaiting(start.node).ifPresent(next -> {
                waiting.remove(next.boot);
                holders.put(next.node, next);
                next.since = now;
                events.add(new Joined(next.node, next.boot, next.address));
            });
        });
        forgetOldest();
        return events;
    }

    private Optional<Instance> firstWaiting(NodeId node) {
        return waiting.values().stream()
                .filter(start -> start.node.equals(node))
                .findFirst();
    }

    /** Removes a node that has died or left, and returns its address. Returns empty for a live or unknown node. */
    synchronized Optional<PeerAddress> forget(NodeId node) {
        Optional<Instance> gone = Optional.ofNullable(holders.get(node)).filter(start -> !start.state.isPresent());
        gone.ifPresent(_ -> holders.remove(node));
        return gone.map(start -> start.address);
    }

    private void forgetOldest() {
        List<Instance> gone = holders.values().stream()
                .filter(start -> !start.state.isPresent())
                .sorted(Comparator.comparingLong(start -> start.since))
                .toList();
        gone.stream().limit(Math.max(0, gone.size() - GONE)).forEach(start -> holders.remove(start.node));
    }

    /** Marks a member as alive or suspected. The status comes from a message of the SWIM library (scalecube). */
    List<MembershipEvent> seen(MessageAllowlist.Sighting sighting, long now) {
        UUID boot;
        try {
            boot = UUID.fromString(sighting.member().id());
        } catch (IllegalArgumentException notABootId) {
            return List.of();
        }
        return switch (sighting.status()) {
            case SUSPECT -> suspect(boot, sighting.incarnation(), now);
            case ALIVE -> alive(boot, sighting.incarnation(), now);
            default -> List.of();
        };
    }

    /**
     * Marks a live member as suspected. In the SWIM protocol, a member refutes a suspicion by incrementing its
     * incarnation number. So a suspicion with an older incarnation number is ignored.
     */
    List<MembershipEvent> suspect(UUID boot, int incarnation, long now) {
        return holder(boot)
                .filter(start -> start.state == State.ALIVE && incarnation >= start.incarnation)
                .<List<MembershipEvent>>map(start -> {
                    start.incarnation = incarnation;
                    start.become(State.SUSPECT, now);
                    return List.of(new Suspected(start.node));
                })
                .orElse(List.of());
    }

    List<MembershipEvent> alive(UUID boot, int incarnation, long now) {
        Optional<Instance> later =
                holder(boot).filter(start -> start.state.isPresent() && incarnation > start.incarnation);
        return later.<List<MembershipEvent>>map(start -> {
                    start.incarnation = incarnation;
                    if (start.state == State.ALIVE) {
                        return List.of();
                    }
                    start.become(State.ALIVE, now);
                    return List.of(new Recovered(start.node));
                })
                .orElse(List.of());
    }

    private Optional<Instance> holder(UUID boot) {
        return holders.values().stream()
                .filter(start -> start.boot.equals(boot))
                .findFirst();
    }

    synchronized Optional<PeerAddress> address(NodeId node) {
        return Optional.ofNullable(holders.get(node))
                .filter(start -> start.state.isPresent())
                .map(start -> start.address);
    }

    /** Whether a live node at another address already uses this name. A restart at the same address is allowed. */
    synchronized boolean isTaken(NodeId node, UUID boot, PeerAddress address) {
        return Optional.ofNullable(holders.get(node))
                .filter(start -> start.state.isPresent() && !start.boot.equals(boot) && !start.address.equals(address))
                .isPresent();
    }

    /**
     * Decides whether to keep an outgoing connection to the address {@code called}. It is closed in two cases:
     *
     * <ul>
     * <li>The address belongs to member A, but node B answered.
     * <li>A known member answered, but the address is not its own (a VIP, for example). Members are contacted only at
     * their own addresses.
     * </ul>
     *
     * @param own the address that the answering node advertises
     */
    synchronized Answer judge(PeerAddress called, NodeId node, PeerAddress own) {
        Optional<PeerAddress> known = address(node);
        if (own.equals(called) || known.equals(Optional.of(called))) {
            return Answer.WANTED;
        }
        if (isPresent(called)) {
            return Answer.WRONG_NODE;
        }
        return known.equals(Optional.of(own)) ? Answer.MEMBER_ELSEWHERE : Answer.WANTED;
    }

    synchronized boolean isPresent(PeerAddress address) {
        return holders.values().stream().anyMatch(start -> start.state.isPresent() && start.address.equals(address))
                || waiting.values().stream().anyMatch(start -> start.address.equals(address));
    }

    synchronized List<Member> view(long now) {
        return holders.values().stream()
                .map(start -> new Member(
                        start.node, start.boot, start.address, start.state, Duration.ofNanos(now - start.since)))
                .toList();
    }
}
