// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.model.IpAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a NAT source address after its removal from the configuration, until no connection uses the address. Otherwise
 * no host would answer the targets' ARP requests for the address, and the connections would hang.
 *
 * <p>A VIP is not kept for its own connections, because the operator may be moving the VIP to another host.
 */
final class RetainedAddresses {

    private static final Logger LOG = LoggerFactory.getLogger(RetainedAddresses.class);
    static final Duration SCAN_INTERVAL = Duration.ofSeconds(10);

    private final UnaryOperator<Set<IpAddress>> usedAsSource;
    private final SortedSet<IpAddress> addresses;
    private Set<IpAddress> configured;
    private Set<IpAddress> usedAtLastScan = Set.of();
    private long lastScanNanos;

    /** @param usedAsSource selects the addresses that connections use as their source, by scanning the flow table */
    RetainedAddresses(Collection<IpAddress> beforeStart, UnaryOperator<Set<IpAddress>> usedAsSource) {
        this.addresses = new TreeSet<>(beforeStart);
        this.configured = Set.copyOf(beforeStart);
        this.usedAsSource = usedAsSource;
    }

    /** Sets the configured addresses, and returns them together with the retained ones. */
    synchronized List<IpAddress> update(Collection<IpAddress> current) {
        configured = Set.copyOf(current);
        addresses.addAll(current);
        return List.copyOf(addresses);
    }

    /** Releases the removed addresses that no connection uses. Call this periodically, from one thread. */
    void releaseUnused(long nowNanos) {
        Set<IpAddress> removed = removed();
        boolean isScanFresh = usedAtLastScan.containsAll(removed) && nowNanos - lastScanNanos < SCAN_INTERVAL.toNanos();
        if (removed.isEmpty() || isScanFresh) {
            return;
        }
        Set<IpAddress> used = usedAsSource.apply(removed);
        for (IpAddress address : removed) {
            boolean wasUsed = usedAtLastScan.contains(address);
            if (!used.contains(address)) {
                release(address);
                if (wasUsed) {
                    LOG.info("released the old source address {}, because its connections have ended", address);
                }
            } else if (!wasUsed) {
                LOG.info("keeping the old source address {} until its connections have ended", address);
            }
        }
        usedAtLastScan = used;
        lastScanNanos = nowNanos;
    }

    private synchronized Set<IpAddress> removed() {
        Set<IpAddress> removed = new HashSet<>(addresses);
        removed.removeAll(configured);
        return removed;
    }

    private synchronized void release(IpAddress address) {
        addresses.remove(address);
    }
}
