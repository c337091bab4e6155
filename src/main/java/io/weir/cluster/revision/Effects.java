// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.OnUnhealthy;
import io.weir.model.Plural;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Rules;
import io.weir.model.Target;
import io.weir.model.TargetSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Estimates how a configuration change affects traffic, based on the configured weights. */
public final class Effects {

    private Effects() {}

    /**
     * Describes a configuration change, with one line per proxy.
     *
     * @param stranded for each proxy, the number of open connections to targets that the change removes
     */
    public static List<String> between(Desired before, Desired after, Map<String, Long> stranded) {
        Map<String, Proxy> changed = new LinkedHashMap<>();
        after.proxies().forEach(proxy -> changed.put(proxy.name(), proxy));
        List<String> lines = new ArrayList<>();
        for (Proxy old : before.proxies()) {
            Proxy next = changed.remove(old.name());
            List<String> parts = new ArrayList<>(
                    next == null ? List.of("removed, accepts no new connections") : describeChanges(old, next));
            long count = stranded.getOrDefault(old.name(), 0L);
            if (count > 0 && next != null && next.option(ProxyOption.ON_UNHEALTHY) == OnUnhealthy.RESET) {
                parts.add(Plural.of(count, "connection") + " to a removed target will be reset");
            } else if (count > 0) {
                parts.add(Plural.of(count, "connection") + (count == 1 ? " stays" : " stay") + " on a removed target");
            }
            if (!parts.isEmpty()) {
                lines.add(old.name() + ": " + String.join("; ", parts));
            }
        }
        changed.keySet().forEach(name -> lines.add(name + ": new proxy"));
        return lines;
    }

    private static List<String> describeChanges(Proxy old, Proxy changed) {
        if (old.equals(changed)) {
            return List.of();
        }
        List<String> parts = new ArrayList<>();
        if (!old.listen().equals(changed.listen())) {
            parts.add("the listener changes");
        }
        Map<String, Group> before = groups(old);
        Map<String, Group> after = groups(changed);
        Set<String> routes = new LinkedHashSet<>(after.keySet());
        routes.addAll(before.keySet());
        for (String route : routes) {
            var from = shares(changed.listen(), old, before.getOrDefault(route, old.defaultGroup()));
            var to = shares(changed.listen(), changed, after.getOrDefault(route, changed.defaultGroup()));
            long percent = movedPercent(from, to);
            if (!from.equals(to) && (usesDiscovery(from) || usesDiscovery(to))) {
                parts.add("the split of new connections" + route + " changes");
            } else if (percent > 0) {
                parts.add(percent + " % of new connections" + route + " go to a different target");
            }
        }
        return parts;
    }

    private static Map<String, Group> groups(Proxy proxy) {
        Map<String, Group> groups = new LinkedHashMap<>(Map.of("", proxy.defaultGroup()));
        proxy.sourceRoutes()
                .forEach(route -> groups.put(" from " + route.source().text(), route.group()));
        proxy.sniRoutes().forEach(route -> groups.put(" for " + route.hostname(), route.group()));
        return groups;
    }

    /** Whether any targets come from SRV records or a file. Their shares of the traffic cannot be predicted. */
    private static boolean usesDiscovery(Map<Destination, Double> shares) {
        return shares.keySet().stream().map(TargetSource::of).anyMatch(Optional::isPresent);
    }

    private static long movedPercent(Map<Destination, Double> before, Map<Destination, Double> after) {
        return Math.round(100
                * before.entrySet().stream()
                        .mapToDouble(old -> Math.max(0, old.getValue() - after.getOrDefault(old.getKey(), 0.0)))
                        .sum());
    }

    private static Map<Destination, Double> shares(Listen listen, Proxy proxy, Group group) {
        List<IpAddress.Family> families =
                listen.addresses().stream().map(IpAddress::family).toList();
        boolean anyFamily = families.isEmpty()
                || proxy.crossesFamilies() && families.stream().anyMatch(family -> !Rules.mayServe(group, family));
        List<Target> active = group.targets().stream()
                .filter(target -> !group.options(target).backup())
                .filter(target -> anyFamily
                        || !(target.destination() instanceof Destination.Fixed(Endpoint endpoint))
                        || families.contains(endpoint.address().family()))
                .toList();
        double sum = Math.max(1, active.stream().mapToInt(Target::weight).sum());
        return active.stream()
                .filter(target -> target.weight() > 0)
                .collect(Collectors.toMap(Target::destination, target -> target.weight() / sum, Double::sum));
    }
}
