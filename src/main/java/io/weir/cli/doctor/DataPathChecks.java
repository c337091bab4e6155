package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.dataplane.PinnedDataplane;
import io.weir.engine.image.Image;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Desired;
import io.weir.model.Plural;
import io.weir.model.Settings.XdpMode;
import io.weir.node.host.Finding;
import io.weir.node.host.HostProblems;
import io.weir.node.host.PinLock;
import io.weir.stats.DataPathCounts.Table;
import io.weir.stats.Reason;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Checks the pinned data path: its interfaces, their drivers and its drop counters. */
public final class DataPathChecks {

    private static final Map<Reason, String> FIXES = Map.of(
            Reason.TABLE_FULL, "raise :max-connections",
            Reason.NO_ROOM, "raise :max-connections",
            Reason.NO_ROUTE, "add a route to each backend",
            Reason.REPLY_UNPROVEN, "make backends reply through the interface that leads to them",
            Reason.REDIRECT_LOST, "give the NICs more or longer queues (ethtool -L, -G)");

    private DataPathChecks() {}

    public static List<Finding> examine(Desired desired) {
        Path pinPath = desired.settings().pinPath();
        try (PinnedDataplane pinned = PinnedDataplane.open(pinPath).orElse(null)) {
            Image image = pinned == null ? null : pinned.read();
            if (pinned == null || image == null || image.hooks().isEmpty()) {
                return List.of(problem("no data path is attached: start weir (systemctl start weir); "
                        + "if it exits again, see 'journalctl -u weir'"));
            }
            List<Finding> findings = new ArrayList<>(withoutTargets(image));
            findings.addAll(interfaces(desired, image));
            findings.addAll(HostProblems.of(desired, image.hooks().keySet()));
            Table flows = Objects.requireNonNull(pinned.counters().tables().get("flows"));
            findings.addAll(checkCounters(flows, pinned.counters().packetsByReason()));
            if (PinLock.holderPid(pinPath).isEmpty()) {
                findings.add(warning("weir is not running, so backends are not checked: systemctl start weir"));
            }
            return findings;
        }
    }

    static List<Finding> withoutTargets(Image image) {
        Set<Integer> activeGroups =
                image.groups().keySet().stream().map(Image.GroupKey::group).collect(Collectors.toSet());
        Set<String> names = new TreeSet<>();
        image.services().forEach((key, service) -> {
            if (!activeGroups.contains(service.group())) {
                names.add("the listener on "
                        + key.address().map(vip -> vip.beforePort()).orElse("*") + ":" + key.port());
            }
        });
        image.routes().forEach((match, route) -> {
            if (!activeGroups.contains(route.group())) {
                names.add("the route of "
                        + switch (match) {
                            case Image.SniKey sni -> sni.name();
                            case Image.RouteKey source -> source.source().toString();
                        });
            }
        });
        return names.stream()
                .map(name -> problem(name + " has no available target: 'weir status' shows why"))
                .toList();
    }

    private static List<Finding> interfaces(Desired desired, Image image) {
        List<Finding> findings = new ArrayList<>();
        HostRequirements.listeningInterfaces(desired)
                .filter(name -> !image.hooks().containsKey(name))
                .forEach(name -> findings.add(problem("the data path is not attached to " + name
                        + ": 'weir status' shows why, or 'weir reload' applies a changed configuration")));
        for (NetworkLink link : NetworkLink.all()) {
            var hook = image.hooks().get(link.name());
            if (hook != null) {
                Optional<String> driver = NetworkInterfaces.driver(link.name());
                findings.add(nic(link, hook.mode(), driver, NetworkInterfaces.hasLro(link.name())));
            } else if (link.name().matches("weir-[0-9a-f]{8}-[0-3]") && !link.isUp()) {
                findings.add(warning("early fragments or silent clients are not handled while Weir's interface "
                        + link.name() + " is down: ip link set " + link.name() + " up"));
            }
        }
        return findings;
    }

    static Finding nic(NetworkLink link, XdpMode mode, Optional<String> driver, boolean hasLro) {
        String nic = link.name() + driver.map(name -> " (" + name + ")").orElse("");
        if (!link.isUp()) {
            return problem(nic + " is down or has no carrier: ip link set " + link.name() + " up, or check its cable");
        }
        if (hasLro) {
            return warning(nic + " merges segments by LRO, which the kernel does not forward: ethtool -K " + link.name()
                    + " lro off");
        }
        return good("the data path is attached to " + nic + " as " + mode.name().toLowerCase(Locale.ROOT)
                + (mode != XdpMode.NATIVE && link.bus().isPresent()
                        ? "; 'weir status -v' shows why the faster native mode is not used"
                        : ""));
    }

    /**
     * Checks how full the flow table is, and warns about packet counters that indicate a problem. The table reports two
     * entries per connection, so its numbers are halved.
     */
    static List<Finding> checkCounters(Table flows, Map<Reason, Long> verdicts) {
        List<Finding> findings = new ArrayList<>();
        findings.add(KernelChecks.usage(
                "connection slots", flows.entries() / 2, flows.capacity() / 2, "raise :max-connections"));
        verdicts.forEach((reason, packets) -> {
            if (FIXES.containsKey(reason)) {
                findings.add(warning(Plural.of(packets, "packet was", "packets were") + " counted as " + reason.text()
                        + ": if that count still rises in 'weir status', " + FIXES.get(reason)));
            }
        });
        return findings;
    }
}
