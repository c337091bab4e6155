package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.image.Image.Slice;
import io.weir.engine.image.Image.Slots;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.GroupPlan.TableSpec;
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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;

/** Allocates Maglev tables during one update of the BPF maps. */
final class TableNumbers {

    private final SharedMap.Edit<TableKey, Slice> tables;
    private final SharedMap.Edit<Slots, Slice> bySlots;
    private final SharedMap.Edit<Slice, TableUse> uses;

    private final Set<Integer> recoveredSizes = new HashSet<>();
    private final Map<Slice, Long> freed;
    private final SliceSpace space;
    private final SliceSpace search;
    private final TargetNumbers indices;
    private final long now;

    /** The Maglev tables that may need to be added or freed. */
    final Set<Slice> touched = new HashSet<>();

    /**
     * @param inMaps the Maglev tables currently in the BPF maps
     * @param isRecovered whether Weir has just restarted. If so, unused tables of the previous process are freed
     */
    TableNumbers(Ids.Tables before, Collection<Slice> inMaps, boolean isRecovered, TargetNumbers indices, long now) {
        this.indices = indices;
        this.now = now;
        tables = before.byKey().edit();
        bySlots = before.bySlots().edit();
        uses = before.uses().edit();

        touched.addAll(isRecovered ? before.uses().keySet() : Set.of());
        touched.forEach(slice -> recoveredSizes.add(slice.size()));
        space = before.space().copy();
        Set<Slice> installed = new HashSet<>(inMaps);
        freed = ReuseDelay.expire(before.freed(), installed, now, space::release);
        search = installed.isEmpty() ? space : space.copy();
        installed.forEach(search::take);
    }

    Slice of(TableSpec spec) {
        if (spec.isEmpty()) {
            return Slice.EMPTY;
        }
        TableKey key = new TableKey(spec.members(), spec.sizes().getFirst(), spec.order());
        if (tables.get(key) instanceof Slice existing) {
            return existing;
        }
        Slice slice = findOrAllocate(spec);
        tables.put(key, slice);
        uses.put(slice, Objects.requireNonNull(uses.get(slice)).with(key));
        return slice;
    }

    private Slice findOrAllocate(TableSpec spec) {
        for (int size : spec.sizes()) {
            if (recoveredSizes.contains(size) && bySlots.get(buildSlots(spec, size)) instanceof Slice recovered) {
                return recovered;
            }
        }
        for (int size : spec.sizes()) {
            OptionalInt offset = search.allows(size) ? search.find(size) : OptionalInt.empty();
            if (offset.isPresent()) {
                Slots slots = buildSlots(spec, size);
                Slice identical = bySlots.get(slots);
                return identical == null ? allocate(new Slice(offset.getAsInt(), size), slots) : identical;
            }
        }
        // There is no room for another Maglev table. Look for an identical one to share.
        for (int size : spec.sizes()) {
            if (bySlots.get(buildSlots(spec, size)) instanceof Slice identical) {
                return identical;
            }
        }
        throw RefusedException.noRoom(
                "no room for the table of another group: all " + SliceSpace.CAPACITY
                        + " slots are taken; write fewer groups, or give more of them the same targets and weights",
                freed.isEmpty() ? 0 : Collections.max(freed.values()) + ReuseDelay.IN_FLIGHT_MS - now);
    }

    private Slice allocate(Slice slice, Slots slots) {
        search.take(slice);
        space.take(slice);
        bySlots.put(slots, slice);
        uses.put(slice, new TableUse(slots, List.of(), 0));
        touched.add(slice); // frees the table again if its group is postponed because its other table does not fit
        return slice;
    }

    private Slots buildSlots(TableSpec spec, int size) {
        List<Member> members = spec.members();
        List<Endpoint> endpoints = new ArrayList<>(members.size());
        int[] weights = Member.weights(members);
        int[] targets = new int[weights.length];
        List<Integer> draining = new ArrayList<>();
        for (int i = 0; i < targets.length; i++) {
            endpoints.add(members.get(i).endpoint());
            targets[i] = indices.id(endpoints.get(i)).index();
            if (weights[i] == 0) {
                draining.add(targets[i]);
            }
        }
        int[] positions = switch (spec.order()) {
            case BY_ENDPOINT -> Maglev.slots(Maglev.names(endpoints), weights, size);
            case BY_HOST -> Maglev.slots(Maglev.hosts(endpoints), weights, size);
            case ROUND_ROBIN -> RoundRobinTable.slots(weights, size);
        };
        return new Slots(toTargetIndices(positions, targets), draining);
    }

    private static int[] toTargetIndices(int[] positions, int[] targets) {
        for (int slot = 0; slot < positions.length; slot++) {
            positions[slot] = targets[positions[slot]];
        }
        return positions;
    }

    void addUses(GroupKind kind, int delta) {
        for (Slice slice : List.of(kind.v4(), kind.v6())) {
            if (uses.get(slice) instanceof TableUse use) {
                uses.put(slice, use.plus(delta));
                touched.add(slice);
            }
        }
    }

    /** Frees the unused tables. Their space can be reused after {@link ReuseDelay#IN_FLIGHT_MS}. */
    Ids.Tables build() {
        for (Slice slice : touched) {
            TableUse use = uses.get(slice);
            if (use != null && use.uses() == 0) {
                use.keys().forEach(tables::remove);
                bySlots.remove(use.slots());
                uses.remove(slice);
                freed.put(slice, now);
            }
        }
        return new Ids.Tables(tables.build(), bySlots.build(), uses.build(), freed, space);
    }
}
