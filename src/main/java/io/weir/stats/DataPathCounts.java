package io.weir.stats;

import java.util.List;
import java.util.Map;
import java.util.Set;

/** Port: reads the counters of the data path. */
public interface DataPathCounts {

    /**
     * Traffic of a target since its index was assigned.
     *
     * @param active open connections
     * @param forward packets to the target
     * @param reverse packets to the clients
     */
    record Traffic(long active, Volume forward, Volume reverse) {

        public static final Traffic NONE = new Traffic(0, new Volume(0, 0), new Volume(0, 0));

        public Traffic plus(Traffic other) {
            return new Traffic(active + other.active, forward.plus(other.forward), reverse.plus(other.reverse));
        }
    }

    record Volume(long packets, long bytes) {

        Volume plus(Volume other) {
            return new Volume(packets + other.packets, bytes + other.bytes);
        }
    }

    /** The number of a proxy and the index of one of its targets. */
    record Place(int proxy, int target) {}

    /**
     * Connections of a proxy to a target.
     *
     * @param opened connections since this pair was first used
     * @param active open connections
     */
    record Connections(long opened, long active) {}

    /** @param packets with this verdict since the data path was loaded */
    record Verdict(String verdict, String reason, long packets) {}

    record Table(long entries, long capacity) {}

    /**
     * The traffic of some targets.
     *
     * @param indices of the targets
     * @return traffic by index
     */
    Map<Integer, Traffic> targets(Set<Integer> indices);

    /** Each proxy's part of the traffic of the targets with these indices. Pairs that never had any are absent. */
    default Map<Place, Traffic> trafficByProxy(Set<Integer> indices) {
        return Map.of();
    }

    /** The connections of each proxy to each target. Pairs that never had a connection are absent. */
    Map<Place, Connections> connections();

    /** The packets of each reason, also if there were none. */
    List<Verdict> verdicts();

    /** The fill level of each table, by name. */
    Map<String, Table> tables();

    /** The number of events that were lost because the buffer was full. */
    long eventsLost();

    /** What TLS hellos led to, by the number of the proxy. Proxies that never had one are absent. */
    default Map<Integer, Map<HelloOutcome, Long>> hellos() {
        return Map.of();
    }

    /** The source ports that the established connections of each proxy to each target have. */
    default Map<Place, Long> sourcePorts() {
        return Map.of();
    }

    /** @param place its target is 0 for connections that got none */
    record Failures(Place place, Failure failure, long connections) {}

    /** The connections that did not come about, without zeros. */
    default List<Failures> failures() {
        return List.of();
    }

    /** How many of those were only counted, and are in no list or log. */
    default long failuresOmitted() {
        return 0;
    }

    /** How many source ports this node can give out for one source address and one target. */
    default int sourcePortsPerAddress() {
        return 0;
    }
}
