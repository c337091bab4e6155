package io.weir.model;

import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Ranges of ports that do not overlap, each with its owner. Finds an overlap without looking at all of them. */
public final class DisjointPorts<T> {

    private final TreeMap<PortRange, T> owners = new TreeMap<>();

    /** Adds the range, or returns the owner of one that overlaps it. */
    public Optional<T> add(PortRange ports, T owner) {
        Map.Entry<PortRange, T> below = owners.floorEntry(new PortRange(ports.last(), PortRange.MAX_PORT));
        if (below != null && below.getKey().overlaps(ports)) {
            return Optional.of(below.getValue());
        }
        owners.put(ports, owner);
        return Optional.empty();
    }
}
