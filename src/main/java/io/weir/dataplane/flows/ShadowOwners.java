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
final class ShadowOwners {

    private final Map<NodeId, Integer> numbers = new HashMap<>();
    private final BpfMap map;
    private final BpfMap counts;

    ShadowOwners(BpfMaps maps) {
        this.map = maps.map(MapShape.SHADOW_OWNERS);
        this.counts = maps.map(MapShape.SHADOW_STATE);
        inUse().forEach(number -> name(map, number).ifPresent(owner -> numbers.put(owner, number)));
    }

    private Stream<Integer> inUse() {
        return IntStream.range(1, FlowCommandAbi.SHADOW_OWNERS)
                .filter(number -> count(number) > 0)
                .boxed();
    }

    Set<NodeId> all() {
        Set<NodeId> all = new TreeSet<>(numbers.keySet());
        all.removeIf(owner -> count(owner) <= 0);
        return all;
    }

    private long count(int number) {
        return FlowCommandAbi.ShadowState.OWNED.get(counts.get(0), number);
    }

    long count(NodeId owner) {
        return known(owner).map(this::count).orElse(0L);
    }

    Set<Integer> nameless() {
        return inUse().filter(number -> !numbers.containsValue(number)).collect(Collectors.toSet());
    }

    Optional<Integer> known(NodeId owner) {
        return Optional.ofNullable(numbers.get(owner));
    }

    /** Returns the peer's id, and assigns one if necessary. Empty if all ids are in use. */
    Optional<Integer> number(NodeId owner) {
        if (!numbers.containsKey(owner)) {
            if (free().isEmpty()) {
                numbers.values().removeIf(number -> count(number) == 0);
            }
            free().ifPresent(number -> {
                write(number, owner, 0);
                numbers.put(owner, number);
            });
        }
        return known(owner);
    }

    private OptionalInt free() {
        return IntStream.range(1, FlowCommandAbi.SHADOW_OWNERS)
                .filter(number -> !numbers.containsValue(number) && count(number) == 0)
                .findFirst();
    }

    OptionalLong table(NodeId owner) {
        Integer number = numbers.get(owner);
        long table = number == null ? 0 : ShadowOwner.TABLE.get(map.get(number));
        return table == 0 ? OptionalLong.empty() : OptionalLong.of(table);
    }

    /**
     * Records the id of a peer's flow table. Does nothing if the map has no room for this peer. That is harmless,
     * because the peer's flows are then not stored either.
     */
    void noteTable(NodeId owner, long table) {
        number(owner).ifPresent(number -> write(number, owner, table));
    }

    static Optional<NodeId> name(BpfMap map, int number) {
        Field field = ShadowOwner.NAME;
        byte[] name = map.get(number).asSlice(field.offset(), field.size()).toArray(ValueLayout.JAVA_BYTE);
        try {
            String text = new String(name, StandardCharsets.US_ASCII).replace("\0", "");
            return text.isEmpty() ? Optional.empty() : Optional.of(new NodeId(text));
        } catch (IllegalArgumentException unnamed) {
            return Optional.empty();
        }
    }

    private void write(int number, NodeId owner, long table) {
        MemorySegment entry = ShadowOwner.LAYOUT.allocate();
        ShadowOwner.TABLE.set(entry, table);
        byte[] name = owner.name().getBytes(StandardCharsets.US_ASCII);
        entry.asSlice(ShadowOwner.NAME.offset()).copyFrom(MemorySegment.ofArray(name));
        map.put(number, entry);
    }
}
