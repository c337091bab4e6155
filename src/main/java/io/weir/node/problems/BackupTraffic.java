package io.weir.node.problems;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Settings;
import io.weir.node.host.HostAddresses;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;

/**
 * Warns if a VIP has moved to another node but its traffic still arrives here. Shutting down this node would then cause
 * an outage.
 */
public final class BackupTraffic {

    /** The grace period after a failover, for packets in flight and keepalived's gratuitous ARP. */
    private static final long GRACE_MS = 3_000;

    /** The warning is cleared after this long without traffic, so that it does not flap during short pauses. */
    private static final long CLEAR_AFTER_MS = 10_000;

    private final DataPathCounts counts;

    private final Map<IpAddress, Long> lastTraffic = new TreeMap<>();

    private Map<Place, Long> lastOpened = Map.of();
    private Map<Integer, Long> lastPackets = Map.of();
    private Set<Integer> watched = Set.of();

    public BackupTraffic(DataPathCounts counts) {
        this.counts = counts;
    }

    /** {@code roles} has this node's role in each VRRP instance. {@code now} is in milliseconds since 1970. */
    public List<Outage> find(Snapshot snapshot, Map<String, VipRole> roles, HostAddresses host, long now) {
        boolean hasSettled = roles.values().stream().allMatch(role -> Math.abs(now - role.since()) >= GRACE_MS);
        Map<Integer, IpAddress> foreign = hasSettled ? foreignVips(snapshot, roles, host) : Map.of();
        if (!foreign.isEmpty()) {
            Map<Integer, Endpoint> targets = snapshot.targets();
            IntPredicate isLocal = index -> targets.get(index) instanceof Endpoint target && host.has(target.address());
            vipsWithTraffic(foreign, isLocal).forEach(vip -> lastTraffic.put(vip, now));
        }
        watched = foreign.keySet();
        lastTraffic.keySet().retainAll(new HashSet<>(foreign.values()));
        lastTraffic.values().removeIf(last -> Math.abs(now - last) >= CLEAR_AFTER_MS);
        String cause = snapshot.settings().flatMap(Settings::addressHook).isPresent()
                ? "the master's address hook has not moved the VIP; see 'weir status' on the master"
                : "neighbours have kept its MAC address; set garp_master_refresh in keepalived's file on each node";
        String text = "this backup carries traffic of the VIP %s, which would stop if this node stopped: %s";
        return lastTraffic.keySet().stream()
                .map(vip -> new Outage(Kind.TRAFFIC_ON_BACKUP, vip.toString(), text.formatted(vip, cause)))
                .toList();
    }

    /** Returns the VIPs whose traffic should go to another node, keyed by proxy number. */
    static Map<Integer, IpAddress> foreignVips(Snapshot snapshot, Map<String, VipRole> roles, HostAddresses host) {
        long masters =
                roles.values().stream().filter(VipRole.Master.class::isInstance).count();
        Map<Integer, IpAddress> foreign = new HashMap<>();
        if (masters < roles.size()) {
            for (ProxyStatus status : snapshot.proxies()) {
                Listen listen = status.proxy().listen();
                listen.address()
                        .filter(_ -> listen.addresses().stream().noneMatch(host::has))
                        // On a VRRP master, ignore VIPs outside the local subnets. The operator may have routed them to
                        // this node on purpose.
                        .filter(vip -> masters == 0 || host.isOnLink(vip))
                        .ifPresent(vip -> foreign.put(status.number(), vip));
            }
        }
        return foreign;
    }

    /**
     * Returns the VIPs in {@code foreign} that have had traffic since the last poll. This is an estimate, because
     * packets are counted per target, not per VIP.
     */
    private Set<IpAddress> vipsWithTraffic(Map<Integer, IpAddress> foreign, IntPredicate isLocal) {
        Map<Place, Connections> connections = counts.connections();
        Set<Integer> targets = new HashSet<>();
        Set<Integer> shared = new HashSet<>();
        connections.forEach((key, count) -> {
            if (foreign.containsKey(key.proxy()) && count.active() > 0) {
                targets.add(key.target());
            } else if (count.active() > 0 || count.opened() > lastOpened.getOrDefault(key, 0L)) {
                shared.add(key.target());
            }
        });
        // Packets are counted per target. If a target also serves a VIP that this host holds, its packets are no
        // evidence of misrouted traffic, so ignore that target.
        targets.removeAll(shared);
        Map<Integer, Long> packetsNow = new HashMap<>();
        counts.targets(targets).forEach((target, traffic) -> {
            // Ignore replies from a target on this host: they pass through here no matter which node has the VIP.
            long replies = isLocal.test(target) ? 0 : traffic.reverse().packets();
            packetsNow.put(target, traffic.forward().packets() + replies);
        });
        Map<Place, Long> openedNow = new HashMap<>();
        Set<IpAddress> activeVips = new HashSet<>();
        connections.forEach((key, count) -> {
            openedNow.put(key, count.opened());
            IpAddress vip = foreign.get(key.proxy());
            boolean hasNew = count.opened() > lastOpened.getOrDefault(key, 0L);
            boolean hasPackets = count.active() > 0
                    && packetsNow.getOrDefault(key.target(), 0L)
                            > lastPackets.getOrDefault(key.target(), Long.MAX_VALUE);
            if (vip != null && watched.contains(key.proxy()) && (hasNew || hasPackets)) {
                activeVips.add(vip);
            }
        });
        lastOpened = openedNow;
        lastPackets = packetsNow;
        return activeVips;
    }
}
