// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.ProxyOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Finds the VIPs from which to probe a client, when a target's reply has no flow after a failover. See {@code
 * bpf/unknown_reply.h}. Thread-safe.
 */
final class UnreplicatedConnections {

    /**
     * How long after a failover clients are probed. Later, a reply without a flow almost certainly belongs to a
     * connection to the target's own address.
     */
    static final Duration PROBING_PERIOD = Duration.ofMinutes(15);

    /** The most listeners from which one client is probed. Thousands of listener ports can lead to one target. */
    static final int MAX_LISTENERS = 64;

    private final Map<IpAddress, Long> gainedAtNanos = new HashMap<>();
    private Optional<Set<IpAddress>> addresses = Optional.empty();

    /** Updates this host's addresses. After the first call, each new address counts as a failover. */
    synchronized void updateAddresses(Set<IpAddress> current, long nowNanos) {
        Set<IpAddress> before = addresses.orElse(current);
        addresses = Optional.of(current);
        gainedAtNanos.keySet().retainAll(current);
        current.stream()
                .filter(address -> !before.contains(address))
                .forEach(address -> gainedAtNanos.put(address, nowNanos));
    }

    private synchronized List<IpAddress> recentlyGainedAddresses(long nowNanos) {
        gainedAtNanos.values().removeIf(gainedAt -> nowNanos - gainedAt > PROBING_PERIOD.toNanos());
        return List.copyOf(gainedAtNanos.keySet());
    }

    /** Returns the VIPs and ports that lead to this target in NAT mode. Empty if no failover happened recently. */
    List<Flow.Peer> listenersOf(Flow.Peer target, List<ProxyStatus> proxies, long nowNanos) {
        List<IpAddress> gained = recentlyGainedAddresses(nowNanos);
        if (gained.isEmpty()) {
            return List.of();
        }
        return proxies.stream()
                .filter(status -> status.proxy().option(ProxyOption.MODE) == Mode.NAT
                        && status.proxy().listen().protocols().contains(Protocol.TCP))
                .flatMap(status -> listenersOf(target, status, gained))
                .distinct()
                .limit(MAX_LISTENERS)
                .toList();
    }

    private static Stream<Flow.Peer> listenersOf(Flow.Peer target, ProxyStatus status, List<IpAddress> gained) {
        Listen listen = status.proxy().listen();
        List<IpAddress> vips = listen.addresses().isEmpty() ? gained : listen.addresses();
        return status.allTargets()
                .flatMap(candidate -> candidate.endpoint().stream())
                .filter(endpoint -> endpoint.address().equals(target.address())
                        && endpoint.orPort(target.port()).port() == target.port())
                .distinct()
                .flatMap(endpoint ->
                        listenerPorts(listen, endpoint, target.port()).boxed())
                .flatMap(port -> vips.stream()
                        .filter(vip -> vip.family() == target.address().family())
                        .map(vip -> new Flow.Peer(vip, port)));
    }

    private static IntStream listenerPorts(Listen listen, Endpoint target, int replyPort) {
        if (target.hasPort()) {
            return listen.ports().stream().flatMapToInt(range -> IntStream.rangeClosed(range.first(), range.last()));
        }
        return IntStream.of(replyPort).filter(port -> listen.ports().stream().anyMatch(range -> range.contains(port)));
    }
}
