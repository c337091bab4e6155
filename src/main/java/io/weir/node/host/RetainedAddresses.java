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
 * <p>A removed VIP is released at once, so that it can move to another host. Its connections hang once the
 * neighbours' ARP entries expire, so they keep no source address either.
 */
public final class RetainedAddresses {

    private static final Logger LOG = LoggerFactory.getLogger(RetainedAddresses.class);
    static final Duration SCAN_INTERVAL = Duration.ofSeconds(10);

    public interface FlowScan {
        /** Returns the NAT source addresses of open flows and replicas. Skips the flows to {@code ignoredVips}. */
        Set<IpAddress> sourcesInUse(Set<IpAddress> ignoredVips);
    }

    public interface PeerFlows {
        /** Whether a peer has reported a flow with this source address since the given {@link System#nanoTime}. */
        boolean hasReported(IpAddress source, long sinceNanos);
    }

    private final FlowScan flows;
    private final PeerFlows peers;
    private final Set<IpAddress> retained = new HashSet<>();

    /** The source addresses that are no longer retained, each with the start time of the scan that released it. */
    private final Map<IpAddress, Long> released = new HashMap<>();

    /** All addresses that were configured earlier, but are not now. */
    private final Set<IpAddress> removed = new HashSet<>();

    private Set<IpAddress> configured;
    private Set<IpAddress> configuredVips = Set.of();
    private Set<IpAddress> unusedAtLastScan = Set.of();
    private volatile Set<IpAddress> usedAtLastScan = Set.of();
    private long nextScanNanos;

    /** @param previouslyListed the addresses of the previous process, any of which may have been a source address */
    RetainedAddresses(Collection<IpAddress> previouslyListed, FlowScan flows, PeerFlows peers, long nowNanos) {
        this.configured = Set.copyOf(previouslyListed);
        this.flows = flows;
        this.peers = peers;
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
        retainSourcesOfPeers();
        configured = Set.copyOf(addresses);
        configuredVips = Set.copyOf(vips);
        Set<IpAddress> all = new TreeSet<>(addresses);
        all.addAll(retained);
        return List.copyOf(all);
    }

    /** A peer that has not been reloaded yet can open connections from an address that this node has released. */
    private void retainSourcesOfPeers() {
        released.forEach((address, releasedAt) -> {
            if (peers.hasReported(address, releasedAt)) {
                retained.add(address);
                LOG.info("keeping the removed address {} again, because a peer still uses it", address);
            }
        });
        released.keySet().removeAll(retained);
    }

    /** Returns the retained addresses that connections used at the last scan. */
    Set<IpAddress> inUse() {
        return usedAtLastScan;
    }

    /**
     * Releases the addresses that two scans in a row have found unused. One scan could miss a connection that a peer
     * has not replicated yet. Call this periodically, from one thread.
     */
    void releaseUnused(long nowNanos) {
        if (nowNanos - nextScanNanos < 0) {
            return;
        }
        Set<IpAddress> unused;
        Set<IpAddress> ignoredVips;
        synchronized (this) {
            unused = new HashSet<>(retained);
            ignoredVips = Set.copyOf(removed);
        }
        Set<IpAddress> used = new HashSet<>(unused);
        if (!unused.isEmpty()) {
            nextScanNanos = nowNanos + SCAN_INTERVAL.toNanos();
            unused.removeAll(flows.sourcesInUse(ignoredVips));
            unused.stream().filter(unusedAtLastScan::contains).forEach(address -> release(address, nowNanos));
        }
        used.removeAll(unused);
        usedAtLastScan = Set.copyOf(used);
        unusedAtLastScan = unused;
    }

    private synchronized void release(IpAddress address, long scanStartNanos) {
        if (retained.remove(address)) {
            released.put(address, scanStartNanos);
            LOG.info("released the removed address {}", address);
        }
    }
}
