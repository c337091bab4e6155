package io.weir.model;

import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** A set of disjoint port ranges, each with an owner. Finds an overlap in logarithmic time. */
public final class DisjointPorts<T> {

    private final TreeMap<PortRange, T> owners = new TreeMap<>();

    /** Adds a port range and returns empty. On an overlap, adds nothing and returns the existing range's owner. */
    public Optional<T> add(PortRange ports, T owner) {
        Map.Entry<PortRange, T> below = owners.floorEntry(new PortRange(ports.last(), PortRange.MAX_PORT));
        if (below != null && below.getKey().overlaps(ports)) {
            return Optional.of(below.getValue());
        }
        owners.put(ports, owner);
        return Optional.empty();
    }
}
