package io.weir.cli;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;

/**
 * The status that the CLI can show without the admin API, by reading the BPF maps. The field names match the API's.
 * Zero counts are omitted from the lists.
 *
 * @param elsewhere a hint for the user if Weir runs in another network namespace
 * @param hellos what happened to TLS ClientHellos
 * @param verdicts why packets were not forwarded normally
 * @param lostFlows obsolete; always 0
 * @param obstacles host settings that block traffic, and how to fix them
 */
public record PinnedStatusView(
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
     * A target's traffic since it was added. The counters are discarded once the target is removed and has no
     * connections.
     *
     * @param targetId the address and port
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
