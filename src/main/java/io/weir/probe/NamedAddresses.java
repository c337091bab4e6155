package io.weir.probe;

import io.weir.model.IpAddress;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The addresses from a host name's recent DNS answers. One answer is not enough, because some DNS servers return a
 * different subset each time.
 *
 * @param missed for each address, how many answers in a row have omitted it
 */
record NamedAddresses(SortedMap<IpAddress, Integer> missed, List<IpAddress> used) {

    static final NamedAddresses NONE = new NamedAddresses(new TreeMap<>(), List.of());

    /** An address is forgotten when it has been missing from more than this many consecutive DNS answers. */
    static final int MAX_MISSES = 10;

    private static final int MAX_REMEMBERED = 4 * DnsCacheFile.MAX_ADDRESSES;

    static NamedAddresses of(Collection<IpAddress> addresses) {
        return NONE.withAnswer(addresses, true);
    }

    /** Restores one family's addresses from the cache file. The removed addresses count as missed once. */
    static NamedAddresses restored(IpAddress.Family family, List<IpAddress> used, List<IpAddress> removed) {
        return of(ofFamily(family, removed)).withAnswer(ofFamily(family, used), true);
    }

    static List<IpAddress> ofFamily(IpAddress.Family family, List<IpAddress> addresses) {
        return addresses.stream().filter(address -> address.family() == family).toList();
    }

    /** Returns the state after a DNS answer. {@code isComplete} means the answer is known to list all addresses. */
    NamedAddresses withAnswer(Collection<IpAddress> answer, boolean isComplete) {
        Set<IpAddress> listed = new HashSet<>(answer);
        boolean isPartial = !isComplete && used.stream().anyMatch(listed::contains);
        SortedMap<IpAddress, Integer> next = new TreeMap<>();
        answer.forEach(address -> next.put(address, 0));
        for (Map.Entry<IpAddress, Integer> entry : missed.entrySet()) {
            int misses = entry.getValue() + 1;
            if (misses <= MAX_MISSES && next.size() < MAX_REMEMBERED) {
                next.putIfAbsent(entry.getKey(), misses);
            }
        }
        List<IpAddress> nextUsed = next.keySet().stream()
                .filter(address -> listed.contains(address)
                        || (isPartial && next.getOrDefault(address, MAX_MISSES) == 1 && used.contains(address)))
                .toList();
        return new NamedAddresses(next, nextUsed);
    }

    List<IpAddress> former() {
        Set<IpAddress> former = new TreeSet<>(missed.keySet());
        used.forEach(former::remove);
        return List.copyOf(former);
    }
}
