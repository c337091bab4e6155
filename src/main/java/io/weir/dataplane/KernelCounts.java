package io.weir.dataplane;

import io.weir.dataplane.abi.Reason;
import io.weir.dataplane.maps.Counters;
import io.weir.dataplane.maps.Counters.TargetCounts;
import io.weir.stats.DataPathCounts;
import io.weir.stats.HelloOutcome;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Provides the data path's counters under the names that metrics and status use. */
public final class KernelCounts implements DataPathCounts {

    private final Counters counters;

    public KernelCounts(Counters counters) {
        this.counters = counters;
    }

    @Override
    public Map<Integer, Traffic> targets(Set<Integer> indices) {
        Map<Integer, Traffic> traffic = new HashMap<>();
        counters.targets(indices).forEach((index, counts) -> traffic.put(index, traffic(counts)));
        return traffic;
    }

    private static Traffic traffic(TargetCounts counts) {
        return new Traffic(
                counts.open(),
                new Volume(counts.packetsToTarget(), counts.bytesToTarget()),
                new Volume(counts.packetsToClient(), counts.bytesToClient()));
    }

    @Override
    public Map<Place, Traffic> trafficByProxy(Set<Integer> indices) {
        return counters.trafficByProxy(indices);
    }

    @Override
    public Map<Place, Connections> connections() {
        Map<Place, Connections> connections = counters.connections();
        // Different CPUs may count the start and the end of a connection.
        connections.replaceAll((_, counts) -> new Connections(counts.opened(), Math.max(0, counts.active())));
        return connections;
    }

    @Override
    public List<Verdict> verdicts() {
        Map<Reason, Long> packets = counters.verdicts();
        return Arrays.stream(Reason.values())
                .filter(reason -> reason != Reason.NONE)
                .map(reason -> new Verdict(reason.verdict().text(), reason.text(), packets.getOrDefault(reason, 0L)))
                .toList();
    }

    @Override
    public Map<String, Table> tables() {
        return counters.tables();
    }

    @Override
    public long eventsLost() {
        return counters.eventsLost();
    }

    @Override
    public Map<Integer, Map<HelloOutcome, Long>> hellos() {
        return counters.hellos();
    }

    @Override
    public Map<Place, Long> sourcePorts() {
        return counters.sourcePorts();
    }

    @Override
    public List<Failures> failures() {
        return counters.failures();
    }

    @Override
    public long failuresOmitted() {
        return counters.failuresOmitted();
    }

    @Override
    public int sourcePortsPerAddress() {
        return counters.sourcePortsPerAddress();
    }
}
