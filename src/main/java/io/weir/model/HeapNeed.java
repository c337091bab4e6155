package io.weir.model;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Estimates the heap that a node needs for a configuration: to run it, to reload one of the same size in which
 * everything differs, and to serve the shares that requests may take meanwhile. The figures are measured, and rounded up.
 */
public final class HeapNeed {

    private static final long NODE = 48 << 20;
    private static final long LISTENER = 1_500;
    private static final long GROUP = 2_500;
    private static final long TARGET = 900;

    /** An endpoint has counters, metrics and conditions once in each proxy, however many of its groups have it. */
    private static final long PROXY_TARGET = 2_500;

    private static final long CHECKED_PROXY_TARGET = 6_500;

    /** A target's own check is written whole at each reload, with all that it inherits. */
    private static final long OWN_CHECK = 2_500;

    /** What is kept of an address of a name, whoever uses it. */
    private static final long ADDRESS = 200;

    /** The part of {@link #NODE} that is for addresses of names. */
    private static final long NODE_ADDRESSES = 1 << 20;

    /** A prefix of :allow or :deny is there twice during a reload. */
    private static final long PREFIX = 160;

    private HeapNeed() {}

    /**
     * The heap that is left for the addresses of targets' names. The first address of each name is in the estimate of the
     * configuration.
     *
     * @param bytes for all further addresses
     * @param each bytes for each further address of a name, which is a target wherever the name is one
     */
    public record AddressRoom(long bytes, Map<String, Long> each) {

        public static final AddressRoom UNLIMITED = new AddressRoom(Long.MAX_VALUE, Map.of());

        /** @param limit of the heap, in bytes */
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

        /** In bytes. */
        public long need(String host, int addresses) {
            return Math.max(0, addresses - 1) * each.getOrDefault(host, 0L);
        }

        /** The message for addresses that need more than there is. */
        public String shortage(long need) {
            return "the addresses of the targets' names need about " + Math.ceilDiv(need - bytes, 1 << 20)
                    + " MiB more of heap, and " + Heap.ADVICE;
        }
    }

    /** In bytes. */
    public static long of(Desired desired) {
        return NODE
                + desired.proxies().stream()
                        .mapToLong(proxy -> of(proxy, desired.settings()))
                        .sum();
    }

    /** What a proxy adds, in bytes. */
    public static long of(Proxy proxy, Settings settings) {
        long endpoints = proxy.groups()
                .flatMap(group -> group.targets().stream())
                .map(Target::destination)
                .distinct()
                .count();
        return proxy.listen().listeners() * LISTENER
                + proxy.groups().mapToLong(HeapNeed::written).sum()
                + endpoints * proxyTarget(proxy.isChecked(settings))
                + PREFIX
                        * Stream.of(ProxyOption.ALLOW, ProxyOption.DENY)
                                .flatMap(option -> proxy.option(option).stream())
                                .mapToLong(list -> list.all().size())
                                .sum();
    }

    /** What a group adds at most, in bytes. */
    public static long of(Group group, Settings settings) {
        return written(group) + group.targets().size() * proxyTarget(true); // its proxy may have a check of its own
    }

    /**
     * Why the heap is too small; empty if it is not.
     *
     * @param more bytes for what is to be added
     * @param limit of the heap, in bytes
     */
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

    private static long written(Group group) {
        long bytes = GROUP;
        for (Target target : group.targets()) {
            bytes += TARGET + target.healthCheck().map(HeapNeed::written).orElse(0L);
        }
        return bytes;
    }

    /** The text is copied several times on its way to a file, and a code has four characters. */
    private static long written(HealthCheck check) {
        return OWN_CHECK
                + 10L * (check.path().length() + 4L * check.expectedCodes().size());
    }
}
