package io.weir.stats;

import java.util.List;
import java.util.Map;
import java.util.Set;

public interface DataPathCounts {

    /**
     * A target's traffic since the target was added to the data path.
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

    /** A proxy's ID and the index of one of its targets. */
    record Place(int proxy, int target) {}

    /** The connections of a proxy to one target: {@code opened} in total, and {@code active} now. */
    record Connections(long opened, long active) {}

    /** @param packets the number of packets with this verdict and reason since the data path was loaded */
    record Verdict(String verdict, String reason, long packets) {}

    record Table(long entries, long capacity) {}

    /** Maps each of the given target indices to that target's traffic. */
    Map<Integer, Traffic> targets(Set<Integer> indices);

    /** Returns the traffic of the given targets, split by proxy. Entries without traffic are omitted. */
    default Map<Place, Traffic> trafficByProxy(Set<Integer> indices) {
        return Map.of();
    }

    /** Returns the connection counts for each pair of proxy and target that has ever had a connection. */
    Map<Place, Connections> connections();

    /** The packet count for each verdict and reason, including zeros. */
    List<Verdict> verdicts();

    /** Maps the name of each data path table to its entry count and capacity. */
    Map<String, Table> tables();

    /** The number of flow events that were lost because the BPF ring buffer was full. */
    long eventsLost();

    /** Maps each proxy ID to its counts of TLS ClientHello outcomes. Proxies without any counts are omitted. */
    default Map<Integer, Map<HelloOutcome, Long>> hellos() {
        return Map.of();
    }

    /** The number of source ports in use by established connections, for each proxy and target. */
    default Map<Place, Long> sourcePorts() {
        return Map.of();
    }

    /** @param place the proxy and target; the target is 0 if none was chosen */
    record Failures(Place place, Failure failure, long connections) {}

    /** The nonzero counts of failed connections. */
    default List<Failures> failures() {
        return List.of();
    }

    /** The number of connection failures that were not logged because of the log's per-second rate limit. */
    default long failuresOmitted() {
        return 0;
    }

    /** The number of source ports that this node can allocate per source address and target. */
    default int sourcePortsPerAddress() {
        return 0;
    }
}
