package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowCommandAbi.ShadowOwner;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.NodeId;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Assigns an id, starting at 1, to each peer that replicates flows to this node. An id is saved in a BPF map before its
 * first use, so that it survives a crash. Not thread-safe.
 */
final class ReplicaOwners {

    private final Map<NodeId, Integer> ids = new HashMap<>();
    private final BpfMap map;
    private final BpfMap counts;

    ReplicaOwners(BpfMaps maps) {
        this.map = maps.map(MapShape.SHADOW_OWNERS);
        this.counts = maps.map(MapShape.SHADOW_STATE);
        usedIds().forEach(id -> name(map, id).ifPresent(owner -> ids.put(owner, id)));
    }

    private Stream<Integer> usedIds() {
        MemorySegment state = counts.get(0);
        return IntStream.range(1, FlowCommandAbi.SHADOW_OWNERS)
                .filter(id -> FlowCommandAbi.ShadowState.OWNED.get(state, id) > 0)
                .boxed();
    }

    Set<NodeId> all() {
        Set<NodeId> all = new TreeSet<>(ids.keySet());
        all.removeIf(owner -> count(owner) <= 0);
        return all;
    }

    private long count(int id) {
        return FlowCommandAbi.ShadowState.OWNED.get(counts.get(0), id);
    }

    long count(NodeId owner) {
        return findId(owner).map(this::count).orElse(0L);
    }

    Set<Integer> idsWithoutName() {
        return usedIds().filter(id -> !ids.containsValue(id)).collect(Collectors.toSet());
    }

    Optional<Integer> findId(NodeId owner) {
        return Optional.ofNullable(ids.get(owner));
    }

    /** Returns the peer's id, and assigns one if necessary. Empty if all ids are in use. */
    Optional<Integer> assignId(NodeId owner) {
        if (!ids.containsKey(owner)) {
            if (freeId().isEmpty()) {
                ids.values().removeIf(id -> count(id) == 0);
            }
            freeId().ifPresent(id -> {
                write(id, owner, 0);
                ids.put(owner, id);
            });
        }
        return findId(owner);
    }

    private OptionalInt freeId() {
        return IntStream.range(1, FlowCommandAbi.SHADOW_OWNERS)
                .filter(id -> !ids.containsValue(id) && count(id) == 0)
                .findFirst();
    }

    OptionalLong tableId(NodeId owner) {
        Integer id = ids.get(owner);
        long tableId = id == null ? 0 : ShadowOwner.TABLE.get(map.get(id));
        return tableId == 0 ? OptionalLong.empty() : OptionalLong.of(tableId);
    }

    /**
     * Records the id of a peer's flow table. Does nothing if the map has no room for this peer. That is harmless,
     * because the peer's flows are then not stored either.
     */
    void setTableId(NodeId owner, long tableId) {
        assignId(owner).ifPresent(id -> write(id, owner, tableId));
    }

    static Optional<NodeId> name(BpfMap map, int id) {
        Field field = ShadowOwner.NAME;
        byte[] name = map.get(id).asSlice(field.offset(), field.size()).toArray(ValueLayout.JAVA_BYTE);
        try {
            String text = new String(name, StandardCharsets.US_ASCII).replace("\0", "");
            return text.isEmpty() ? Optional.empty() : Optional.of(new NodeId(text));
        } catch (IllegalArgumentException unnamed) {
            return Optional.empty();
        }
    }

    private void write(int id, NodeId owner, long tableId) {
        MemorySegment entry = ShadowOwner.LAYOUT.allocate();
        ShadowOwner.TABLE.set(entry, tableId);
        byte[] name = owner.name().getBytes(StandardCharsets.US_ASCII);
        entry.asSlice(ShadowOwner.NAME.offset()).copyFrom(MemorySegment.ofArray(name));
        map.put(id, entry);
    }
}
