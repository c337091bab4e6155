package io.weir.failover;

import io.weir.failover.Rack.Place;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;

/** Runs a failover test ("drill"): causes failures on the load balancers while a client checks its connections. */
public final class Drill implements AutoCloseable {

    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    /** The time that VRRP, ARP and TCP need to settle after a change. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(3);

    private static final Duration SECOND = Duration.ofSeconds(1);

    private final Rack rack;
    private final Path directory;
    private final Map<Place, Node> nodes = new EnumMap<>(Place.class);
    private final Map<Place, Fault> failedNodes = new LinkedHashMap<>();
    private final BackgroundProcess server;
    private final CheckingClient client;
    private Place master = Place.ONE;
    private boolean hasVrrp;
    private int connectionRate;
    private int burstRate;

    /**
     * The measured effect of one event, such as a node failure.
     *
     * @param movedMillis the time until another node had the VIP; NaN if the event should not move the VIP
     * @param retransmits the number of retransmitted packets
     */
    public record Result(double movedMillis, long retransmits, Outcome outcome) {}

    /** A move of the VIP to a node. */
    public record Move(Place to, Instant time) {}

    /**
     * The measured effect of an event that clients should not notice.
     *
     * @param retransmits the number of retransmitted packets
     * @param vipMoves the moves of the VIP to other nodes
     * @param inSyncMillis the time from the restart of the load balancer's process until it was in sync with its peers;
     *     NaN if the process was not restarted
     */
    public record Observation(Outcome outcome, long retransmits, List<Move> vipMoves, double inSyncMillis) {

        Observation withInSyncMillis(double millis) {
            return new Observation(outcome, retransmits, vipMoves, millis);
        }

        public int moveCount() {
            return vipMoves.size();
        }
    }

    /** Starts all nodes. The first one has the VIPs. */
    public Drill(String prefix, int hosts, Node.BalancerFactory factory) {
        this(prefix, hosts, factory, true);
    }

    /** Starts the load balancers without VRRP. The VIPs are unassigned until {@link #startVrrp} is called. */
    public static Drill withoutVrrp(String prefix, int hosts, Node.BalancerFactory factory) {
        return new Drill(prefix, hosts, factory, false);
    }

    private Drill(String prefix, int hosts, Node.BalancerFactory factory, boolean withVrrp) {
        this.rack = new Rack(prefix, hosts);
        try {
            this.directory = Files.createTempDirectory(Leftovers.ownName(prefix) + "-drill");
            // Start the backend server before the load balancers, so that it passes its first health checks. Otherwise
            // each load balancer would put the server into slow start, each at a different time.
            this.server = DrillServer.start(rack);
            for (Place place : rack.places()) {
                nodes.put(place, Node.create(rack, place, directory, factory));
                nodes.get(place).balancer().start();
            }
            if (withVrrp) {
                startVrrp();
            }
            awaitPeers();
            this.client = CheckingClient.start(rack);
        } catch (IOException failed) {
            rack.close();
            throw new UncheckedIOException(failed);
        } catch (RuntimeException failed) {
            nodes.values().forEach(Node::close);
            rack.close();
            throw failed;
        }
    }

    /** Starts keepalived on all nodes, so that the first node gets the VIPs. Later calls do nothing. */
    public void startVrrp() {
        if (!hasVrrp) {
            nodes.get(master).keepalived().start();
            nodes.get(master).keepalived().await("Entering MASTER STATE");
            rack.others(master).forEach(place -> nodes.get(place).keepalived().start());
            hasVrrp = true;
        }
    }

    public CheckingClient client() {
        return client;
    }

    public Node node(Place place) {
        return nodes.get(place);
    }

    public Place master() {
        return master;
    }

    public Rack rack() {
        return rack;
    }

    private List<Place> liveNodes() {
        return rack.places().stream()
                .filter(place -> !failedNodes.containsKey(place))
                .toList();
    }

    private void awaitPeers() {
        List<Place> liveNodes = liveNodes();
        liveNodes.forEach(place -> nodes.get(place).balancer().awaitPeers(liveNodes.size()));
    }

    /**
     * Starts the client's long-lived and short-lived connections, and waits until the traffic is steady.
     *
     * @param connections the number of long-lived connections
     * @param rate the number of short-lived connections to open per second
     * @param peakRate a higher connection rate, used for a one-second burst before every measurement. Pass 0 for no
     *     bursts
     */
    public void startTraffic(int connections, int rate, int peakRate) {
        client.hold(connections);
        if (burstRate == 0 && peakRate > rate) { // on the first call, run a burst to warm up both JVMs
            client.openPerSecond(peakRate);
            LockSupport.parkNanos(SETTLE_TIME.toNanos());
        }
        connectionRate = rate;
        burstRate = Math.max(rate, peakRate);
        client.openPerSecond(connectionRate);
        LockSupport.parkNanos(SETTLE_TIME.toNanos());
    }

    /** Starts a measurement. If a burst rate is set, the client first opens connections at that rate for a second. */
    private void startMeasurement() {
        if (burstRate > connectionRate) {
            client.openPerSecond(burstRate);
            LockSupport.parkNanos(SECOND.toNanos());
        }
        client.startMeasurement();
    }

    /**
     * Causes a failure on the node that has the VIPs, and measures the effect.
     *
     * @param duration how long to observe the traffic before sending a request on each idle connection
     */
    public Result failMaster(Fault fault, Duration duration) {
        Place failedNode = master;
        List<Place> survivors =
                liveNodes().stream().filter(place -> place != failedNode).toList();
        try (VipMonitor arrivals = VipMonitor.start(rack, survivors)) {
            long retransmitsBefore = Retransmissions.countNonSpurious(rack);
            startMeasurement();
            Instant start = injectFault(fault, failedNode);
            client.faultInjected(start);
            client.openPerSecond(connectionRate);
            failedNodes.put(failedNode, fault);
            Move move = arrivals.next(TIMEOUT)
                    .orElseThrow(() -> new IllegalStateException(
                            "the VIP did not move within " + TIMEOUT.toSeconds() + " s after " + fault.description()));
            Outcome outcome = client.measure(duration, TIMEOUT);
            master = vipOwner(survivors, move.to());
            double movedMillis = Duration.between(start, move.time()).toNanos() / 1e6;
            return new Result(movedMillis, Retransmissions.countNonSpurious(rack) - retransmitsBefore, outcome);
        }
    }

    /**
     * Returns the node that has the VIP after a failover. This is not always the node that took it first: two VRRP
     * backups can become master at once, and one of them then steps down.
     *
     * @param first the node that took the VIP first; returned if no node has the VIP now
     */
    private Place vipOwner(List<Place> candidates, Place first) {
        return candidates.stream().filter(rack::hasVip).findFirst().orElse(first);
    }

    private Instant injectFault(Fault fault, Place failedNode) {
        Node node = nodes.get(failedNode);
        return switch (fault) {
            case PLANNED -> node.handOver();
            case KILL -> node.kill();
            case CUT -> rack.disconnect(failedNode);
            case FREEZE -> node.freeze();
            case POWER_OFF -> {
                Instant start = rack.disconnect(failedNode);
                node.killAndWait();
                rack.powerOff(failedNode);
                node.balancer().eraseKernelState();
                yield start;
            }
        };
    }

    /**
     * Runs an action that should not move the VIP, and measures its effect on traffic. The result's {@code movedMillis}
     * is always NaN.
     */
    public Result measure(Duration duration, Runnable action) {
        long retransmitsBefore = Retransmissions.countNonSpurious(rack);
        startMeasurement();
        client.openPerSecond(connectionRate);
        action.run();
        Outcome outcome = client.measure(duration, TIMEOUT);
        return new Result(Double.NaN, Retransmissions.countNonSpurious(rack) - retransmitsBefore, outcome);
    }

    /** Restores the node that has been down the longest, and measures the effect on the connections. */
    public Result measureRecovery(Duration duration) {
        LockSupport.parkNanos(SETTLE_TIME.toNanos());
        return measure(duration, this::recover);
    }

    /** Switches to ECMP routing over all nodes, with a different hash per direction, and measures the effect. */
    public Result switchToEcmp(Duration duration) {
        return measure(duration, () -> rack.enableEcmp(liveNodes().toArray(Place[]::new)));
    }

    /** Makes the router send all traffic to the VRRP master again instead of using ECMP, and measures the effect. */
    public Result switchToVrrp(Duration duration) {
        return measure(duration, rack::disableEcmp);
    }

    /**
     * Kills or suspends the load balancer process on the VRRP master, and observes the traffic for the given time. Then
     * restarts or resumes the process.
     */
    public Observation interruptBalancer(boolean kill, Duration duration) {
        Node node = nodes.get(master);
        Observation observation = observe(duration, () -> node.signalBalancer(kill ? "KILL" : "STOP"));
        long start = System.nanoTime();
        if (kill) {
            node.balancer().start();
        } else {
            node.signalBalancer("CONT");
        }
        awaitPeers();
        return observation.withInSyncMillis((System.nanoTime() - start) / 1e6);
    }

    /** Runs an action and observes the connections for the given time. */
    public Observation observe(Duration duration, Runnable action) {
        try (VipMonitor arrivals = VipMonitor.start(rack, rack.places())) {
            long retransmitsBefore = Retransmissions.countNonSpurious(rack);
            client.startMeasurement();
            action.run();
            Outcome outcome = client.measure(duration, TIMEOUT);
            return new Observation(
                    outcome,
                    Retransmissions.countNonSpurious(rack) - retransmitsBefore,
                    arrivals.pendingMoves(),
                    Double.NaN);
        }
    }

    /** Restores the node that has been down the longest. The VIPs stay where they are. */
    public void recover() {
        Map.Entry<Place, Fault> oldest = failedNodes.entrySet().iterator().next();
        Place failedNode = oldest.getKey();
        Fault fault = oldest.getValue();
        failedNodes.remove(failedNode);
        switch (fault) {
            case CUT -> rack.reconnect(failedNode);
            case FREEZE -> {
                nodes.get(failedNode).killAndWait();
                start(failedNode);
            }
            case POWER_OFF -> {
                rack.createHost(failedNode);
                start(failedNode);
            }
            case PLANNED -> {
                nodes.get(failedNode).keepalived().stop();
                start(failedNode);
            }
            case KILL -> start(failedNode);
        }
        awaitPeers();
        master = vipOwner(liveNodes(), master);
    }

    private void start(Place place) {
        Node node = nodes.get(place);
        if (node.balancer().pids().isEmpty()) {
            node.balancer().start();
        }
        node.keepalived().start();
    }

    @Override
    public void close() {
        client.close();
        nodes.values().forEach(Node::close);
        server.close();
        rack.close();
        Leftovers.remove(String.valueOf(directory.getFileName()));
    }
}
