package io.weir.packet;

import io.weir.model.ControlPlane.RateLimits;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Everything that a packet test can configure in the data path.
 *
 * @param slots the target in each slot of each lookup table
 * @param seed the hash seed for choosing targets
 * @param events enables flow events
 * @param totals enables per-flow counters
 * @param highWatermark the flow count at which the table counts as nearly full
 * @param maxFlows the limit on established flows
 * @param withheld the targets that are out of service. The value is true if the target keeps its UDP flows
 */
public record Setup(
        List<Listener> listeners,
        List<SourceRoute> routes,
        Map<Slice, List<Integer>> slots,
        int seed,
        boolean events,
        boolean totals,
        int buckets,
        int highWatermark,
        int maxFlows,
        RateLimits limits,
        Map<Integer, Boolean> withheld,
        Settings.Guards guards,
        List<SniRoute> sniRoutes) {

    /**
     * The number of jiffies per second that the tests give to the data path. The kernel's real rate is far lower, so
     * time almost stands still for the data path. A flow times out only when a test advances the time.
     */
    public static final int HZ = 1_000_000;

    public static final int ESTABLISHED_SECONDS = 300;
    public static final int UDP_SECONDS = 60;
    /** How long an idle flow stays in the flow table if the table has free space. */
    public static final int TCP_RETENTION_SECONDS = 900;

    public static final int UDP_RETENTION_SECONDS = 120;
    public static final int SYN_SECONDS = 30;
    public static final int CLOSING_SECONDS = 10;

    static final int GROUPS = 8;
    public static final int GROUP = 0;
    public static final int OTHER_GROUP = 1;
    public static final int PROXY = 5;
    public static final int OTHER_PROXY = 6;
    public static final String PROXY_NAME = "web";
    public static final String OTHER_PROXY_NAME = "other";

    public record SourceRoute(int proxy, IpAddress network, int prefixLength, int group, boolean persistent) {}

    public record SniRoute(int proxy, String name, int group, boolean persistent) {}

    /**
     * Returns the default setup: one proxy that forwards to {@code Role.TARGET}. The proxy listens on an IPv4 VIP and
     * an IPv6 VIP. It also has a wildcard listener on the client-facing interface.
     */
    public static Setup defaults() {
        List<Listener> listeners = new ArrayList<>();
        for (Family family : Family.values()) {
            listeners.add(vipListener(Role.VIP, family, PROXY, GROUP));
        }
        listeners.add(new Listener(
                Optional.empty(), Side.CLIENTS, Role.NON_VIP.port(), tcpAndUdp(), PROXY, GROUP, false, false));
        return new Setup(
                        listeners,
                        List.of(),
                        Map.of(),
                        0x5eed,
                        false,
                        false,
                        64,
                        Integer.MAX_VALUE,
                        Integer.MAX_VALUE,
                        RateLimits.NONE,
                        Map.of(),
                        Settings.Guards.NONE,
                        List.of())
                .withTargets(GROUP, Role.TARGET);
    }

    public static Listener vipListener(Role role, Family family, int proxy, int group) {
        return new Listener(
                Optional.of(role.address(family)), Side.CLIENTS, role.port(), tcpAndUdp(), proxy, group, false, true);
    }

    public static Set<Protocol> tcpAndUdp() {
        return Set.of(Protocol.TCP, Protocol.UDP);
    }

    /** Converts a timeout to jiffies. Adds a quarter of a second, so that no test lands exactly on the timeout. */
    public static long jiffies(int seconds) {
        return (long) seconds * HZ + HZ / 4;
    }

    /** Returns the index of a test host in the table of targets. */
    public static int index(Role role, Family family) {
        return 2 * role.ordinal() + family.ordinal();
    }

    /** Sets the targets of a target group, in round robin order. The list may be empty. */
    public Setup withTargets(int group, Role... targets) {
        return withTargets(group, Family.V4, targets).withTargets(group, Family.V6, targets);
    }

    public Setup withTargets(int group, Family family, Role... targets) {
        return withSlots(
                new Slice(group, family),
                Arrays.stream(targets).map(role -> index(role, family)).toList());
    }

    public Setup withSlots(Slice slice, List<Integer> targets) {
        Map<Slice, List<Integer>> changed = new HashMap<>(slots);
        changed.put(slice, targets);
        return new Setup(
                listeners,
                routes,
                Map.copyOf(changed),
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup with(Listener listener) {
        List<Listener> extended = new ArrayList<>(listeners);
        extended.add(listener);
        return withListeners(List.copyOf(extended));
    }

    public Setup withListeners(List<Listener> newListeners) {
        return new Setup(
                newListeners,
                routes,
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup with(SourceRoute route) {
        List<SourceRoute> extended = new ArrayList<>(routes);
        extended.add(route);
        return new Setup(
                listeners,
                List.copyOf(extended),
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup withEvents() {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                true,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup withTotals() {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                true,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup withBuckets(int count) {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                totals,
                count,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup withHighWatermark(int flows) {
        return new Setup(
                listeners, routes, slots, seed, events, totals, buckets, flows, maxFlows, limits, withheld, guards,
                sniRoutes);
    }

    public Setup withMaxFlows(int flows) {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                flows,
                limits,
                withheld,
                guards,
                sniRoutes);
    }

    public Setup withLimits(RateLimits newLimits) {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                newLimits,
                withheld,
                guards,
                sniRoutes);
    }

    /**
     * Stops new connections to these targets. If {@code keepsUdpFlows} is true, the targets still serve their existing
     * UDP flows.
     */
    public Setup withholding(boolean keepsUdpFlows, Role... targets) {
        Map<Integer, Boolean> byIndex = new HashMap<>();
        for (Role target : targets) {
            for (Family family : Family.values()) {
                byIndex.put(index(target, family), keepsUdpFlows);
            }
        }
        return withWithheld(byIndex);
    }

    public Setup withWithheld(Map<Integer, Boolean> newWithheld) {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                Map.copyOf(newWithheld),
                guards,
                sniRoutes);
    }

    public Setup withGuards(Settings.Guards newGuards) {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                newGuards,
                sniRoutes);
    }

    public Setup withSniRoutes(SniRoute... newRoutes) {
        return new Setup(
                listeners,
                routes,
                slots,
                seed,
                events,
                totals,
                buckets,
                highWatermark,
                maxFlows,
                limits,
                withheld,
                guards,
                List.of(newRoutes));
    }

    boolean hasSniRoutes(int proxy) {
        return sniRoutes.stream().anyMatch(route -> route.proxy() == proxy);
    }

    public boolean hasRoutes(int proxy) {
        return routes.stream().anyMatch(route -> route.proxy() == proxy);
    }
}
