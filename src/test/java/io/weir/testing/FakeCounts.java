package io.weir.testing;

import io.weir.stats.DataPathCounts;
import io.weir.stats.HelloOutcome;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** Data path counters whose values the tests set. */
public final class FakeCounts implements DataPathCounts {

    public final List<Failures> failures = new CopyOnWriteArrayList<>();
    public final Map<Integer, Traffic> targets = new ConcurrentHashMap<>();
    public final Map<Place, Connections> connections = new ConcurrentHashMap<>();
    public final Map<Place, Traffic> byProxy = new ConcurrentHashMap<>();
    public final Map<Integer, Map<HelloOutcome, Long>> hellos = new ConcurrentHashMap<>();

    /**
     * Sets a target's counters, as if it had received the given number of packets and sent half as many. Each packet
     * has 100 bytes.
     */
    public void put(int targetIndex, long active, long packets) {
        targets.put(targetIndex, traffic(active, packets));
    }

    /** Sets a target's counters to one open connection, no packets to the target, and {@code packets} replies. */
    public void putReplies(int targetIndex, long packets) {
        targets.put(targetIndex, new Traffic(1, new Volume(0, 0), new Volume(packets, packets * 100)));
    }

    /** Sets the counters for the traffic between one proxy and one target. */
    public void put(int proxy, int targetIndex, long active, long packets) {
        byProxy.put(new Place(proxy, targetIndex), traffic(active, packets));
    }

    private static Traffic traffic(long active, long packets) {
        return new Traffic(active, new Volume(packets, packets * 100), new Volume(packets / 2, packets * 50));
    }

    @Override
    public Map<Place, Traffic> trafficByProxy(Set<Integer> indices) {
        return byProxy;
    }

    /** Sets the numbers of opened and active connections between one proxy and one target. */
    public void putConnections(int proxy, int targetIndex, long opened, long active) {
        connections.put(new Place(proxy, targetIndex), new Connections(opened, active));
    }

    @Override
    public Map<Integer, Traffic> targets(Set<Integer> indices) {
        Map<Integer, Traffic> selected = new HashMap<>(targets);
        selected.keySet().retainAll(indices);
        return selected;
    }

    @Override
    public Map<Place, Connections> connections() {
        return connections;
    }

    @Override
    public Map<Integer, Map<HelloOutcome, Long>> hellos() {
        return hellos;
    }

    @Override
    public List<Verdict> verdicts() {
        return List.of(new Verdict("dropped", "no_target", 7), new Verdict("passed", "not_ip", 0));
    }

    @Override
    public Map<String, Table> tables() {
        return Map.of("flows", new Table(4, 200));
    }

    @Override
    public List<Failures> failures() {
        return failures;
    }

    @Override
    public long eventsLost() {
        return 3;
    }

    @Override
    public int sourcePortsPerAddress() {
        return 1000;
    }
}
