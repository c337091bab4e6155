package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The status of a pinned data path, with the names of the admin API.
 *
 * @param interfaces where the data path is attached
 * @param elsewhere a message if it is attached in another network namespace, with the way to get there
 * @param listeners the addresses that it serves
 * @param sniRoutes by listener and name
 * @param hellos what TLS hellos led to; outcomes without connections are left out
 * @param targets the targets that it forwards to
 * @param verdicts packets that were not plainly forwarded; reasons without packets are left out
 * @param lostFlows always 0: expiry cannot lose a connection. Stays for programs that read it
 * @param obstacles settings of this host that stop traffic, and how to correct them
 */
public record StatusView(
        List<InterfaceView> interfaces,
        @JsonIgnore Optional<String> elsewhere,
        List<ListenerView> listeners,
        List<SniRouteView> sniRoutes,
        List<HelloView> hellos,
        List<TargetView> targets,
        List<VerdictView> verdicts,
        long lostFlows,
        List<String> obstacles) {

    public StatusView {
        interfaces = List.copyOf(interfaces);
        listeners = List.copyOf(listeners);
        sniRoutes = List.copyOf(sniRoutes);
        hellos = List.copyOf(hellos);
        targets = List.copyOf(targets);
        verdicts = List.copyOf(verdicts);
        obstacles = List.copyOf(obstacles);
    }

    /** @param mode {@code native}, {@code generic} or {@code tc} */
    public record InterfaceView(String name, String mode) {}

    /**
     * @param address where it listens, as in {@code 192.0.2.80:80} or {@code eth0:80}
     * @param protocol {@code tcp} or {@code udp}
     * @param targets share of new connections in percent, by target
     */
    public record ListenerView(String address, String protocol, SortedMap<String, Double> targets) {
        public ListenerView {
            targets = Collections.unmodifiableSortedMap(new TreeMap<>(targets));
        }

        public ListenerView(String address, String protocol, Map<String, Double> targets) {
            this(address, protocol, new TreeMap<>(targets));
        }
    }

    /**
     * A target. Its counters start when it is configured, or configured again after its last connection has ended.
     *
     * @param targetId as in {@code 10.0.0.1:8080}
     * @param opened total number of connections
     */
    public record TargetView(String targetId, long opened, VolumeView volume) {}

    /**
     * @param active open connections
     * @param bytesToTarget forwarded to the target
     * @param bytesToClient forwarded to clients
     */
    public record VolumeView(
            long active, long packetsToTarget, long bytesToTarget, long packetsToClient, long bytesToClient) {}

    /** @param verdict what happened to the packets */
    public record VerdictView(String verdict, String reason, long packets) {}

    /**
     * @param listeners addresses of its proxy, whose name the maps do not have
     * @param targets share of new connections in percent, by target
     */
    public record SniRouteView(List<String> listeners, String sniHostname, SortedMap<String, Double> targets) {}

    /** @param listeners addresses of the proxy */
    public record HelloView(List<String> listeners, String outcome, long connections) {}
}
