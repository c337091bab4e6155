package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.NodeId;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntToLongFunction;

/**
 * Assigns numbers, starting at 1, to the peers that own shadows. A number is written to a map with the peer's name
 * before any shadow uses it, so the next process knows the owners even after a crash. Not thread-safe.
 */
final class ShadowOwners {

    private final Map<NodeId, Integer> numbers = new HashMap<>();
    private final BpfMap map;
    private final IntToLongFunction shadowCount;

    /** @param shadowCount returns the number of shadows that an owner number has */
    ShadowOwners(BpfMap map, IntToLongFunction shadowCount) {
        this.map = map;
        this.shadowCount = shadowCount;
        for (int number = 1; number < FlowCommandAbi.SHADOW_OWNERS; number++) {
            if (shadowCount.applyAsLong(number) > 0) {
                int found = number;
                name(map, number).ifPresent(owner -> numbers.put(owner, found));
            }
        }
    }

    /** Peers that have shadows. */
    Set<NodeId> all() {
        Set<NodeId> all = new TreeSet<>();
        numbers.forEach((owner, number) -> {
            if (shadowCount.applyAsLong(number) > 0) {
                all.add(owner);
            }
        });
        return all;
    }

    /** Returns the owner numbers that have shadows but no known peer. */
    Set<Integer> nameless() {
        Set<Integer> nameless = new HashSet<>();
        for (int number = 1; number < FlowCommandAbi.SHADOW_OWNERS; number++) {
            if (shadowCount.applyAsLong(number) > 0 && !numbers.containsValue(number)) {
                nameless.add(number);
            }
        }
        return nameless;
    }

    /** The peer's number, if it has one. */
    OptionalInt known(NodeId owner) {
        Integer number = numbers.get(owner);
        return number == null ? OptionalInt.empty() : OptionalInt.of(number);
    }

    /** The peer's number, or a new one. Empty if all numbers belong to peers with shadows. */
    OptionalInt number(NodeId owner) {
        OptionalInt known = known(owner);
        if (known.isPresent()) {
            return known;
        }
        OptionalInt free = free();
        if (free.isEmpty()) {
            numbers.values().removeIf(number -> shadowCount.applyAsLong(number) == 0);
            free = free();
        }
        free.ifPresent(number -> {
            write(number, owner, 0);
            numbers.put(owner, number);
        });
        return free;
    }

    private OptionalInt free() {
        HashSet<Integer> taken = new HashSet<>(numbers.values());
        for (int number = 1; number < FlowCommandAbi.SHADOW_OWNERS; number++) {
            if (!taken.contains(number) && shadowCount.applyAsLong(number) == 0) {
                return OptionalInt.of(number);
            }
        }
        return OptionalInt.empty();
    }

    /** See {@link io.weir.flow.Shadows#table}. */
    OptionalLong table(NodeId owner) {
        OptionalInt number = known(owner);
        if (number.isEmpty()) {
            return OptionalLong.empty();
        }
        try (Arena arena = Arena.ofConfined()) {
            long table = FlowCommandAbi.ShadowOwner.TABLE.get(read(map, number.getAsInt(), arena));
            return table == 0 ? OptionalLong.empty() : OptionalLong.of(table);
        }
    }

    /**
     * Stores the id of the peer's flow table. Does nothing if no number is free, because the peer has no shadows then.
     */
    void noteTable(NodeId owner, long table) {
        number(owner).ifPresent(number -> write(number, owner, table));
    }

    static Optional<NodeId> name(BpfMap map, int number) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment entry = read(map, number, arena);
            byte[] name = new byte[FlowCommandAbi.ShadowOwner.NAME.size()];
            MemorySegment.copy(
                    entry, ValueLayout.JAVA_BYTE, FlowCommandAbi.ShadowOwner.NAME.offset(), name, 0, name.length);
            String text = new String(name, StandardCharsets.US_ASCII).replace("\0", "");
            return text.isEmpty() ? Optional.empty() : Optional.of(new NodeId(text));
        } catch (IllegalArgumentException unnamed) {
            return Optional.empty();
        }
    }

    private static MemorySegment read(BpfMap map, int number, Arena arena) {
        MemorySegment entry = FlowCommandAbi.ShadowOwner.LAYOUT.allocate(arena);
        map.lookup(key(number, arena), entry);
        return entry;
    }

    private void write(int number, NodeId owner, long table) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment entry = FlowCommandAbi.ShadowOwner.LAYOUT.allocate(arena);
            FlowCommandAbi.ShadowOwner.TABLE.set(entry, table);
            byte[] name = owner.name().getBytes(StandardCharsets.US_ASCII);
            MemorySegment.copy(
                    name, 0, entry, ValueLayout.JAVA_BYTE, FlowCommandAbi.ShadowOwner.NAME.offset(), name.length);
            map.update(key(number, arena), entry);
        }
    }

    private static MemorySegment key(int number, Arena arena) {
        return arena.allocateFrom(ValueLayout.JAVA_INT, number);
    }
}
