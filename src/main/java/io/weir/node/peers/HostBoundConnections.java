// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.TranslatedSource;
import io.weir.stats.TrackedFlows;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resets the TCP connections that a failover has left behind on the old master. Their NAT source address is this host's
 * own, so no peer can take them over. The clients' FINs and RSTs now go to the new master. Without a reset, the targets
 * would keep their sockets, and this node would count the connections until their idle timeout, which blocks a drain.
 */
final class HostBoundConnections {

    private static final Logger LOG = LoggerFactory.getLogger(HostBoundConnections.class);

    /** How long a VIP must be gone. The delay lets connections survive a restart of keepalived. */
    static final Duration DELAY = Duration.ofSeconds(10);

    /** Weir also forwards for a VIP that is on no interface. A younger connection shows that clients still get here. */
    static final Duration MIN_AGE = Duration.ofSeconds(5);

    /** No failover takes this long, even in a cloud. If clients still get here afterwards, the VIP is routed here. */
    static final Duration MAX_FAILOVER = Duration.ofMinutes(2);

    /** Connections are reset in batches, because a list of a million could exhaust the heap. */
    static final int BATCH_SIZE = 1024;

    /**
     * @param lostNanos when the address left this host
     * @param sinceNanos when the current delay began: at the loss, or when the reset was last postponed
     */
    private record Wait(long lostNanos, long sinceNanos) {}

    /** Has an entry for each address that has left this host, and whose connections may need a reset. */
    private final Map<IpAddress, Wait> waits = new HashMap<>();

    private final BooleanSupplier hasPeerInService;
    private Optional<Set<IpAddress>> addresses = Optional.empty();

    /** @param hasPeerInService whether a peer is ready to hold the VIPs; may block */
    HostBoundConnections(BooleanSupplier hasPeerInService) {
        this.hasPeerInService = hasPeerInService;
    }

    /** Updates this host's addresses. Any thread may call this. */
    synchronized void updateAddresses(Set<IpAddress> current, long nowNanos) {
        addresses.orElse(current).forEach(address -> waits.put(address, new Wait(nowNanos, nowNanos)));
        waits.keySet().removeAll(current);
        addresses = Optional.of(current);
    }

    /** Call this periodically. */
    void resetIfDue(TrackedFlows flows, Stream<Proxy> proxies, long nowNanos) {
        Set<IpAddress> due = dueAddresses(proxies, nowNanos);
        if (due.isEmpty()) {
            return;
        }
        Set<IpAddress> withConnections = new HashSet<>();
        Set<IpAddress> inUse = new HashSet<>();
        forEachFlow(flows, due, flow -> {
            if (isOpenTcp(flow)) {
                withConnections.add(flow.vip().address());
            }
            // Closed connections count too, because a scan rarely finds a short connection open.
            if (flow.age().compareTo(MIN_AGE) < 0) {
                inUse.add(flow.vip().address());
            }
        });
        boolean mayHaveMoved = !withConnections.isEmpty() && hasPeerInService.getAsBoolean();
        Set<IpAddress> moved = new HashSet<>();
        for (IpAddress vip : due) {
            if (inUse.contains(vip)) {
                postponeUnlessRouted(vip, nowNanos);
            } else if (!withConnections.contains(vip)) {
                stopWaiting(vip);
            } else if (!mayHaveMoved) {
                postpone(vip, nowNanos);
            } else if (stopWaiting(vip)) {
                moved.add(vip);
            }
        }
        if (!moved.isEmpty()) {
            reset(flows, moved);
        }
    }

    private static void reset(TrackedFlows flows, Set<IpAddress> vips) {
        LOG.warn(
                "resetting the full NAT connections to {}: the VIP has left this host, and their source address cannot"
                        + " follow; set :source-addresses",
                vips.stream().sorted().map(IpAddress::toString).collect(Collectors.joining(", ")));
        List<Flow> batch = new ArrayList<>();
        forEachFlow(flows, vips, flow -> {
            if (isOpenTcp(flow)) {
                batch.add(flow);
            }
            if (batch.size() == BATCH_SIZE) {
                flows.end(batch);
                batch.clear();
            }
        });
        flows.end(batch);
    }

    private static boolean isOpenTcp(Flow flow) {
        return flow.protocol() == Protocol.TCP && flow.state() == Flow.State.ESTABLISHED;
    }

    /** Visits the flows to these VIPs that have this host's own source address. No peer can have opened such a flow. */
    private static void forEachFlow(TrackedFlows flows, Set<IpAddress> vips, Consumer<Flow> visitor) {
        flows.walk(tracked -> {
            Flow flow = tracked.flow();
            if (tracked.source().filter(TranslatedSource::staysWithHost).isPresent()
                    && vips.contains(flow.vip().address())) {
                visitor.accept(flow);
            }
            return true;
        });
    }

    private synchronized Set<IpAddress> dueAddresses(Stream<Proxy> proxies, long nowNanos) {
        if (waits.isEmpty()) {
            return Set.of();
        }
        // With SNI routes, a silent client that connected before the failover gets its flow only after this timeout.
        Duration delay = DELAY.plus(proxies.flatMap(proxy -> proxy.option(ProxyOption.HELLO_TIMEOUT).stream())
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO));
        return waits.entrySet().stream()
                .filter(entry -> nowNanos - entry.getValue().sinceNanos() >= delay.toNanos())
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    private synchronized void postpone(IpAddress vip, long nowNanos) {
        waits.computeIfPresent(vip, (_, wait) -> new Wait(wait.lostNanos(), nowNanos));
    }

    /** Stops waiting for a VIP that is routed to this host. Otherwise any pause of its clients would cause a reset. */
    private synchronized void postponeUnlessRouted(IpAddress vip, long nowNanos) {
        if (waits.get(vip) instanceof Wait wait && nowNanos - wait.lostNanos() >= MAX_FAILOVER.toNanos()) {
            waits.remove(vip);
        } else {
            postpone(vip, nowNanos);
        }
    }

    /** Returns false if the VIP has come back during the scan. */
    private synchronized boolean stopWaiting(IpAddress vip) {
        return waits.remove(vip) != null;
    }
}
