// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The map {@code sources}, which assigns a number to each source address for NAT and tunnels. A flow record has only
 * one byte for its source address, so flows, listeners and targets store this number. Numbers differ from node to node.
 * Thread-safe.
 */
public final class SourceTable {

    /** How long a new entry is kept even if nothing refers to it yet. */
    private static final long GRACE_NANOS = Duration.ofSeconds(10).toNanos();

    private final BpfMap sources;
    private final BpfMap settings;
    private final Supplier<Set<Integer>> used;
    private final Map<IpAddress, Integer> numbers = new HashMap<>();
    private final long[] issuedAtNanos = new long[FlowAbi.SOURCE_VIP];

    /** @param used supplies the ids of the source addresses still in use; called only when the table is full */
    public SourceTable(BpfMaps maps, Supplier<Set<Integer>> used) {
        this.sources = maps.map(MapShape.SOURCES);
        this.settings = maps.map(MapShape.SETTINGS);
        this.used = used;
        Arrays.fill(issuedAtNanos, System.nanoTime() - GRACE_NANOS);
        sources.forEach((key, value) ->
                address(value).ifPresent(address -> numbers.put(address, key.get(JAVA_INT, 0))));
    }

    /** Creates a table that never frees an entry. Add only a few addresses, or the table will fill up. */
    public SourceTable(BpfMaps maps) {
        this(maps, () -> IntStream.range(0, FlowAbi.SOURCE_VIP).boxed().collect(Collectors.toSet()));
    }

    /**
     * Returns a cached lookup of NAT source addresses by their index in this table. Not thread-safe. Discard it after
     * one scan of the flows, because indices are reused.
     */
    public static IntFunction<IpAddress> reader(BpfMaps maps) {
        IpAddress[] cache = new IpAddress[FlowAbi.SOURCE_VIP + 1];
        return number -> {
            if (cache[number] == null) {
                cache[number] = address(maps.map(MapShape.SOURCES).get(number))
                        .orElse(new IpAddress(IpAddress.Family.V4, 0, 0));
            }
            return cache[number];
        };
    }

    private static Optional<IpAddress> address(MemorySegment value) {
        return Addresses.find(value, NodeAbi.OwnAddress.ADDRESS, NodeAbi.OwnAddress.FAMILY);
    }

    /**
     * Returns the address's index in the BPF map of NAT source addresses, adding the address if necessary. Throws
     * DataplaneException if the map is full.
     */
    public synchronized int number(IpAddress address) {
        Integer number = numbers.get(address);
        if (number == null) {
            number = freeNumber(address);
            write(number, address);
            numbers.put(address, number);
        }
        issuedAtNanos[number] = System.nanoTime();
        return number;
    }

    /** Whether {@link #number} has been called for this address since the given {@link System#nanoTime}. */
    public synchronized boolean wasRequested(IpAddress address, long sinceNanos) {
        Integer number = numbers.get(address);
        return number != null && issuedAtNanos[number] - sinceNanos >= 0;
    }

    private int freeNumber(IpAddress address) {
        if (numbers.size() == FlowAbi.SOURCE_VIP - 1) {
            Set<Integer> inUse = used.get();
            numbers.values()
                    .removeIf(number ->
                            !inUse.contains(number) && System.nanoTime() - issuedAtNanos[number] >= GRACE_NANOS);
        }
        Set<Integer> taken = Set.copyOf(numbers.values());
        return IntStream.range(1, FlowAbi.SOURCE_VIP)
                .filter(number -> !taken.contains(number))
                .findFirst()
                .orElseThrow(() -> new DataplaneException(
                        "cannot add the source address " + address + ": " + taken.size()
                                + " others fill the table; configure fewer source addresses, or wait until their connections have ended",
                        0));
    }

    private void write(int number, IpAddress address) {
        try (SettingsTable table = new SettingsTable(settings)) {
            sources.put(number, Addresses.ownAddress(address));
            table.addToVipFilter(Optional.of(address));
        }
    }

    synchronized Set<IpAddress> addresses() {
        return Set.copyOf(numbers.keySet());
    }
}
