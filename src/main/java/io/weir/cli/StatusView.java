package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;

/**
 * The status as read directly from the pinned BPF maps, with the same field names as in the admin API.
 *
 * @param interfaces the interfaces that the data path is attached to
 * @param elsewhere instructions for entering the data path's network namespace, if it differs from the current one
 * @param hellos the number of TLS ClientHellos for each outcome; zero counts are omitted
 * @param verdicts the number of packets that were not forwarded normally, by reason; zero counts are omitted
 * @param lostFlows always 0; kept for programs that read the field
 * @param obstacles host settings that stop traffic, and how to correct them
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

    /** @param mode {@code native}, {@code generic} or {@code tc} */
    public record InterfaceView(String name, String mode) {}

    /**
     * @param address the listening address, as in {@code 192.0.2.80:80} or {@code eth0:80}
     * @param protocol {@code tcp} or {@code udp}
     * @param targets each target's share of new connections, in percent
     */
    public record ListenerView(String address, String protocol, SortedMap<String, Double> targets) {}

    /**
     * A target's counters since it was added. Once a target is removed and has no connections, they are discarded.
     *
     * @param targetId the address and port, as in {@code 10.0.0.1:8080}
     * @param opened the total number of connections
     */
    public record TargetView(String targetId, long opened, VolumeView volume) {}

    /** @param active the number of open connections */
    public record VolumeView(
            long active, long packetsToTarget, long bytesToTarget, long packetsToClient, long bytesToClient) {}

    public record VerdictView(String verdict, String reason, long packets) {}

    /**
     * @param listeners the proxy's listening addresses. They identify the proxy, as the BPF maps do not store its name
     * @param targets each target's share of new connections, in percent
     */
    public record SniRouteView(List<String> listeners, String sniHostname, SortedMap<String, Double> targets) {}

    /** @param listeners the listening addresses of the proxy that received the TLS ClientHellos */
    public record HelloView(List<String> listeners, String outcome, long connections) {}
}
