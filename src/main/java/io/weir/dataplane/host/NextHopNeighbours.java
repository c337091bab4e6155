package io.weir.dataplane.host;

import io.weir.linux.KernelException;
import io.weir.linux.net.Neighbours;
import io.weir.linux.net.Neighbours.Entry;
import io.weir.model.IpAddress;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the kernel's neighbour entries for next hops fresh. XDP traffic does not trigger ARP, so a changed MAC address
 * would otherwise go unnoticed. Not thread-safe.
 */
public final class NextHopNeighbours {

    /** The {@code proto} number that marks Weir's entries in {@code ip neighbour}. No routing daemon uses it. */
    static final int PROTOCOL = 119;

    /**
     * A neighbour is probed again if its MAC address was last confirmed more than this many seconds ago. Keep this
     * below the polling interval of 15 s, so that an idle neighbour is probed at every poll.
     */
    private static final int MAX_AGE_SECONDS = 12;

    private static final Logger LOG = LoggerFactory.getLogger(NextHopNeighbours.class);

    private final HostRecord record;
    private final Set<NextHop> failedHops = new HashSet<>();

    private Set<NextHop> managed = Set.of();

    private boolean isFirstCall = true;

    public NextHopNeighbours(Path pinPath) {
        this.record = new HostRecord(pinPath);
    }

    /** Asks the kernel to keep the MAC addresses of these next hops up to date. Each call replaces the previous set. */
    public void keepResolved(Set<NextHop> needed) {
        try (Neighbours table = new Neighbours()) {
            Map<NextHop, Entry> present = byHop(table);
            Set<NextHop> next = new HashSet<>();
            for (NextHop hop : needed) {
                Entry entry = present.get(hop);
                if (entry == null || !isForeign(entry)) {
                    next.add(hop);
                    refresh(table, hop, entry);
                }
            }
            // Release the neighbour entries that are no longer needed. At startup, also release those of a previous
            // process, unless another Weir instance on this host may be using them.
            for (NextHop hop : isFirstCall && record.others().isEmpty() ? present.keySet() : managed) {
                if (!needed.contains(hop) && isOurs(present.get(hop))) {
                    release(table, hop);
                }
            }
            failedHops.retainAll(needed);
            managed = next;
            isFirstCall = false;
        }
    }

    /**
     * Releases all of Weir's entries in the kernel's neighbour table, and returns their count. If Weir is still
     * running, it adds them again.
     */
    public static int releaseAll() {
        try (Neighbours table = new Neighbours()) {
            Map<NextHop, Entry> ours = byHop(table);
            ours.values().removeIf(entry -> !isOurs(entry));
            ours.keySet().forEach(hop -> release(table, hop));
            return ours.size();
        }
    }

    private static Map<NextHop, Entry> byHop(Neighbours table) {
        Map<NextHop, Entry> entries = new HashMap<>();
        for (Entry entry : table.all()) {
            entries.put(new NextHop(entry.interfaceIndex(), IpAddress.ofBytes(entry.address())), entry);
        }
        return entries;
    }

    private static boolean isOurs(@Nullable Entry entry) {
        return entry != null && entry.protocol() == PROTOCOL && entry.isManaged() && !entry.isStatic();
    }

    private static boolean isForeign(Entry entry) {
        return entry.isStatic() || (entry.protocol() != PROTOCOL && (entry.isManaged() || entry.isLearned()));
    }

    private void refresh(Neighbours table, NextHop hop, @Nullable Entry entry) {
        try {
            if (entry == null || !entry.isManaged()) {
                table.manage(hop.interfaceIndex(), hop.address().bytes(), PROTOCOL);
            } else if (entry.ageSeconds().orElse(0) > MAX_AGE_SECONDS) {
                table.confirm(hop.interfaceIndex(), hop.address().bytes(), PROTOCOL);
            }
        } catch (KernelException e) {
            // The interface was just deleted, or has no IPv6. The failure is harmless, because the kernel still
            // resolves neighbours on demand.
            if (failedHops.add(hop)) {
                LOG.debug("{} on interface {}: {}", hop.address(), hop.interfaceIndex(), e.getMessage());
            }
        }
    }

    private static void release(Neighbours table, NextHop hop) {
        try {
            table.release(hop.interfaceIndex(), hop.address().bytes(), PROTOCOL);
        } catch (KernelException e) {
            LOG.debug("{} on interface {}: {}", hop.address(), hop.interfaceIndex(), e.getMessage());
        }
    }

    /** A directly connected host that packets are sent to: a target or a gateway. */
    public record NextHop(int interfaceIndex, IpAddress address) {}
}
