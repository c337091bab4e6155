package io.weir.model;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Estimates how much heap a node needs. The node must be able to run a configuration, reload a completely different one
 * of the same size, and serve admin requests, all at once. The constants are measured sizes in bytes, rounded up.
 */
public final class HeapNeed {

    private static final long BASE_BYTES = 48 << 20;
    private static final long LISTENER_BYTES = 1_500;
    private static final long GROUP_BYTES = 2_500;
    private static final long TARGET_BYTES = 900;

    /** The heap bytes for a target's counters, metrics and state. Each proxy that uses the target adds this cost. */
    private static final long STATE_BYTES = 2_500;

    private static final long CHECKED_STATE_BYTES = 6_500;

    /** The extra heap bytes for a target with its own health check settings. */
    private static final long CHECK_BYTES = 2_500;

    /** The extra heap bytes for each address that a target's host name resolves to. */
    private static final long ADDRESS_BYTES = 200;

    /** The heap bytes that are always reserved for DNS results. They are included in {@link #BASE_BYTES}. */
    private static final long DNS_BYTES = 1 << 20;

    /** The heap bytes for one prefix in :allow or :deny, allowing for two copies during a reload. */
    private static final long PREFIX_BYTES = 160;

    private HeapNeed() {}

    /**
     * The heap budget for extra DNS addresses. A configuration's estimated size allows for one address per host name;
     * all further addresses must fit into this budget.
     *
     * @param bytes the heap available for additional addresses
     * @param each for each host name, the bytes that one more address takes
     */
    public record AddressRoom(long bytes, Map<String, Long> each) {

        public static final AddressRoom UNLIMITED = new AddressRoom(Long.MAX_VALUE, Map.of());

        public static AddressRoom of(Desired desired, long limit) {
            Map<String, Long> each = new HashMap<>();
            for (Proxy proxy : desired.proxies()) {
                long target = stateBytes(proxy.isChecked(desired.settings()));
                proxy.names().forEach(name -> each.merge(name.host(), TARGET_BYTES + ADDRESS_BYTES, Long::sum));
                proxy.names().distinct().forEach(name -> each.merge(name.host(), target, Long::sum));
            }
            return each.isEmpty()
                    ? UNLIMITED
                    : new AddressRoom(DNS_BYTES + Math.max(0, limit - HeapNeed.of(desired)), Map.copyOf(each));
        }

        public long need(String host, int addresses) {
            return Math.max(0, addresses - 1) * each.getOrDefault(host, 0L);
        }

        public String shortage(long need) {
            return "the resolved target addresses need about " + Math.ceilDiv(need - bytes, 1 << 20)
                    + " MiB more of heap, and " + Heap.ADVICE;
        }
    }

    public static long of(Desired desired) {
        long bytes = BASE_BYTES;
        for (Proxy proxy : desired.proxies()) {
            bytes += of(proxy, desired.settings());
        }
        return bytes;
    }

    public static long of(Proxy proxy, Settings settings) {
        Set<Destination> destinations = new HashSet<>();
        long bytes = proxy.listen().listeners() * LISTENER_BYTES;
        for (Group group : proxy.groups().toList()) {
            bytes += configBytes(group);
            for (Target target : group.targets()) {
                destinations.add(target.destination());
            }
        }
        int prefixes = Prefixes.size(proxy.option(ProxyOption.ALLOW)) + Prefixes.size(proxy.option(ProxyOption.DENY));
        return bytes + destinations.size() * stateBytes(proxy.isChecked(settings)) + prefixes * PREFIX_BYTES;
    }

    /** Returns an upper bound for the heap bytes that one target group adds. */
    public static long of(Group group, Settings settings) {
        return configBytes(group) + group.targets().size() * stateBytes(true); // assume that all are health-checked
    }

    /** Returns an error message if the heap is too small to hold the configuration and {@code extra} more bytes. */
    public static Optional<String> shortage(Desired desired, long extra, long limit) {
        long need = of(desired) + extra;
        return need <= limit
                ? Optional.empty()
                : Optional.of("the configuration needs about " + Math.ceilDiv(need, 1 << 20) + " MiB of heap, and "
                        + Heap.ADVICE);
    }

    private static long stateBytes(boolean isChecked) {
        return isChecked ? CHECKED_STATE_BYTES : STATE_BYTES;
    }

    private static long configBytes(Group group) {
        long bytes = GROUP_BYTES;
        for (Target target : group.targets()) {
            bytes += TARGET_BYTES
                    + target.healthCheck().map(HeapNeed::configBytes).orElse(0L);
        }
        return bytes;
    }

    private static long configBytes(HealthCheck check) {
        return CHECK_BYTES
                + 10L * (check.path().length() + 4L * check.expectedCodes().size());
    }
}
