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
    private static final Duration CALM = Duration.ofSeconds(3);

    private static final Duration SECOND = Duration.ofSeconds(1);

    private final Rack rack;
    private final Path directory;
    private final Map<Place, Node> nodes = new EnumMap<>(Place.class);
    private final Map<Place, Blow> hurt = new LinkedHashMap<>();
    private final BackgroundProcess server;
    private final CheckingClient client;
    private Place master = Place.ONE;
    private boolean hasVrrp;
    private int perSecond;
    private int burst;

    /**
     * The measured effect of one event, such as a node failure.
     *
     * @param movedMillis the time until another node had the VIP; NaN if the event should not move the VIP
     * @param lost the number of retransmitted packets
     */
    public record Result(double movedMillis, long lost, Outcome outcome) {}

    /** A move of the VIP to a node. */
    public record Move(Place to, Instant time) {}

    /**
     * The measured effect of an event that clients should not notice.
     *
     * @param lost the number of retransmitted packets
     * @param moved the moves of the VIP to other nodes
     * @param inSyncMillis the time from the restart of the load balancer's process until it was in sync with its peers;
     *     NaN if the process was not restarted
     */
    public record Silence(Outcome outcome, long lost, List<Move> moved, double inSyncMillis) {

        Silence andThen(double millis) {
            return new Silence(outcome, lost, moved, millis);
        }

        public int moves() {
            return moved.size();
        }
    }

    /** Starts all nodes. The first one has the VIPs. */
    public Drill(String prefix, int hosts, Node.Maker maker) {
        this(prefix, hosts, maker, true);
    }

    /** Starts the load balancers without VRRP. The VIPs are unassigned until {@link #startVrrp} is called. */
    public static Drill withoutVrrp(String prefix, int hosts, Node.Maker maker) {
        return new Drill(prefix, hosts, maker, false);
    }

    private Drill(String prefix, int hosts, Node.Maker maker, boolean withVrrp) {
        this.rack = new Rack(prefix, hosts);
        try {
            this.directory = Files.createTempDirectory(Leftovers.ownName(prefix) + "-drill");
            // Start the backend server before the load balancers, so that it passes its first health checks. Otherwise
            // each load balancer would put the server into slow start, each at a different time.
            this.server = DrillServer.start(rack);
            for (Place place : rack.places()) {
                nodes.put(place, Node.on(rack, place, directory, maker));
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

    private List<Place> living() {
        return rack.places().stream().filter(place -> !hurt.containsKey(place)).toList();
    }

    private void awaitPeers() {
        List<Place> living = living();
        living.forEach(place -> nodes.get(place).balancer().awaitPeers(living.size()));
    }

    /**
     * Starts the client's long-lived and short-lived connections, and waits until the traffic is steady.
     *
     * @param connections the number of long-lived connections
     * @param each the number of short-lived connections to open per second
     * @param before a higher connection rate, used for a one-second burst before every measurement. Pass 0 for no
     *     bursts
     */
    public void fill(int connections, int each, int before) {
        client.hold(connections);
        if (burst == 0 && before > each) { // on the first call, run a burst to warm up both JVMs
            client.openEach(before);
            LockSupport.parkNanos(CALM.toNanos());
        }
        perSecond = each;
        burst = Math.max(each, before);
        client.openEach(perSecond);
        LockSupport.parkNanos(CALM.toNanos());
    }

    /** Starts a measurement. If a burst rate is set, the client first opens connections at that rate for a second. */
    private void mark() {
        if (burst > perSecond) {
            client.openEach(burst);
            LockSupport.parkNanos(SECOND.toNanos());
        }
        client.mark();
    }

    /**
     * Causes a failure on the node that has the VIPs, and measures the effect.
     *
     * @param watch how long to observe the traffic before sending a request on each idle connection
     */
    public Result strike(Blow blow, Duration watch) {
        Place struck = master;
        List<Place> rest = living().stream().filter(place -> place != struck).toList();
        try (Arrivals arrivals = Arrivals.at(rack, rest)) {
            long before = Resent.forNeed(rack);
            mark();
            Instant start = deal(blow, struck);
            client.struck(start);
            client.openEach(perSecond);
            hurt.put(struck, blow);
            Move arrival = arrivals.next(TIMEOUT)
                    .orElseThrow(() -> new IllegalStateException(
                            "the VIP did not move within " + TIMEOUT.toSeconds() + " s after " + blow.words()));
            Outcome outcome = client.survey(watch, TIMEOUT);
            master = holder(rest, arrival.to());
            double moved = Duration.between(start, arrival.time()).toNanos() / 1e6;
            return new Result(moved, Resent.forNeed(rack) - before, outcome);
        }
    }

    /**
     * Returns the node that has the VIP after a failover. This is not always the node that took it first: two VRRP
     * backups can become master at once, and one of them then steps down.
     *
     * @param first the node that took the VIP first; returned if no node has the VIP now
     */
    private Place holder(List<Place> among, Place first) {
        return among.stream().filter(rack::hasVip).findFirst().orElse(first);
    }

    private Instant deal(Blow blow, Place struck) {
        Node node = nodes.get(struck);
        return switch (blow) {
            case PLANNED -> node.retire();
            case KILL -> node.kill();
            case CUT -> rack.cut(struck);
            case FREEZE -> node.freeze();
            case POWER_OFF -> {
                Instant start = rack.cut(struck);
                node.end();
                rack.powerOff(struck);
                node.balancer().loseKernelState();
                yield start;
            }
        };
    }

    /**
     * Runs an action that should not move the VIP, and measures its effect on traffic. The result's {@code movedMillis}
     * is always NaN.
     */
    public Result watch(Duration watch, Runnable what) {
        long before = Resent.forNeed(rack);
        mark();
        client.openEach(perSecond);
        what.run();
        Outcome outcome = client.survey(watch, TIMEOUT);
        return new Result(Double.NaN, Resent.forNeed(rack) - before, outcome);
    }

    /** Restores the node that has been down the longest, and measures the effect on the connections. */
    public Result comeBack(Duration watch) {
        LockSupport.parkNanos(CALM.toNanos());
        return watch(watch, this::recover);
    }

    /** Switches to ECMP routing over all nodes, with a different hash per direction, and measures the effect. */
    public Result spread(Duration watch) {
        return watch(watch, () -> rack.spread(living().toArray(Place[]::new)));
    }

    /** Makes the router send all traffic to the VRRP master again instead of using ECMP, and measures the effect. */
    public Result gather(Duration watch) {
        return watch(watch, rack::gather);
    }

    /**
     * Kills or suspends the load balancer process on the VRRP master, and observes the traffic for the given time. Then
     * restarts or resumes the process.
     */
    public Silence silence(boolean dies, Duration length) {
        Node node = nodes.get(master);
        Silence silence = look(length, () -> node.signalBalancer(dies ? "KILL" : "STOP"));
        long start = System.nanoTime();
        if (dies) {
            node.balancer().start();
        } else {
            node.signalBalancer("CONT");
        }
        awaitPeers();
        return silence.andThen((System.nanoTime() - start) / 1e6);
    }

    /** Runs an action and observes the connections for the given time. */
    public Silence look(Duration length, Runnable what) {
        try (Arrivals arrivals = Arrivals.at(rack, rack.places())) {
            long before = Resent.forNeed(rack);
            client.mark();
            what.run();
            Outcome outcome = client.survey(length, TIMEOUT);
            return new Silence(outcome, Resent.forNeed(rack) - before, arrivals.all(), Double.NaN);
        }
    }

    /** Restores the node that has been down the longest. The VIPs stay where they are. */
    public void recover() {
        Map.Entry<Place, Blow> first = hurt.entrySet().iterator().next();
        Place struck = first.getKey();
        Blow blow = first.getValue();
        hurt.remove(struck);
        switch (blow) {
            case CUT -> rack.reconnect(struck);
            case FREEZE -> {
                nodes.get(struck).end();
                start(struck);
            }
            case POWER_OFF -> {
                rack.host(struck);
                start(struck);
            }
            case PLANNED -> {
                nodes.get(struck).keepalived().stop();
                start(struck);
            }
            case KILL -> start(struck);
        }
        awaitPeers();
        master = holder(living(), master);
    }

    private void start(Place place) {
        Node node = nodes.get(place);
        if (node.balancer().processes().isEmpty()) {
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
