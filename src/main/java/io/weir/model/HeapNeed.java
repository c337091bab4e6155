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

    private static final long NODE = 48 << 20;
    private static final long LISTENER = 1_500;
    private static final long GROUP = 2_500;
    private static final long TARGET = 900;

    /** The heap bytes for a target's counters, metrics and state. Each proxy that uses the target adds this cost. */
    private static final long PROXY_TARGET = 2_500;

    private static final long CHECKED_PROXY_TARGET = 6_500;

    /** The extra heap bytes for a target that has its own health check settings, at the peak during a reload. */
    private static final long OWN_CHECK = 2_500;

    /** The extra heap bytes for each address that a target's host name resolves to. */
    private static final long ADDRESS = 200;

    /** The heap bytes that are always reserved for DNS results. They are included in {@link #NODE}. */
    private static final long NODE_ADDRESSES = 1 << 20;

    /** The heap bytes for one prefix in :allow or :deny, allowing for two copies during a reload. */
    private static final long PREFIX = 160;

    private HeapNeed() {}

    /**
     * The heap budget for host names that resolve to several addresses. Each name's first address is not charged to
     * this budget, because the configuration's own heap estimate covers it.
     *
     * @param bytes the total budget in bytes
     * @param each the bytes needed per address, keyed by host name
     */
    public record AddressRoom(long bytes, Map<String, Long> each) {

        public static final AddressRoom UNLIMITED = new AddressRoom(Long.MAX_VALUE, Map.of());

        public static AddressRoom of(Desired desired, long limit) {
            Map<String, Long> each = new HashMap<>();
            for (Proxy proxy : desired.proxies()) {
                long target = proxyTarget(proxy.isChecked(desired.settings()));
                proxy.names().forEach(name -> each.merge(name.host(), TARGET + ADDRESS, Long::sum));
                proxy.names().distinct().forEach(name -> each.merge(name.host(), target, Long::sum));
            }
            return each.isEmpty()
                    ? UNLIMITED
                    : new AddressRoom(NODE_ADDRESSES + Math.max(0, limit - HeapNeed.of(desired)), Map.copyOf(each));
        }

        public long need(String host, int addresses) {
            return Math.max(0, addresses - 1) * each.getOrDefault(host, 0L);
        }

        public String shortage(long need) {
            return "the addresses of the targets' names need about " + Math.ceilDiv(need - bytes, 1 << 20)
                    + " MiB more of heap, and " + Heap.ADVICE;
        }
    }

    public static long of(Desired desired) {
        long bytes = NODE;
        for (Proxy proxy : desired.proxies()) {
            bytes += of(proxy, desired.settings());
        }
        return bytes;
    }

    public static long of(Proxy proxy, Settings settings) {
        Set<Destination> destinations = new HashSet<>();
        long bytes = proxy.listen().listeners() * LISTENER;
        for (Group group : proxy.groups().toList()) {
            bytes += configBytes(group);
            for (Target target : group.targets()) {
                destinations.add(target.destination());
            }
        }
        int prefixes = Prefixes.size(proxy.option(ProxyOption.ALLOW)) + Prefixes.size(proxy.option(ProxyOption.DENY));
        return bytes + destinations.size() * proxyTarget(proxy.isChecked(settings)) + prefixes * PREFIX;
    }

    /** Returns an upper bound for the heap bytes that one target group adds. */
    public static long of(Group group, Settings settings) {
        return configBytes(group) + group.targets().size() * proxyTarget(true); // assume that all are health-checked
    }

    /** Returns an error message if the configuration plus {@code more} bytes exceeds a heap of {@code limit} bytes. */
    public static Optional<String> shortage(Desired desired, long more, long limit) {
        long need = of(desired) + more;
        return need <= limit
                ? Optional.empty()
                : Optional.of("the configuration needs about " + Math.ceilDiv(need, 1 << 20) + " MiB of heap, and "
                        + Heap.ADVICE);
    }

    private static long proxyTarget(boolean isChecked) {
        return isChecked ? CHECKED_PROXY_TARGET : PROXY_TARGET;
    }

    private static long configBytes(Group group) {
        long bytes = GROUP;
        for (Target target : group.targets()) {
            bytes += TARGET + target.healthCheck().map(HeapNeed::configBytes).orElse(0L);
        }
        return bytes;
    }

    private static long configBytes(HealthCheck check) {
        return OWN_CHECK
                + 10L * (check.path().length() + 4L * check.expectedCodes().size());
    }
}
