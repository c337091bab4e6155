package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.GroupPlan.TableDemand;
import io.weir.engine.plan.Ids.GroupKind;
import io.weir.engine.plan.Ids.Member;
import io.weir.engine.plan.Ids.TableKey;
import io.weir.engine.plan.Ids.TableUse;
import io.weir.model.Endpoint;
import io.weir.policy.Maglev;
import io.weir.policy.RoundRobinTable;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.ToIntFunction;

/** Finds or builds a Maglev table for each set of targets and weights. Each map update uses a new instance. */
final class TableNumbers {

    private final SharedMap.Edit<TableKey, Slice> tables;
    private final SharedMap.Edit<Slots, Slice> bySlots;
    private final SharedMap.Edit<Slice, TableUse> uses;

    private final Map<Slots, Slice> orphans;
    private final Set<Integer> orphanSizes = new HashSet<>();
    private final Map<Slice, Long> freed;
    private final Set<Slice> touched = new HashSet<>();
    private final SliceSpace space;
    private final SliceSpace search;
    private final ToIntFunction<Endpoint> indices;
    private final long now;

    /**
     * @param inMaps the Maglev tables now in the BPF maps, including any that {@code before} does not list
     * @param indices returns the map index of each target
     */
    TableNumbers(Ids.Tables before, Collection<Slice> inMaps, long now, ToIntFunction<Endpoint> indices) {
        this.indices = indices;
        this.now = now;
        tables = before.byKey().edit();
        bySlots = before.bySlots().edit();
        uses = before.uses().edit();

        orphans = new HashMap<>(before.orphans());
        orphans.values().forEach(slice -> orphanSizes.add(slice.size()));
        space = before.space().copy();
        Set<Slice> installed = new HashSet<>(inMaps);
        freed = ReuseDelay.expire(before.freed(), installed, now, space::release);
        search = installed.isEmpty() ? space : space.copy();
        installed.forEach(search::take);
    }

    /** Finds or builds the Maglev table for these targets. Returns {@link Slice#EMPTY} if all weights are zero. */
    Slice of(TableDemand demand) {
        if (demand.isEmpty()) {
            return Slice.EMPTY;
        }
        for (int size : demand.sizes()) {
            if (tables.get(new TableKey(demand.members(), size, demand.order())) instanceof Slice known) {
                return known;
            }
        }
        Slice slice = findOrAllocate(demand);
        TableKey key = new TableKey(demand.members(), slice.size(), demand.order());
        tables.put(key, slice);
        TableUse use = uses.get(slice);
        if (use != null) {
            uses.put(slice, use.with(key));
        }
        return slice;
    }

    /** Allocates a Maglev table, or reuses an identical table, which may date from before a restart. */
    private Slice findOrAllocate(TableDemand demand) {
        for (int size : demand.sizes()) {
            Optional<Slice> kept = orphanSizes.contains(size) ? identical(filled(demand, size)) : Optional.empty();
            if (kept.isPresent()) {
                return kept.get();
            }
        }
        for (int size : demand.sizes()) {
            OptionalInt offset = search.allows(size) ? search.find(size) : OptionalInt.empty();
            if (offset.isPresent()) {
                Slots slots = filled(demand, size);
                return identical(slots).orElseGet(() -> allocate(new Slice(offset.getAsInt(), size), slots));
            }
        }
        // There is no space for a new table. As a last resort, share an identical table of any allowed size.
        return demand.sizes().stream()
                .flatMap(size -> identical(filled(demand, size)).stream())
                .findFirst()
                .orElseThrow(
                        () -> new RefusedException(
                                Reason.NO_ROOM,
                                "no room for the table of another group: all " + SliceSpace.CAPACITY
                                        + " slots are taken; write fewer groups, or give more of them the same targets and weights"));
    }

    private Optional<Slice> identical(Slots slots) {
        Slice orphan = orphans.remove(slots);
        if (orphan != null) {
            uses.put(orphan, new TableUse(slots, List.of(), 0));
        }
        return Optional.ofNullable(bySlots.get(slots));
    }

    private Slice allocate(Slice slice, Slots slots) {
        search.take(slice);
        space.take(slice);
        bySlots.put(slots, slice);
        uses.put(slice, new TableUse(slots, List.of(), 0));
        return slice;
    }

    private Slots filled(TableDemand demand, int size) {
        List<Member> members = demand.members();
        List<Endpoint> endpoints = new ArrayList<>(members.size());
        int[] weights = Member.weights(members);
        int[] targets = new int[weights.length];
        List<Integer> staying = new ArrayList<>();
        for (int i = 0; i < targets.length; i++) {
            endpoints.add(members.get(i).endpoint());
            targets[i] = indices.applyAsInt(endpoints.get(i));
            if (weights[i] == 0) {
                staying.add(targets[i]);
            }
        }
        int[] positions = switch (demand.order()) {
            case BY_ENDPOINT -> Maglev.slots(Maglev.names(endpoints), weights, size);
            case BY_HOST -> Maglev.slots(Maglev.hosts(endpoints), weights, size);
            case ROUND_ROBIN -> RoundRobinTable.slots(weights, size);
        };
        return Slots.of(replaced(positions, targets), staying);
    }

    /** Replaces each position with the target index at that position. */
    private static int[] replaced(int[] positions, int[] targets) {
        for (int slot = 0; slot < positions.length; slot++) {
            positions[slot] = targets[positions[slot]];
        }
        return positions;
    }

    /** Adds {@code change} to the reference counts of a group's tables. */
    void use(GroupKind kind, int change) {
        use(kind.v4(), change);
        use(kind.v6(), change);
    }

    private void use(Slice slice, int more) {
        TableUse use = uses.get(slice);
        if (use != null) {
            uses.put(slice, use.plus(more));
            touched.add(slice);
        }
    }

    /** Frees the unused tables. Their space can be reused after {@link ReuseDelay#IN_FLIGHT_MS}. */
    Ids.Tables settled() {
        for (Slice slice : touched) {
            TableUse use = uses.get(slice);
            if (use != null && use.uses() == 0) {
                use.keys().forEach(tables::remove);
                bySlots.remove(use.slots());
                uses.remove(slice);
                freed.put(slice, now);
            }
        }
        orphans.forEach((slots, slice) -> {
            bySlots.remove(slots);
            freed.put(slice, now);
        });
        return new Ids.Tables(
                tables.done(), bySlots.done(), uses.done(), Map.of(), Collections.unmodifiableMap(freed), space);
    }

    /** Returns the tables whose reference counts may have changed. */
    Set<Slice> touched() {
        return touched;
    }
}
