package io.weir.api;

import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.model.Subscription;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.DataPathCounts.Table;
import io.weir.stats.DataPathCounts.Traffic;
import io.weir.stats.DataPathCounts.Verdict;
import io.weir.stats.FlowEvent;
import io.weir.stats.HelloOutcome;
import io.weir.stats.Latencies.TargetLatencies;
import io.weir.stats.Sourced;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

public interface Stats {

    /**
     * Totals over the flow table. Traffic is counted only if statistics are enabled, and includes connections that are
     * closing. Byte counts include IP headers.
     *
     * @param totalConnections the number of open connections
     * @param totalPacketsForward the packets from clients to targets
     * @param totalPacketsReverse the packets from targets to clients
     */
    record ConnectionStats(
            long totalConnections,
            long totalPacketsForward,
            long totalBytesForward,
            long totalPacketsReverse,
            long totalBytesReverse) {}

    /**
     * The traffic of each target since it was added to the data path. A counter decreases only when it is reset.
     *
     * @param targets each target's traffic, summed over all proxies. Removed targets are included
     * @param opened the number of new connections by proxy and target; zero counts are omitted
     */
    record TargetTraffic(Map<Endpoint, Traffic> targets, Map<ProxyTarget, Long> opened) {

        public TargetTraffic {
            targets = Map.copyOf(targets);
            opened = Map.copyOf(opened);
        }

        public static TargetTraffic read(Supplier<Snapshot> snapshots, DataPathCounts counts) {
            Snapshot snapshot = snapshots.get();
            Map<Integer, Traffic> traffic = counts.targets(snapshot.targets().keySet());
            Map<Place, Connections> connections = counts.connections();
            Map<Integer, Endpoint> targets = snapshot.targetsStillIn(snapshots.get());
            Map<Endpoint, Traffic> byTarget = new HashMap<>();
            targets.forEach((index, endpoint) -> {
                Traffic value = traffic.get(index);
                if (value != null) {
                    byTarget.merge(endpoint, value, Traffic::plus);
                }
            });
            Map<ProxyTarget, Long> opened = new HashMap<>();
            connections.forEach((key, value) -> {
                String proxy = snapshot.proxyNames().get(key.proxy());
                Endpoint endpoint = targets.get(key.target());
                if (proxy != null && endpoint != null) {
                    opened.merge(new ProxyTarget(proxy, endpoint), value.opened(), Long::sum);
                }
            });
            return new TargetTraffic(byTarget, opened);
        }

        public Traffic sum() {
            return targets.values().stream().reduce(Traffic.NONE, Traffic::plus);
        }
    }

    /**
     * Turns flow events and per-connection traffic counters on or off. They stay on while the access log is enabled.
     */
    void enable(boolean enabled);

    /** Counts the connections and their traffic, in one scan of the flow table. */
    ConnectionStats connections();

    /** The traffic per target, which is counted even if statistics are disabled. */
    TargetTraffic traffic();

    /**
     * Returns the open connections and the traffic of each proxy's targets, omitting targets that have had no traffic.
     * The default implementation exists only so that older implementations of this interface still compile.
     */
    default Map<ProxyTarget, Traffic> trafficByProxy() {
        return Map.of();
    }

    /** Counts the packets dropped or handled specially since the data path was loaded, grouped by reason. */
    List<Verdict> verdicts();

    /**
     * Counts TLS ClientHello messages by proxy name and by outcome. If a counter decreases, it has been reset. The
     * default implementation returns an empty map.
     */
    default Map<String, Map<HelloOutcome, Long>> hellos() {
        return Map.of();
    }

    /** Entries and capacity of the data path's tables, by name. */
    Map<String, Table> tables();

    /** Latencies per target, computed from flow events. Empty if statistics are disabled. */
    Map<Endpoint, TargetLatencies> latencies();

    /**
     * Subscribes to an event for each connection that opens or closes. Statistics must be enabled.
     *
     * @param capacity size of the subscriber's queue, at least 1; events that overflow it are dropped and counted
     */
    Subscription<FlowEvent> subscribe(int capacity);

    /** Like {@link #subscribe}, but each event also has the source address that the target sees. */
    default Subscription<Sourced<FlowEvent>> subscribeWithSources(int capacity) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, "these statistics do not report the sources of connections");
    }

    /** Flow events that were lost because the data path's buffer was full. */
    long lostEvents();
}
