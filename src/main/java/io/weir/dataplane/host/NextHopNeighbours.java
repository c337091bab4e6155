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
 * Lets the kernel keep the MAC addresses of next hops known. XDP sends past the kernel's neighbour table. So the kernel
 * would not notice that an address is in use, and never ask again who has it: packets would go to the MAC address of a
 * replaced machine for ever.
 *
 * <p>The entries go on without the process, until {@code weir detach}. They have {@link #PROTOCOL}. Entries that somebody
 * else keeps are left alone: permanent ones, and those of other programs. For one thread.
 */
public final class NextHopNeighbours {

    /** Marks the entries as Weir's: {@code ip neighbour} shows {@code proto 119}. No routing daemon uses this number. */
    static final int PROTOCOL = 119;

    /** How old the confirmation of a MAC address may be. Then a replaced machine is found within half a minute. */
    private static final int MAX_AGE_SECONDS = 12;

    private static final Logger LOG = LoggerFactory.getLogger(NextHopNeighbours.class);

    private final HostRecord record;
    private final Set<NextHop> refused = new HashSet<>();

    /** Empty until the first call of {@link #keep}: then the entries of an earlier process are taken over. */
    private Set<NextHop> kept = Set.of();

    private boolean isFirst = true;

    /** @param pinPath of the data path that needs the next hops */
    public NextHopNeighbours(Path pinPath) {
        this.record = new HostRecord(pinPath);
    }

    /** Keeps exactly these next hops known from now on. Repairs entries that were changed since. */
    public void keep(Set<NextHop> wanted) {
        try (Neighbours table = new Neighbours()) {
            Map<NextHop, Entry> present = byHop(table);
            Set<NextHop> next = new HashSet<>();
            for (NextHop hop : wanted) {
                Entry entry = present.get(hop);
                if (entry == null || !isOthers(entry)) {
                    next.add(hop);
                    refresh(table, hop, entry);
                }
            }
            for (NextHop hop : isFirst && record.others().isEmpty() ? present.keySet() : kept) {
                if (!wanted.contains(hop) && isOurs(present.get(hop))) {
                    release(table, hop);
                }
            }
            refused.retainAll(wanted);
            kept = next;
            isFirst = false;
        }
    }

    /** Releases all next hops. Another data path of this host repairs its own, if its node runs. */
    public static int releaseAll() {
        try (Neighbours table = new Neighbours()) {
            int released = 0;
            for (Map.Entry<NextHop, Entry> neighbour : byHop(table).entrySet()) {
                if (isOurs(neighbour.getValue())) {
                    release(table, neighbour.getKey());
                    released++;
                }
            }
            return released;
        }
    }

    private static Map<NextHop, Entry> byHop(Neighbours table) {
        Map<NextHop, Entry> entries = new HashMap<>();
        table.all()
                .forEach(entry ->
                        entries.put(new NextHop(entry.interfaceIndex(), IpAddress.ofBytes(entry.address())), entry));
        return entries;
    }

    private static boolean isOurs(@Nullable Entry entry) {
        return entry != null && entry.protocol() == PROTOCOL && entry.isManaged() && !entry.isFixed();
    }

    private static boolean isOthers(Entry entry) {
        return entry.isFixed() || (entry.protocol() != PROTOCOL && (entry.isManaged() || entry.isLearned()));
    }

    private void refresh(Neighbours table, NextHop hop, @Nullable Entry entry) {
        try {
            if (entry == null || !entry.isManaged()) {
                table.manage(hop.interfaceIndex(), hop.address().bytes(), PROTOCOL);
            } else if (entry.confirmed().orElse(0) > MAX_AGE_SECONDS) {
                table.confirm(hop.interfaceIndex(), hop.address().bytes(), PROTOCOL);
            }
        } catch (KernelException failed) {
            // An interface that has just gone, or one without IPv6. Packets still find the neighbour by the kernel.
            if (refused.add(hop)) {
                LOG.debug("{} on interface {}: {}", hop.address(), hop.interfaceIndex(), failed.getMessage());
            }
        }
    }

    private static void release(Neighbours table, NextHop hop) {
        try {
            table.release(hop.interfaceIndex(), hop.address().bytes(), PROTOCOL);
        } catch (KernelException gone) {
            LOG.debug("{} on interface {}: {}", hop.address(), hop.interfaceIndex(), gone.getMessage());
        }
    }
}
