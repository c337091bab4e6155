package io.weir.model;

import java.util.Optional;

/**
 * A target of a group, as configured.
 *
 * @param weight the share of new connections, relative to the other targets; 0 for none
 * @param healthCheck the target's own check; empty for the defaults
 */
public record Target(Destination destination, int weight, Optional<HealthCheck> healthCheck) {

    public static final int MAX_WEIGHT = 65_535;

    public Target {
        if (weight < 0 || weight > MAX_WEIGHT) {
            throw new IllegalArgumentException("a weight is 0 to " + MAX_WEIGHT + ", not " + weight);
        }
    }

    /** Creates a target with the weight 100. */
    public static Target of(Endpoint endpoint) {
        return of(endpoint, 100);
    }

    public static Target of(Endpoint endpoint, int weight) {
        return new Target(new Destination.Fixed(endpoint), weight, Optional.empty());
    }

    /** Implemented by hand because a record's generated equals() is slow, and a reload compares every target. */
    @Override
    public boolean equals(Object other) {
        return other instanceof Target target
                && weight == target.weight
                && destination.equals(target.destination)
                && healthCheck.equals(target.healthCheck);
    }

    @Override
    public int hashCode() {
        return (destination.hashCode() * 31 + weight) * 31 + healthCheck.hashCode();
    }
}
