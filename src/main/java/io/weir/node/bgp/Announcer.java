// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Announce;
import io.weir.model.Bgp;
import io.weir.model.BgpStatus;
import io.weir.model.BgpStatus.Source;
import io.weir.model.BgpStatus.Vip;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.policy.Weights.Reason.AllFailed;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which VIPs and NAT source addresses to announce by BGP, and monitors BIRD's sessions.
 *
 * <p>Source addresses stay announced even if all targets are unhealthy, because open connections need them.
 */
public final class Announcer {

    private static final Logger LOG = LoggerFactory.getLogger(Announcer.class);
    public static final Duration INTERVAL = Duration.ofMillis(250);

    private final Path pinPath;
    private final Supplier<Snapshot> snapshots;
    private final Supplier<Optional<String>> notReadyReason;

    private Optional<Announcements> routes = Optional.empty();
    private volatile BgpStatus status = BgpStatus.NONE;

    /** @param notReadyReason supplies the reason why the node must not hold a VIP now, or empty if the node is ready */
    public Announcer(Path pinPath, Supplier<Snapshot> snapshots, Supplier<Optional<String>> notReadyReason) {
        this.pinPath = pinPath;
        this.snapshots = snapshots;
        this.notReadyReason = notReadyReason;
    }

    /** Returns the BGP status as of the last poll. Does not block. */
    public BgpStatus status() {
        return status;
    }

    public void poll() {
        try {
            routes = routes.or(() -> Optional.of(new Announcements(pinPath)));
            update(routes.orElseThrow());
        } catch (RuntimeException e) {
            String problem = "cannot pass the VIPs to BIRD, trying again: " + e.getMessage();
            status = status.withTrouble(Optional.of(problem));
        }
    }

    private void update(Announcements announcements) {
        Snapshot snapshot = snapshots.get();
        Bgp settings = snapshot.settings().map(Settings::bgp).orElse(Bgp.DEFAULT);
        Optional<String> withheld = notReadyReason.get();
        List<Vip> vips = settings.enabled() ? vips(snapshot, withheld) : List.of();
        List<Source> sources = snapshot.desired().filter(_ -> settings.enabled()).stream()
                .flatMap(desired -> SourcePrefixes.of(desired).stream())
                .map(prefix -> new Source(prefix, withheld))
                .toList();
        // Announce the NAT source addresses before the VIPs, so that the target's first reply can reach this node.
        List<Cidr> prefixes = new ArrayList<>();
        sources.stream().filter(Source::isAnnounced).forEach(source -> prefixes.add(source.prefix()));
        vips.stream().filter(Vip::isAnnounced).forEach(vip -> prefixes.add(Cidr.of(vip.address())));
        announcements.set(settings.routeTable(), prefixes);
        sources.stream()
                .filter(source -> !status.sources().contains(source))
                .forEach(source ->
                        LOG.info("the source prefix {} is {}", source.prefix(), stateText(source.withheld())));
        if (!vips.equals(status.vips())) {
            Set<Vip> previous = new HashSet<>(status.vips());
            vips.stream()
                    .filter(vip -> !previous.contains(vip))
                    .forEach(vip -> LOG.info("the VIP {} is {}", vip.address(), stateText(vip.withheld())));
        }
        status = settings.enabled() ? Bird.status(settings, vips, sources) : BgpStatus.NONE;
    }

    private static String stateText(Optional<String> withheld) {
        return withheld.map(reason -> "not announced: " + reason).orElse("announced");
    }

    /**
     * Decides which VIPs to announce. A BGP route covers all ports, so one proxy without a healthy target can cause the
     * whole VIP to be withdrawn.
     */
    private static List<Vip> vips(Snapshot snapshot, Optional<String> notReadyReason) {
        Map<IpAddress, Optional<String>> withheld = new TreeMap<>();
        for (ProxyStatus proxy : snapshot.proxies()) {
            for (IpAddress vip : proxy.proxy().listen().addresses()) {
                withheld.put(vip, withheld.getOrDefault(vip, notReadyReason).or(() -> unhealthyReason(proxy)));
            }
        }
        return withheld.entrySet().stream()
                .map(vip -> new Vip(vip.getKey(), vip.getValue()))
                .toList();
    }

    private static Optional<String> unhealthyReason(ProxyStatus proxy) {
        boolean mayAnnounce = proxy.proxy().option(ProxyOption.ANNOUNCE) == Announce.ALWAYS
                || proxy.allTargets()
                        .anyMatch(target -> target.weight() > 0 && !(target.reason() instanceof AllFailed));
        return mayAnnounce ? Optional.empty() : Optional.of(proxy.proxy().name() + " has no healthy target");
    }
}
