// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a NAT source address after its removal from the configuration, until no connection uses the address. Otherwise
 * no host would answer the targets' ARP requests for the address, and the connections would hang.
 *
 * <p>A removed VIP is released at once, so that it can move to another host. Its connections soon hang, so
 * Weir does not keep their source address either.
 */
public final class RetainedAddresses {

    private static final Logger LOG = LoggerFactory.getLogger(RetainedAddresses.class);
    static final Duration SCAN_INTERVAL = Duration.ofSeconds(10);

    public interface FlowScan {
        /** Returns the NAT source addresses of open flows and replicas. Skips the flows to {@code ignoredVips}. */
        Set<IpAddress> sourcesInUse(Set<IpAddress> ignoredVips);
    }

    public interface ReplicaSourceHistory {
        /** False means that no replica with this source address was stored since the given {@link System#nanoTime}. */
        boolean wasRequested(IpAddress source, long sinceNanos);
    }

    private final FlowScan flows;
    private final ReplicaSourceHistory sources;
    private final Set<IpAddress> retained = new HashSet<>();

    /** The source addresses that are no longer retained, each with the start time of the last scan for it. */
    private final Map<IpAddress, Long> released = new HashMap<>();

    /** All addresses that were configured earlier, but are not now. */
    private final Set<IpAddress> removed = new HashSet<>();

    private Set<IpAddress> configured;
    private Set<IpAddress> configuredVips = Set.of();
    private Set<IpAddress> unusedAtLastScan = Set.of();
    private volatile Set<IpAddress> usedAtLastScan = Set.of();
    private long nextScanNanos;

    /** @param previouslyListed the addresses of the previous process, any of which may have been a source address */
    RetainedAddresses(
            Collection<IpAddress> previouslyListed, FlowScan flows, ReplicaSourceHistory sources, long nowNanos) {
        this.configured = Set.copyOf(previouslyListed);
        this.flows = flows;
        this.sources = sources;
        this.nextScanNanos = nowNanos;
    }

    /**
     * Returns the configured addresses together with the retained ones, sorted.
     *
     * @param addresses the configured VIPs and source addresses
     */
    synchronized List<IpAddress> update(Set<IpAddress> addresses, Set<IpAddress> vips) {
        for (IpAddress address : configured) {
            if (!addresses.contains(address) && removed.add(address) && !configuredVips.contains(address)) {
                retained.add(address);
                LOG.info("keeping the removed address {} while connections may use it as their source", address);
            }
        }
        removed.removeAll(addresses);
        retained.removeAll(addresses);
        released.keySet().removeAll(addresses);
        configured = Set.copyOf(addresses);
        configuredVips = Set.copyOf(vips);
        Set<IpAddress> all = new TreeSet<>(addresses);
        all.addAll(retained);
        return List.copyOf(all);
    }

    /** Returns the retained addresses that connections used at the last scan. */
    Set<IpAddress> inUse() {
        return usedAtLastScan;
    }

    /**
     * Scans the flow table if a removed address may be in use. Call this periodically, from one thread.
     *
     * <p>An address is released when two scans in a row have found it unused. One scan could miss a connection that a
     * peer has not replicated yet. A released address is retained again if a scan finds it in use, because a peer that
     * has not been reloaded can still open connections from the address.
     */
    void scanIfDue(long nowNanos) {
        if (nowNanos - nextScanNanos < 0) {
            return;
        }
        Set<IpAddress> candidates;
        Set<IpAddress> ignoredVips;
        synchronized (this) {
            candidates = new HashSet<>(retained);
            released.forEach((address, scannedAt) -> {
                if (sources.wasRequested(address, scannedAt)) {
                    candidates.add(address);
                }
            });
            ignoredVips = Set.copyOf(removed);
        }
        Set<IpAddress> used = new HashSet<>(candidates);
        if (!candidates.isEmpty()) {
            nextScanNanos = nowNanos + SCAN_INTERVAL.toNanos();
            used.retainAll(flows.sourcesInUse(ignoredVips));
        }
        candidates.forEach(address -> recordScan(address, used.contains(address), nowNanos));
        candidates.removeAll(used);
        unusedAtLastScan = candidates;
        usedAtLastScan = Set.copyOf(used);
    }

    private synchronized void recordScan(IpAddress address, boolean isUsed, long scanStartNanos) {
        if (isUsed) {
            if (released.remove(address) != null) {
                retained.add(address);
                LOG.info("keeping the removed address {} again, because a peer still uses it", address);
            }
        } else if (unusedAtLastScan.contains(address) && retained.remove(address)) {
            released.put(address, scanStartNanos);
            LOG.info("released the removed address {}", address);
        } else {
            released.replace(address, scanStartNanos);
        }
    }
}
