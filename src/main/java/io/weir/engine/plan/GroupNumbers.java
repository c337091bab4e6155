package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.image.Image.GroupKey;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.MapLimits;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.model.IpAddress.Family;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Numbers the target groups. Listeners and routes refer to a group by its number. Equal groups share a number.
 *
 * <p>A new group normally gets a new number. But if it replaces an old group everywhere, it inherits the old group's
 * number, so that a single map write switches all listeners and routes.
 */
final class GroupNumbers {

    static final int CAPACITY = MapLimits.WEIR_GROUPS;

    private final SharedMap.Edit<GroupKind, Integer> numbers;
    private final NumberPool pool;
    private final Map<Integer, Long> freed;
    private final Set<Integer> inMaps;
    private final TableNumbers tables;
    private final long now;

    /** The new groups and their reference counts. Kept in configuration order, so that numbering is reproducible. */
    private final Map<GroupKind, Integer> added = new LinkedHashMap<>();

    private final Set<GroupKind> unused = new LinkedHashSet<>();
    private final Map<Integer, Set<@Nullable GroupKind>> successors = new TreeMap<>();

    /**
     * Carries over each target group's number from the previous plan. After a restart, call {@link #claim} for every
     * group that is still in use, or it loses its number.
     *
     * @param inMaps numbers that are still in the BPF maps, and so must not be reused yet
     */
    GroupNumbers(Ids.Groups before, Set<Integer> inMaps, boolean isRecovered, TableNumbers tables, long now) {
        this.inMaps = inMaps;
        this.tables = tables;
        this.now = now;
        numbers = before.numbers().edit();
        pool = before.pool().copy();
        unused.addAll(isRecovered ? before.numbers().keySet() : Set.of());
        freed = ReuseDelay.expire(before.freed(), inMaps, now, pool.taken::clear);
    }

    void claim(GroupKind kind) {
        Integer number = numbers.get(kind);
        int uses = number == null ? added.merge(kind, 1, Integer::sum) : pool.addUses(number, 1);
        if (uses == 1) {
            tables.addUses(kind, 1);
            unused.remove(kind);
        }
    }

    /**
     * Drops one reference to a group. Call this only after all {@link #claim} calls, so that a group that stays in use
     * never drops to zero references.
     */
    void release(GroupKind kind) {
        if (pool.addUses(of(kind), -1) == 0) {
            tables.addUses(kind, -1);
            unused.add(kind);
        }
    }

    int of(GroupKind kind) {
        Integer number = numbers.get(kind);
        if (number == null) {
            throw new IllegalStateException("a group without a number: " + kind);
        }
        return number;
    }

    /**
     * Records that a listener or route has left a group.
     *
     * @param successor the new group; null if there is none
     */
    void recordMove(int number, @Nullable GroupKind successor) {
        if (pool.uses(number) == 0) {
            successors.computeIfAbsent(number, _ -> new HashSet<>()).add(successor);
        }
    }

    Map<GroupKey, Slice> slices(Set<GroupKind> kinds) {
        Map<GroupKey, Slice> slices = new LinkedHashMap<>();
        for (GroupKind kind : kinds) {
            for (Family family : Family.values()) {
                if (kind.slice(family).size() > 0) {
                    slices.put(new GroupKey(of(kind), family), kind.slice(family));
                }
            }
        }
        return slices;
    }

    /**
     * Assigns ids to new groups, and frees the ids of unused groups. Returns the unused groups' keys, to be deleted
     * from the BPF map. Call this after all calls to {@link #claim} and {@link #release}.
     */
    Set<GroupKey> assignIds() {
        Set<GroupKey> freedKeys = slices(unused).keySet();
        for (GroupKind kind : unused) {
            freed.put(of(kind), now);
            numbers.remove(kind);
        }
        Map<GroupKind, Integer> inherited = new HashMap<>();
        successors.forEach((number, kinds) -> {
            GroupKind successor = kinds.iterator().next();
            if (kinds.size() == 1 && successor != null && added.containsKey(successor)) {
                inherited.putIfAbsent(successor, number);
            }
        });
        inherited.values().forEach(pool.taken::set);
        added.forEach((kind, uses) -> {
            Integer before = inherited.get(kind);
            int number = before == null ? nextFree() : before;
            pool.taken.set(number);
            freed.remove(number);
            numbers.put(kind, number);
            pool.addUses(number, uses);
        });
        return freedKeys;
    }

    private int nextFree() {
        int number = pool.nextFree(inMaps::contains);
        if (number >= CAPACITY) {
            throw new RefusedException(Reason.NO_ROOM, "no room for another group: " + (CAPACITY - 1) + " are in use");
        }
        return number;
    }

    Ids.Groups build() {
        return new Ids.Groups(numbers.build(), pool, freed);
    }
}
