// SPDX-License-Identifier: Apache-2.0
package io.weir.node.problems;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Outage;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.node.host.HostAddresses;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import io.weir.stats.FailedConnection;
import io.weir.stats.Failure;
import io.weir.stats.FailureLog;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Finds proxies whose TCP connections all fail. Health checks can miss this, because their source address differs from
 * that of real traffic. Not thread-safe.
 *
 * <p>UDP is ignored. Weir does not count short UDP exchanges as successful connections, so a working proxy could look
 * broken.
 */
public final class FailingProxies {

    private static final int MIN_FAILURES = 3;

    /** How long a successful connection suppresses the proxy's failure alert. */
    private static final Duration SUCCESS_GRACE = Duration.ofSeconds(30);

    /** After a VIP leaves this host, late connection attempts may still arrive and fail. Ignore them this long. */
    private static final Duration FAILOVER_GRACE = Duration.ofSeconds(3);

    /** After a connection failure is detected, it counts toward an alert for this long. */
    private static final Duration MAX_AGE = Duration.ofSeconds(60);

    /** Reading BPF counters is slow, so each counter adds this much time to the minimum pause between polls. */
    private static final Duration PAUSE_PER_COUNTER = Duration.ofNanos(500_000);

    private final DataPathCounts counts;
    private final FailureLog log;
    private final BooleanSupplier isStandby;
    private final Map<Integer, Baseline> byProxy = new HashMap<>();
    private Set<IpAddress> addresses = Set.of();
    private Instant readAt = Instant.EPOCH;
    private Duration pause = Duration.ZERO;

    /**
     * The state used to decide whether to raise an alert about a proxy's failing connections.
     *
     * @param opened the proxy's counter of successful connections, as last read
     * @param since only failures after this time count
     * @param reportFrom the earliest time for an alert
     */
    private record Baseline(long opened, Instant since, Instant reportFrom) {}

    public FailingProxies(DataPathCounts counts, FailureLog log, BooleanSupplier isStandby) {
        this.isStandby = isStandby;
        this.counts = counts;
        this.log = log;
    }

    /** @param roles this node's VRRP role, by the name of the VRRP instance */
    public List<Outage> find(Snapshot snapshot, Map<String, VipRole> roles, HostAddresses host, Instant now) {
        boolean isInactive = isStandby.getAsBoolean()
                || (!roles.isEmpty() && roles.values().stream().noneMatch(VipRole.Master.class::isInstance));
        Set<Integer> foreign = BackupTraffic.foreignVips(snapshot, roles, host).keySet();
        List<ProxyStatus> watched = snapshot.proxies().stream()
                .filter(status -> !isInactive && !foreign.contains(status.number()))
                // Skip direct server return: Weir sees no replies there, so spoofed SYNs would look like failures.
                .filter(status -> status.proxy().option(ProxyOption.MODE) != Mode.DSR)
                .filter(status -> !EmptyGroups.hasEmptyGroup(status))
                .toList();
        readSuccesses(watched.stream().map(ProxyStatus::number).collect(Collectors.toSet()), now);
        forgetFailuresOfLostVips(watched, host, now);
        Duration synTimeout =
                snapshot.settings().orElse(Settings.DEFAULT).timeouts().syn();
        // The BPF counters lack a failure's protocol and start time, so read the failure log instead.
        Map<String, List<FailedConnection>> recent = log.recorded().stream()
                .filter(failed -> failed.protocol() == Protocol.TCP)
                .filter(failed -> failed.time()
                        .plus(failed.failure() == Failure.REFUSED ? MAX_AGE : MAX_AGE.plus(synTimeout))
                        .isAfter(now))
                .collect(Collectors.groupingBy(failed -> failed.proxy().orElse("")));
        return watched.stream()
                .filter(status ->
                        isFailing(status, recent.getOrDefault(status.proxy().name(), List.of())))
                .map(status -> outage(status.proxy()))
                .toList();
    }

    private void readSuccesses(Set<Integer> proxies, Instant now) {
        byProxy.keySet().retainAll(proxies);
        if (proxies.isEmpty() || Duration.between(readAt, now).abs().compareTo(pause) < 0) {
            return;
        }
        Map<Place, Connections> connections = counts.connections();
        Map<Integer, Long> totals = new HashMap<>();
        connections.forEach((key, count) -> totals.merge(key.proxy(), count.opened(), Long::sum));
        for (int proxy : proxies) {
            long opened = totals.getOrDefault(proxy, 0L);
            Baseline previous = byProxy.computeIfAbsent(proxy, _ -> new Baseline(opened, now, now));
            if (previous.opened() != opened) {
                byProxy.put(proxy, new Baseline(opened, now, now.plus(SUCCESS_GRACE)));
            }
        }
        readAt = now;
        pause = PAUSE_PER_COUNTER.multipliedBy(connections.size());
    }

    /**
     * Forgets a proxy's connection failures when its VIP leaves this host. Normally the next successful connection
     * clears the failures, but this host will get no more connections.
     */
    private void forgetFailuresOfLostVips(List<ProxyStatus> proxies, HostAddresses host, Instant now) {
        // Detect a lost VIP from the host's addresses, because the VRRP role may be unknown.
        List<IpAddress> lost =
                addresses.stream().filter(address -> !host.has(address)).toList();
        addresses = host.all();
        for (ProxyStatus status : proxies) {
            List<IpAddress> vips = status.proxy().listen().addresses();
            if (lost.stream().anyMatch(address -> vips.isEmpty() || vips.contains(address))) {
                byProxy.computeIfPresent(
                        status.number(),
                        (_, old) -> new Baseline(old.opened(), now.plus(FAILOVER_GRACE), old.reportFrom()));
            }
        }
    }

    private boolean isFailing(ProxyStatus status, List<FailedConnection> recent) {
        Baseline baseline = byProxy.get(status.number());
        // Raise no alarm if clients leave handshakes incomplete. That suggests a SYN flood, not a broken target.
        if (baseline == null
                || readAt.isBefore(baseline.reportFrom())
                || recent.stream().anyMatch(failed -> failed.failure() == Failure.INCOMPLETE)) {
            return false;
        }
        // With a port range, some target ports are usually closed, so refusals are normal.
        boolean countsRefusals = !status.proxy().listen().hasPorts();
        long failures = recent.stream()
                .filter(failed -> failed.time().isAfter(baseline.since()))
                .map(FailedConnection::failure)
                .filter(failure -> failure == Failure.UNANSWERED || (countsRefusals && failure == Failure.REFUSED))
                .count();
        return failures >= MIN_FAILURES;
    }

    private static Outage outage(Proxy proxy) {
        String advice = proxy.option(ProxyOption.MODE) == Mode.FULL_NAT
                ? "their firewalls allow Weir's source address"
                : "their route to the clients leads through Weir";
        String text = "all recent TCP connections of " + proxy.name() + " were refused or unanswered: check that the"
                + " servers are up, and that " + advice + "; see 'weir connections --failed' and 'weir doctor'";
        return new Outage(Outage.Kind.CONNECTIONS_FAIL, proxy.name(), text);
    }
}
