package io.weir.model;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The weighted targets of a proxy or a route: 1 to 1,024 targets, in configuration order. */
public record Group(List<Target> targets) {

    public static final int MAX_TARGETS = 1024;

    /**
     * Weir warns if a group's weights look like mistyped percentages, for example 50 and 45. It checks only groups with
     * at most this many targets.
     */
    public static final int MAX_PERCENT_TARGETS = 8;

    public Group {
        targets = AnnotatedList.copyOf(targets);
        if (targets.isEmpty() || targets.size() > MAX_TARGETS) {
            throw new IllegalArgumentException("a group has 1 to " + MAX_TARGETS + " targets, not " + targets.size());
        }
    }

    /** Creates a group with per-target options. */
    public Group(List<Target> targets, Map<Destination, TargetOptions> options) {
        this(AnnotatedList.of(targets, withoutDefaults(options), Map.of()));
    }

    private static Map<Destination, TargetOptions> withoutDefaults(Map<Destination, TargetOptions> options) {
        Map<Destination, TargetOptions> withoutDefaults = new HashMap<>(options);
        withoutDefaults.values().removeIf(TargetOptions.NONE::equals);
        return Map.copyOf(withoutDefaults);
    }

    /** The options of each target. Targets with default options are omitted. */
    public Map<Destination, TargetOptions> options() {
        return AnnotatedList.note(targets, Map.of());
    }

    public TargetOptions options(Target target) {
        return options().isEmpty()
                ? TargetOptions.NONE
                : options().getOrDefault(target.destination(), TargetOptions.NONE);
    }

    /** Returns the targets whose DNS lookup is allowed to fail. */
    public Set<Destination> optional() {
        return AnnotatedList.note(targets, Set.of());
    }

    /** Returns a copy that marks these targets as optional. Targets with a fixed IP address are never marked. */
    public Group withOptional(Set<Destination> optional) {
        Set<Destination> marked = targets.stream()
                .map(Target::destination)
                .filter(target -> target instanceof Destination.Named && optional.contains(target))
                .collect(Collectors.toUnmodifiableSet());
        return new Group(AnnotatedList.of(targets, marked, Set.of()));
    }

    /** Returns a copy with a new target list. Targets in both the old and the new list keep their settings. */
    public Group withTargets(List<Target> newTargets) {
        Map<Destination, TargetOptions> kept = new HashMap<>(options());
        kept.keySet().retainAll(newTargets.stream().map(Target::destination).collect(Collectors.toSet()));
        return new Group(newTargets, kept).withOptional(optional());
    }

    boolean hasTarget(Predicate<Target> filter) {
        for (int i = 0; i < targets.size(); i++) {
            if (filter.test(targets.get(i))) {
                return true;
            }
        }
        return false;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Group group
                && targets.equals(group.targets)
                && options().equals(group.options())
                && optional().equals(group.optional());
    }

    @Override
    public int hashCode() {
        return targets.hashCode();
    }
}
