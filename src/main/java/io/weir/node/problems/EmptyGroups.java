package io.weir.node.problems;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Outage;
import io.weir.model.ProxyTarget;
import io.weir.policy.Weights.Reason;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds target groups without a usable target. Reports once per proxy, as there may be thousands of groups. */
public final class EmptyGroups {

    private EmptyGroups() {}

    /** @param localFaults the targets to which this host has no route or link */
    public static List<Outage> find(Snapshot snapshot, Set<ProxyTarget> localFaults) {
        return snapshot.proxies().stream()
                .filter(EmptyGroups::hasEmptyGroup)
                .map(proxy -> outage(proxy, localFaults))
                .toList();
    }

    static boolean hasEmptyGroup(ProxyStatus proxy) {
        return proxy.groups().anyMatch(group -> hasNoUsableTarget(proxy, group));
    }

    /** Whether the group has no usable target. Only the address families that the proxy uses are considered. */
    private static boolean hasNoUsableTarget(ProxyStatus proxy, List<TargetStatus> group) {
        if (!hasLastResort(group)) {
            return false; // a shortcut for the usual case, because this runs every second for each group
        }
        Set<Family> vipFamilies = proxy.proxy().listen().addresses().stream()
                .map(IpAddress::family)
                .collect(Collectors.toSet());
        long targetFamilies =
                group.stream().flatMap(EmptyGroups::family).distinct().count();
        boolean isTranslated = proxy.proxy().crossesFamilies() && targetFamilies == 1;
        return group.stream()
                .filter(EmptyGroups::isLastResort)
                .anyMatch(target ->
                        vipFamilies.isEmpty() || isTranslated || family(target).allMatch(vipFamilies::contains));
    }

    private static Stream<Family> family(TargetStatus target) {
        return target.endpoint().stream().map(endpoint -> endpoint.address().family());
    }

    private static boolean hasLastResort(List<TargetStatus> group) {
        for (TargetStatus target : group) {
            if (isLastResort(target)) {
                return true;
            }
        }
        return false;
    }

    private static boolean isLastResort(TargetStatus target) {
        return target.reason() instanceof Reason.AllFailed
                || (target.reason() instanceof Reason.Excluded excluded && excluded.isLast());
    }

    private static Outage outage(ProxyStatus proxy, Set<ProxyTarget> localFaults) {
        String name = proxy.proxy().name();
        SequencedMap<String, List<TargetStatus>> groups = new LinkedHashMap<>();
        groups.put(name, proxy.targets());
        for (var route : proxy.routes()) {
            groups.put(name + " from " + route.route().source().text(), route.targets());
        }
        for (var route : proxy.sniRoutes()) {
            groups.put(name + " for " + route.route().hostname(), route.targets());
        }
        groups.values().removeIf(group -> !hasNoUsableTarget(proxy, group));
        Map.Entry<String, List<TargetStatus>> first = groups.firstEntry();
        String label =
                first.getKey() + (groups.size() > 1 ? " (and " + (groups.size() - 1) + " more of its groups)" : "");
        boolean isUnreachable = first.getValue().stream()
                .allMatch(target -> target.endpoint()
                        .filter(endpoint -> localFaults.contains(new ProxyTarget(name, endpoint)))
                        .isPresent());
        String text = isUnreachable
                ? "this host has no route or link to any target of " + label + ": see 'ip route' and 'ip link' here"
                : "every target of " + label + " has failed or is out of service: 'weir health " + name + "' shows why";
        return new Outage(Outage.Kind.NO_TARGET, name, text);
    }
}
