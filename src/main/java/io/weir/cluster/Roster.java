package io.weir.cluster;

import io.weir.cluster.Member.State;
import io.weir.cluster.link.LinkHandler.Answer;
import io.weir.cluster.link.PeerAddress;
import io.weir.engine.Notice.MemberChange;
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
import org.jspecify.annotations.Nullable;

/**
 * Tracks the membership state of each peer by node name. Only one process at a time may use a name.
 * Callers pass in the current time, in nanoseconds of a monotonic clock.
 *
 * <pre>
 * state                event                         next       result
 * none, DEAD, LEFT     added                         ALIVE      JOIN
 * ALIVE                suspect                       SUSPECT    SUSPECT
 * SUSPECT              alive, higher incarnation     ALIVE      RECOVER
 * ALIVE, SUSPECT       leaves                        LEFT       LEAVE
 * ALIVE, SUSPECT       removed                       DEAD       DEAD
 * ALIVE, SUSPECT       added, same address           ALIVE      RESTART: the earlier process is gone
 * ALIVE, SUSPECT       added, other address          unchanged  NAME_TAKEN: the new node waits until the name is free
 * ALIVE, SUSPECT       removed during a restart      unchanged  none, until the new process is added
 * ALIVE, SUSPECT       restart times out             DEAD       DEAD
 * </pre>
 *
 * All other events are ignored. A restart is detected when a new process at the peer's address completes a handshake.
 */
final class Roster {

    static final int MAX_GONE_MEMBERS = 64;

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

        MembershipEvent event(MemberChange change) {
            return new MembershipEvent(change, node, boot, address);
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
            return List.of(); // ignore this node's own name; the handshake detects duplicate names
        }
        Instance next = new Instance(node, boot, address, now);
        Instance holder = holders.get(node);
        if (holder == null || !holder.state.isPresent()) {
            holders.put(node, next);
            return List.of(next.event(MemberChange.JOIN));
        }
        if (holder.boot.equals(boot)) {
            return List.of();
        }
        if (holder.address.equals(address)) {
            holders.put(node, next);
            return List.of(next.event(MemberChange.RESTART));
        }
        waiting.put(boot, next);
        return List.of(next.event(MemberChange.NAME_TAKEN));
    }

    List<MembershipEvent> leaves(UUID boot, long now) {
        waiting.remove(boot);
        return depart(boot, State.LEFT, now);
    }

    List<MembershipEvent> removed(UUID boot, long now) {
        waiting.remove(boot);
        Instance peer = present(boot);
        if (peer != null && peer.hasSuccessor) {
            peer.removed = Optional.of(now);
            return List.of();
        }
        return depart(boot, State.DEAD, now);
    }

    synchronized void met(NodeId node, UUID boot, PeerAddress address) {
        Optional.ofNullable(holders.get(node))
                .filter(peer -> peer.address.equals(address))
                .ifPresent(peer -> peer.hasSuccessor = !peer.boot.equals(boot));
    }

    /** Declares a node dead if it has restarted but its new process has not joined in time. Call this periodically. */
    List<MembershipEvent> expire(long now) {
        List<MembershipEvent> events = new ArrayList<>();
        for (Instance peer : List.copyOf(holders.values())) {
            if (peer.state.isPresent() && now - peer.removed.orElse(now) > REJOIN_TIMEOUT_NANOS) {
                events.addAll(depart(peer.boot, State.DEAD, now));
            }
        }
        return events;
    }

    private List<MembershipEvent> depart(UUID boot, State end, long now) {
        List<MembershipEvent> events = new ArrayList<>();
        Instance peer = present(boot);
        if (peer != null) {
            peer.become(end, now);
            events.add(peer.event(end == State.LEFT ? MemberChange.LEAVE : MemberChange.DEAD));
            for (Instance next : waiting.values()) {
                if (next.node.equals(peer.node)) {
                    waiting.remove(next.boot);
                    events.addAll(added(next.node, next.boot, next.address, now));
                    break;
                }
            }
        }
        forgetOldest();
        return events;
    }

    synchronized Optional<PeerAddress> forget(NodeId node) {
        Optional<Instance> gone = Optional.ofNullable(holders.get(node)).filter(peer -> !peer.state.isPresent());
        gone.ifPresent(_ -> holders.remove(node));
        return gone.map(peer -> peer.address);
    }

    private void forgetOldest() {
        List<Instance> gone = holders.values().stream()
                .filter(peer -> !peer.state.isPresent())
                .sorted(Comparator.comparingLong(peer -> peer.since))
                .toList();
        gone.stream().limit(Math.max(0, gone.size() - MAX_GONE_MEMBERS)).forEach(peer -> holders.remove(peer.node));
    }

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
     * Marks a peer as suspect, unless the peer has already refuted the report with a higher SWIM incarnation number.
     */
    List<MembershipEvent> suspect(UUID boot, int incarnation, long now) {
        Instance peer = present(boot);
        if (peer == null || peer.state != State.ALIVE || incarnation < peer.incarnation) {
            return List.of();
        }
        peer.incarnation = incarnation;
        peer.become(State.SUSPECT, now);
        return List.of(peer.event(MemberChange.SUSPECT));
    }

    List<MembershipEvent> alive(UUID boot, int incarnation, long now) {
        Instance peer = present(boot);
        if (peer != null && incarnation > peer.incarnation) {
            peer.incarnation = incarnation;
            if (peer.state == State.SUSPECT) {
                peer.become(State.ALIVE, now);
                return List.of(peer.event(MemberChange.RECOVER));
            }
        }
        return List.of();
    }

    private @Nullable Instance present(UUID boot) {
        return holders.values().stream()
                .filter(peer -> peer.boot.equals(boot) && peer.state.isPresent())
                .findFirst()
                .orElse(null);
    }

    synchronized Optional<PeerAddress> address(NodeId node) {
        Instance peer = holders.get(node);
        return peer != null && peer.state.isPresent() ? Optional.of(peer.address) : Optional.empty();
    }

    synchronized boolean isTaken(NodeId node, UUID boot, PeerAddress address) {
        Instance peer = holders.get(node);
        return peer != null && peer.state.isPresent() && !peer.boot.equals(boot) && !peer.address.equals(address);
    }

    synchronized Answer judge(PeerAddress dialed, NodeId node, PeerAddress advertised) {
        Optional<PeerAddress> known = address(node);
        if (advertised.equals(dialed) || known.equals(Optional.of(dialed))) {
            return Answer.WANTED;
        }
        if (isPresent(dialed)) {
            return Answer.WRONG_NODE;
        }
        return known.equals(Optional.of(advertised)) ? Answer.MEMBER_ELSEWHERE : Answer.WANTED;
    }

    synchronized boolean isPresent(PeerAddress address) {
        return holders.values().stream().anyMatch(peer -> peer.state.isPresent() && peer.address.equals(address))
                || waiting.values().stream().anyMatch(peer -> peer.address.equals(address));
    }

    synchronized List<Member> view(long now) {
        return holders.values().stream()
                .map(peer ->
                        new Member(peer.node, peer.boot, peer.address, peer.state, Duration.ofNanos(now - peer.since)))
                .toList();
    }
}
