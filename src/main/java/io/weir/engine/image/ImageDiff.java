package io.weir.engine.image;

import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Slice;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Computes the writes that change the installed map contents into the desired ones. The writes are ordered so that no
 * entry ever refers to a missing entry. Additions come first: settings, targets, Maglev tables, groups, ports, routes,
 * listeners and attachments. Removals follow: attachments, listeners, routes, ports, groups and targets.
 */
public final class ImageDiff {

    private static final Comparator<GroupKey> GROUPS =
            Comparator.comparing(GroupKey::group).thenComparing(GroupKey::family);

    /**
     * Orders routes so that the most specific is added first and removed last. Otherwise a wildcard route would briefly
     * get connections that belong to the more specific route.
     */
    private static final Comparator<Image.Match> PRECEDENCE = Comparator.comparingInt(match -> switch (match) {
        case Image.SniKey key -> key.name().startsWith("*") ? 1 : 0;
        case Image.RouteKey _ -> 2;
    });

    private final Image installed;
    private final Image image;
    private final List<Write> writes = new ArrayList<>();

    /** Caches each key's toString(). Otherwise, sorting 10,000 routes would rebuild the text in every comparison. */
    private final Map<Object, String> texts = new IdentityHashMap<>();

    private final Comparator<Object> byText = Comparator.comparing(key -> texts.computeIfAbsent(key, Object::toString));

    private ImageDiff(Image installed, Image image) {
        this.installed = installed;
        this.image = image;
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
        puts(installed.targets(), image.targets(), Comparator.naturalOrder(), Write.PutTarget::new);
        puts(
                installed.slots(),
                image.slots(),
                Comparator.comparing(Slice::offset).thenComparing(Slice::size),
                Write.PutSlots::new);
        puts(installed.groups(), image.groups(), GROUPS, Write.PutGroup::new);
        Set<Integer> next = groupsOfNewUsers();
        // A group may still have an obsolete Maglev table for IPv4 or IPv6. Remove that table now if a new listener or
        // route is about to use the group. Otherwise new connections could be sent to the table's old targets.
        removes(installed.groups(), image.groups(), GROUPS, ImageDiff::emptied, key -> next.contains(key.group()));
        // Only add bits to the port map here. Obsolete bits are cleared later, in removals().
        new TreeMap<>(SharedMap.without(image.ports(), installed.ports())).forEach((port, bits) -> {
            int before = installed.ports().getOrDefault(port, 0);
            if ((before | bits) != before) {
                writes.add(new Write.PutPort(port, before | bits));
            }
        });
        puts(installed.routes(), image.routes(), PRECEDENCE.thenComparing(byText), ImageDiff::put);
        puts(installed.services(), image.services(), byText, Write.PutService::new);
        puts(installed.hooks(), image.hooks(), Comparator.naturalOrder(), Write.Attach::new);
    }

    private void removals() {
        removes(installed.hooks(), image.hooks(), Comparator.naturalOrder(), Write.Detach::new, _ -> true);
        removes(installed.services(), image.services(), byText, Write.RemoveService::new, _ -> true);
        removes(
                installed.routes(),
                image.routes(),
                PRECEDENCE.reversed().thenComparing(byText),
                ImageDiff::removal,
                _ -> true);
        new TreeMap<>(SharedMap.without(installed.ports(), image.ports())).forEach((port, before) -> {
            int bits = image.ports().getOrDefault(port, 0);
            if ((before & ~bits) != 0) {
                writes.add(new Write.PutPort(port, bits));
            }
        });
        Set<Integer> next = groupsOfNewUsers();
        removes(installed.groups(), image.groups(), GROUPS, ImageDiff::emptied, key -> !next.contains(key.group()));
        new TreeMap<>(SharedMap.without(installed.targets(), image.targets())).forEach((index, endpoint) -> {
            if (!image.targets().containsKey(index)) {
                writes.add(new Write.RemoveTarget(index, endpoint));
            }
        });
    }

    private <K, V> void puts(
            Map<K, V> before, Map<K, V> after, Comparator<? super K> order, BiFunction<K, V, Write> write) {
        changed(before, after).entrySet().stream()
                .sorted(Map.Entry.comparingByKey(order))
                .forEach(entry -> writes.add(write.apply(entry.getKey(), entry.getValue())));
    }

    /** Returns the entries of {@code after} that are missing from {@code before} or have a different value there. */
    private static <K, V> Map<K, V> changed(Map<K, V> before, Map<K, V> after) {
        Map<K, V> changed = new HashMap<>();
        SharedMap.without(after, before).forEach((key, value) -> {
            if (!value.equals(before.get(key))) {
                changed.put(key, value);
            }
        });
        return changed;
    }

    /** Finds the new or changed listeners and routes, and returns the numbers of their target groups. */
    private Set<Integer> groupsOfNewUsers() {
        Set<Integer> groups = new HashSet<>();
        changed(installed.services(), image.services()).values().forEach(service -> groups.add(service.group()));
        changed(installed.routes(), image.routes()).values().forEach(route -> groups.add(route.group()));
        return groups;
    }

    private static Write put(Image.Match match, Image.Route route) {
        return switch (match) {
            case Image.RouteKey key -> new Write.PutRoute(key, route);
            case Image.SniKey key -> new Write.PutSniRoute(key, route);
        };
    }

    private static Write removal(Image.Match match) {
        return switch (match) {
            case Image.RouteKey key -> new Write.RemoveRoute(key);
            case Image.SniKey key -> new Write.RemoveSniRoute(key);
        };
    }

    private static Write emptied(GroupKey key) {
        return new Write.PutGroup(key, Slice.EMPTY);
    }

    private <K, V> void removes(
            Map<K, V> before,
            Map<K, V> after,
            Comparator<? super K> order,
            Function<K, Write> write,
            Predicate<K> which) {
        SharedMap.without(before, after).keySet().stream()
                .filter(key -> !after.containsKey(key) && which.test(key))
                .sorted(order)
                .map(write)
                .forEach(writes::add);
    }
}
