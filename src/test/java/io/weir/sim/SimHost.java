package io.weir.sim;

import io.weir.model.NodeId;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;

/** A simulated host. It has a clock and links to its peers, and may be running a process. */
final class SimHost implements Host {

    private final World world;
    private final NodeId id;
    private final Function<Host, ? extends Process> processFactory;
    private final Map<NodeId, Link> links = new TreeMap<>();
    private final Set<NodeId> peers = new TreeSet<>();
    Optional<Process> process = Optional.empty();
    long wallOffsetMs;
    private long bootCount;
    private long clockOffsetMs;

    /** The state of this node's connection to one peer. */
    private static final class Link {
        private final long session;
        /** Whether the link has failed and drops all frames. The process finds out only later. */
        private boolean broken;

        private final Map<Lane, Long> lastArrival = new EnumMap<>(Lane.class);
        private final Map<Lane, Integer> inFlight = new EnumMap<>(Lane.class);

        Link(long session) {
            this.session = session;
        }
    }

    SimHost(World world, NodeId id, Function<Host, ? extends Process> processFactory) {
        this.world = world;
        this.id = id;
        this.processFactory = processFactory;
    }

    void start() {
        bootCount++;
        clockOffsetMs = world.random().nextInt(1_000_000);
        Process newProcess = processFactory.apply(this);
        process = Optional.of(newProcess);
        newProcess.onStart();
        tick(bootCount);
    }

    void stop() {
        process = Optional.empty();
        links.clear();
        peers.clear();
    }

    private void tick(long boot) {
        world.schedule(world.tickMs() / 2 + world.random().nextInt(world.tickMs()), () -> {
            if (isCurrentBoot(boot)) {
                process.ifPresent(Process::tick);
                tick(boot);
            }
        });
    }

    boolean isCurrentBoot(long boot) {
        return process.isPresent() && bootCount == boot;
    }

    boolean isLinked(NodeId peer) {
        Link link = links.get(peer);
        return link != null && !link.broken;
    }

    /**
     * Schedules an event for this host's current process. The event is dropped if that process ends before the event is
     * due.
     */
    void schedule(long delayMs, Consumer<Process> action) {
        long boot = bootCount;
        world.schedule(delayMs, () -> {
            if (isCurrentBoot(boot)) {
                process.ifPresent(action);
            }
        });
    }

    /** Connects this node to a peer. If an old link to that peer still exists, it is first reported as down. */
    void link(NodeId peer, long session) {
        boolean hadLink = links.containsKey(peer);
        links.put(peer, new Link(session));
        peers.add(peer);
        process.ifPresent(running -> {
            if (hadLink) {
                running.onPeerDown(peer);
            }
            world.trace(() -> id + " sees " + peer + " up");
            running.onPeerUp(peer);
        });
    }

    /**
     * Breaks the link to a peer. With a probability of 50%, this node soon gets an {@code onPeerDown} callback. Later,
     * if the peer has not reconnected, this node gets an {@code onPeerDead} callback.
     */
    void breakLink(NodeId peer) {
        Link link = links.get(peer);
        if (link == null || link.broken) {
            return;
        }
        link.broken = true;
        if (world.random().nextBoolean()) {
            schedule(1 + world.random().nextInt(500), running -> {
                if (links.get(peer) == link) {
                    links.remove(peer);
                    running.onPeerDown(peer);
                }
            });
        }
        schedule(world.detectionDelayMs(), running -> {
            boolean hasReconnected = links.get(peer) != null && links.get(peer) != link;
            if (!hasReconnected && peers.remove(peer)) {
                links.remove(peer);
                world.trace(() -> id + " declares " + peer + " dead");
                running.onPeerDead(peer, new TreeSet<>(peers));
            }
        });
    }

    /** Notifies this node that a peer has shut down cleanly, unless the link to that peer is broken. */
    void notifyPeerLeft(NodeId peer) {
        Link link = links.get(peer);
        if (link == null || link.broken) {
            return;
        }
        link.broken = true;
        schedule(1 + world.random().nextInt(100), running -> {
            if (links.get(peer) == link) {
                links.remove(peer);
                peers.remove(peer);
                world.trace(() -> id + " learns that " + peer + " has left");
                running.onPeerLeft(peer);
            }
        });
    }

    @Override
    public boolean offer(NodeId peer, Lane lane, byte[] frame) {
        Link link = links.get(peer);
        if (link == null) {
            return false;
        }
        if (link.inFlight.getOrDefault(lane, 0) >= world.faults().linkCapacity()) {
            return false;
        }
        if (link.broken) {
            link.inFlight.merge(lane, 1, Integer::sum); // a broken link never delivers, so its queue fills up
            return true;
        }
        long arrival = Math.max(link.lastArrival.getOrDefault(lane, 0L), world.time() + world.randomDelayMs());
        link.lastArrival.put(lane, arrival);
        link.inFlight.merge(lane, 1, Integer::sum);
        byte[] copy = frame.clone();
        SimHost receiver = world.host(peer);
        receiver.schedule(arrival - world.time(), running -> {
            link.inFlight.merge(lane, -1, Integer::sum);
            Link reverseLink = receiver.links.get(id);
            if (!link.broken && reverseLink != null && reverseLink.session == link.session) {
                running.onFrame(id, lane, copy);
            }
        });
        return true;
    }

    @Override
    public void gossip(byte[] frame) {
        world.gossip(id, frame.clone());
    }

    @Override
    public NodeId id() {
        return id;
    }

    @Override
    public long bootId() {
        return bootCount;
    }

    @Override
    public long now() {
        return world.time() + clockOffsetMs;
    }

    @Override
    public long wallMillis() {
        return world.epoch() + world.time() + wallOffsetMs;
    }

    @Override
    public Random random() {
        return world.random();
    }
}
