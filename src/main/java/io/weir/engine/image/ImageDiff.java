package io.weir.engine.image;

import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Slice;
import io.weir.model.IpAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/**
 * Lists the writes needed to update the BPF maps.
 *
 * <p>Packets keep flowing during the update, so order matters. For example, a target is added before the group that
 * uses it. Likewise, a /24 route is added before an overlapping /8, so that clients in the /24 never take the /8 route.
 */
public final class ImageDiff {

    private static final Comparator<GroupKey> GROUP_ORDER =
            Comparator.comparing(GroupKey::group).thenComparing(GroupKey::family);
    private static final Comparator<Slice> SLICE_ORDER =
            Comparator.comparing(Slice::offset).thenComparing(Slice::size);

    private static final Comparator<Image.Match> ROUTE_PRECEDENCE = Comparator.comparingInt(ImageDiff::rank);

    private static final Comparator<Image.ServiceKey> SERVICE_PRECEDENCE = Comparator.comparingInt(ImageDiff::rank);

    /** Gives listeners of equal precedence a reproducible order. */
    private static final Comparator<Image.ServiceKey> SERVICE_ORDER = Comparator.comparing(
                    (Image.ServiceKey key) -> key.address().orElse(null),
                    Comparator.nullsFirst(Comparator.<IpAddress>naturalOrder()))
            .thenComparingInt(Image.ServiceKey::interfaceIndex)
            .thenComparingInt(Image.ServiceKey::port)
            .thenComparing(Image.ServiceKey::protocol);

    /** Added to the sort rank of a listener without a VIP. The value is large enough to sort such listeners last. */
    private static final int NO_VIP_RANK = 32;

    private static final int LONGEST_PREFIX = 128;

    private final Image installed;
    private final Image image;
    private final List<Write> writes = new ArrayList<>();

    private final Map<Image.ServiceKey, Image.Service> newServices;
    private final Map<Image.Match, Image.Route> newRoutes;

    private final Set<Integer> newlyReferencedGroups = new HashSet<>();

    private ImageDiff(Image installed, Image image) {
        this.installed = installed;
        this.image = image;
        this.newServices = changed(installed.services(), image.services());
        this.newRoutes = changed(installed.routes(), image.routes());
        newServices.values().forEach(service -> newlyReferencedGroups.add(service.group()));
        newRoutes.values().forEach(route -> newlyReferencedGroups.add(route.group()));
    }

    public static List<Write> diff(Image installed, Image image) {
        ImageDiff diff = new ImageDiff(installed, image);
        diff.additions();
        diff.removals();
        return List.copyOf(diff.writes);
    }

    private void additions() {
        if (!installed.parameters().equals(image.parameters())) {
            writes.add(new Write.PutParameters(image.parameters()));
        }
        // Register the targets' ports before the targets. A flow from a peer can use a new target immediately, and its
        // replies are recognized by their port.
        new TreeMap<>(SharedMap.mayDiffer(image.ports(), installed.ports())).forEach((port, bits) -> {
            int before = installed.ports().getOrDefault(port, 0);
            // Only add flags here. Obsolete flags are cleared later, in removals().
            if ((before | bits) != before) {
                writes.add(new Write.PutPort(port, before | bits));
            }
        });
        emit(changed(installed.targets(), image.targets()), Comparator.naturalOrder(), Write.PutTarget::new);
        emit(changed(installed.slots(), image.slots()), SLICE_ORDER, Write.PutSlots::new);
        emit(changed(installed.groups(), image.groups()), GROUP_ORDER, Write.PutGroup::new);
        // Clear a group's obsolete Maglev tables before a new listener or route uses the group. Otherwise connections
        // could reach old targets.
        clearGroups(key -> newlyReferencedGroups.contains(key.group()));
        emit(newRoutes, ROUTE_PRECEDENCE.thenComparing(ImageDiff::compareEqualRanks), Write.PutRoute::new);
        emit(newServices, SERVICE_PRECEDENCE.thenComparing(SERVICE_ORDER), Write.PutService::new);
        emit(changed(installed.hooks(), image.hooks()), Comparator.naturalOrder(), Write.Attach::new);
    }

    private void removals() {
        emit(removed(installed.hooks(), image.hooks()), Comparator.naturalOrder(), (name, _) -> new Write.Detach(name));
        Comparator<Image.ServiceKey> serviceOrder =
                SERVICE_PRECEDENCE.reversed().thenComparing(SERVICE_ORDER);
        emit(removed(installed.services(), image.services()), serviceOrder, (key, _) -> new Write.RemoveService(key));
        Comparator<Image.Match> routeOrder = ROUTE_PRECEDENCE.reversed().thenComparing(ImageDiff::compareEqualRanks);
        emit(removed(installed.routes(), image.routes()), routeOrder, (match, _) -> new Write.RemoveRoute(match));
        new TreeMap<>(SharedMap.mayDiffer(installed.ports(), image.ports())).forEach((port, before) -> {
            int bits = image.ports().getOrDefault(port, 0);
            if ((before & ~bits) != 0) {
                writes.add(new Write.PutPort(port, bits));
            }
        });
        clearGroups(key -> !newlyReferencedGroups.contains(key.group()));
        emit(removed(installed.targets(), image.targets()), Comparator.naturalOrder(), Write.RemoveTarget::new);
    }

    private <K, V> void emit(Map<K, V> entries, Comparator<? super K> order, BiFunction<K, V, Write> write) {
        List<Map.Entry<K, V>> sorted = new ArrayList<>(entries.entrySet());
        sorted.sort(Map.Entry.comparingByKey(order));
        sorted.forEach(entry -> writes.add(write.apply(entry.getKey(), entry.getValue())));
    }

    private static <K, V> Map<K, V> changed(Map<K, V> before, Map<K, V> after) {
        Map<K, V> changed = new HashMap<>();
        SharedMap.mayDiffer(after, before).forEach((key, value) -> {
            if (!value.equals(before.get(key))) {
                changed.put(key, value);
            }
        });
        return changed;
    }

    /** Ranks routes as the data path tries them: exact names, wildcard names, then prefixes from long to short. */
    private static int rank(Image.Match match) {
        if (match instanceof Image.RouteKey key) { // faster than a pattern switch when sorting many routes
            return 2 + LONGEST_PREFIX - key.source().prefixLength();
        }
        return ((Image.SniKey) match).name().startsWith("*") ? 1 : 0;
    }

    /**
     * Ranks a listener in the order of the lookups in {@code bpf/select/listener.h}. Listeners with a VIP come before
     * those without one. Within each group, smaller port ranges come first.
     */
    private static int rank(Image.ServiceKey key) {
        int portRank = key.portBits() == 0 ? 0 : 1 + Character.SIZE - key.portBits();
        return key.address().isPresent() ? portRank : NO_VIP_RANK + portRank;
    }

    /** Breaks ties when sorting routes, so that the order is reproducible. Both routes must have the same type. */
    private static int compareEqualRanks(Image.Match left, Image.Match right) {
        if (left.proxy() != right.proxy()) {
            return Integer.compare(left.proxy(), right.proxy());
        }
        if (left instanceof Image.RouteKey first && right instanceof Image.RouteKey second) {
            return first.source().address().compareTo(second.source().address());
        }
        return ((Image.SniKey) left).name().compareTo(((Image.SniKey) right).name());
    }

    private void clearGroups(Predicate<GroupKey> filter) {
        Map<GroupKey, Slice> groups = removed(installed.groups(), image.groups());
        groups.keySet().removeIf(filter.negate());
        emit(groups, GROUP_ORDER, (key, _) -> new Write.PutGroup(key, Slice.EMPTY));
    }

    private static <K, V> Map<K, V> removed(Map<K, V> before, Map<K, V> after) {
        Map<K, V> removed = changed(after, before);
        removed.keySet().removeIf(after::containsKey);
        return removed;
    }
}
