package io.weir.cluster;

import io.weir.cluster.Member.State;
import io.weir.cluster.link.LinkHandler.DialResult;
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
    private final Map<NodeId, Instance> members = new TreeMap<>();
    private final Map<UUID, Instance> waiting = new LinkedHashMap<>();

    private static final class Instance {
        private final NodeId node;
        private final UUID bootId;
        private final PeerAddress address;
        private State state = State.ALIVE;
        private int incarnation;
        private long since;
        private boolean hasSuccessor;
        private Optional<Long> removedAt = Optional.empty();

        Instance(NodeId node, UUID bootId, PeerAddress address, long now) {
            this.node = node;
            this.bootId = bootId;
            this.address = address;
            this.since = now;
        }

        MembershipEvent event(MemberChange change) {
            return new MembershipEvent(change, node, bootId, address);
        }

        void setState(State next, long now) {
            state = next;
            since = now;
        }
    }

    Roster(NodeId self) {
        this.self = self;
    }

    List<MembershipEvent> added(NodeId node, UUID bootId, PeerAddress address, long now) {
        if (node.equals(self)) {
            return List.of(); // ignore this node's own name; the handshake detects duplicate names
        }
        Instance next = new Instance(node, bootId, address, now);
        Instance current = members.get(node);
        if (current == null || !current.state.isPresent()) {
            members.put(node, next);
            return List.of(next.event(MemberChange.JOIN));
        }
        if (current.bootId.equals(bootId)) {
            return List.of();
        }
        if (current.address.equals(address)) {
            members.put(node, next);
            return List.of(next.event(MemberChange.RESTART));
        }
        waiting.put(bootId, next);
        return List.of(next.event(MemberChange.NAME_TAKEN));
    }

    List<MembershipEvent> leaving(UUID bootId, long now) {
        waiting.remove(bootId);
        return depart(bootId, State.LEFT, now);
    }

    List<MembershipEvent> removed(UUID bootId, long now) {
        waiting.remove(bootId);
        Instance peer = findLive(bootId);
        if (peer != null && peer.hasSuccessor) {
            peer.removedAt = Optional.of(now);
            return List.of();
        }
        return depart(bootId, State.DEAD, now);
    }

    synchronized void onHandshake(NodeId node, UUID bootId, PeerAddress address) {
        Optional.ofNullable(members.get(node))
                .filter(peer -> peer.address.equals(address))
                .ifPresent(peer -> peer.hasSuccessor = !peer.bootId.equals(bootId));
    }

    /** A restarted node has a limited time to rejoin. Call this periodically to declare overdue nodes dead. */
    List<MembershipEvent> expire(long now) {
        List<MembershipEvent> events = new ArrayList<>();
        for (Instance peer : List.copyOf(members.values())) {
            if (peer.state.isPresent() && now - peer.removedAt.orElse(now) > REJOIN_TIMEOUT_NANOS) {
                events.addAll(depart(peer.bootId, State.DEAD, now));
            }
        }
        return events;
    }

    private List<MembershipEvent> depart(UUID bootId, State endState, long now) {
        List<MembershipEvent> events = new ArrayList<>();
        Instance peer = findLive(bootId);
        if (peer != null) {
            peer.setState(endState, now);
            events.add(peer.event(endState == State.LEFT ? MemberChange.LEAVE : MemberChange.DEAD));
            for (Instance next : waiting.values()) {
                if (next.node.equals(peer.node)) {
                    waiting.remove(next.bootId);
                    events.addAll(added(next.node, next.bootId, next.address, now));
                    break;
                }
            }
        }
        forgetOldest();
        return events;
    }

    synchronized Optional<PeerAddress> forget(NodeId node) {
        Optional<Instance> departed = Optional.ofNullable(members.get(node)).filter(peer -> !peer.state.isPresent());
        departed.ifPresent(_ -> members.remove(node));
        return departed.map(peer -> peer.address);
    }

    private void forgetOldest() {
        List<Instance> departed = members.values().stream()
                .filter(peer -> !peer.state.isPresent())
                .sorted(Comparator.comparingLong(peer -> peer.since))
                .toList();
        departed.stream()
                .limit(Math.max(0, departed.size() - MAX_GONE_MEMBERS))
                .forEach(peer -> members.remove(peer.node));
    }

    List<MembershipEvent> onStatus(MessageAllowlist.StatusReport report, long now) {
        UUID bootId;
        try {
            bootId = UUID.fromString(report.member().id());
        } catch (IllegalArgumentException notABootId) {
            return List.of();
        }
        return switch (report.status()) {
            case SUSPECT -> suspect(bootId, report.incarnation(), now);
            case ALIVE -> alive(bootId, report.incarnation(), now);
            default -> List.of();
        };
    }

    /** Marks a peer as suspect, unless the report is outdated. */
    List<MembershipEvent> suspect(UUID bootId, int incarnation, long now) {
        Instance peer = findLive(bootId);
        if (peer == null || peer.state != State.ALIVE || incarnation < peer.incarnation) {
            return List.of();
        }
        peer.incarnation = incarnation;
        peer.setState(State.SUSPECT, now);
        return List.of(peer.event(MemberChange.SUSPECT));
    }

    List<MembershipEvent> alive(UUID bootId, int incarnation, long now) {
        Instance peer = findLive(bootId);
        if (peer != null && incarnation > peer.incarnation) {
            peer.incarnation = incarnation;
            if (peer.state == State.SUSPECT) {
                peer.setState(State.ALIVE, now);
                return List.of(peer.event(MemberChange.RECOVER));
            }
        }
        return List.of();
    }

    private @Nullable Instance findLive(UUID bootId) {
        return members.values().stream()
                .filter(peer -> peer.bootId.equals(bootId) && peer.state.isPresent())
                .findFirst()
                .orElse(null);
    }

    synchronized Optional<PeerAddress> address(NodeId node) {
        Instance peer = members.get(node);
        return peer != null && peer.state.isPresent() ? Optional.of(peer.address) : Optional.empty();
    }

    synchronized boolean isTaken(NodeId node, UUID bootId, PeerAddress address) {
        Instance peer = members.get(node);
        return peer != null && peer.state.isPresent() && !peer.bootId.equals(bootId) && !peer.address.equals(address);
    }

    synchronized DialResult checkDialed(PeerAddress dialed, NodeId node, PeerAddress advertised) {
        Optional<PeerAddress> known = address(node);
        if (advertised.equals(dialed) || known.equals(Optional.of(dialed))) {
            return DialResult.WANTED;
        }
        if (isPresent(dialed)) {
            return DialResult.WRONG_NODE;
        }
        return known.equals(Optional.of(advertised)) ? DialResult.MEMBER_ELSEWHERE : DialResult.WANTED;
    }

    synchronized boolean isPresent(PeerAddress address) {
        return members.values().stream().anyMatch(peer -> peer.state.isPresent() && peer.address.equals(address))
                || waiting.values().stream().anyMatch(peer -> peer.address.equals(address));
    }

    synchronized List<Member> snapshot(long now) {
        return members.values().stream()
                .map(peer -> new Member(
                        peer.node, peer.bootId, peer.address, peer.state, Duration.ofNanos(now - peer.since)))
                .toList();
    }
}
