package io.weir.policy;

import io.weir.model.Endpoint;
import java.util.Map;
import java.util.TreeMap;

/**
 * Adjusts weights so that targets with fewer connections get more new ones. Kept only for API compatibility.
 *
 * @param levels each target's weight multiplier
 */
public record LeastConnections(Map<Endpoint, Double> levels) {

    public static final LeastConnections START = new LeastConnections(Map.of());

    private static final double STEP = 0.25;

    /** How strongly the weights react to uneven load. With this value, an 8:1 imbalance settles at 2:1. */
    private static final double EXPONENT = 2;

    /** Limits each target's weight factor to between 1/4 and 4 times the mean, so that none is flooded or starved. */
    private static final double MAX_LOG_FACTOR = Math.log(4);

    /** Weight changes below two percent are skipped, because each change rebuilds the Maglev table. */
    private static final double MIN_LOG_CHANGE = Math.log(1.02);

    public record Load(double weight, long connections) {}

    public LeastConnections {
        levels = Map.copyOf(levels);
    }

    /**
     * Adjusts the weights one step in favour of the less loaded targets. EXPONENT sets the strength of the adjustment;
     * a value above 2 would make the loads oscillate.
     *
     * @param weighted whether to divide each connection count by the target's weight
     */
    public LeastConnections after(Map<Endpoint, Load> loads, boolean weighted) {
        Map<Endpoint, Double> logarithms = new TreeMap<>();
        double meanWeight = loads.values().stream()
                .mapToDouble(load -> weighted ? load.weight() : 1)
                .average()
                .orElse(1);
        // The term 1 / meanWeight avoids log(0).
        loads.forEach((endpoint, load) -> logarithms.put(
                endpoint, Math.log(load.connections() / (weighted ? load.weight() : 1) + 1 / meanWeight)));
        double mean = mean(logarithms);
        Map<Endpoint, Double> next = new TreeMap<>();
        logarithms.forEach((endpoint, logarithm) ->
                next.put(endpoint, (1 - STEP) * Math.log(level(endpoint)) - STEP * EXPONENT * (logarithm - mean)));
        double meanLevel = mean(next);
        next.replaceAll((endpoint, level) -> Math.clamp(level - meanLevel, -MAX_LOG_FACTOR, MAX_LOG_FACTOR));
        boolean hasChanged = !next.keySet().equals(levels.keySet())
                || next.entrySet().stream()
                        .anyMatch(entry ->
                                Math.abs(entry.getValue() - Math.log(level(entry.getKey()))) >= MIN_LOG_CHANGE);
        next.replaceAll((endpoint, level) -> Math.exp(level));
        return hasChanged ? new LeastConnections(next) : this;
    }

    /** Returns the factor that this algorithm applies to the target's configured {@code weight}. */
    public double factor(Endpoint target, double weight, boolean weighted) {
        return weighted ? level(target) : level(target) / weight;
    }

    private double level(Endpoint target) {
        return levels.getOrDefault(target, 1.0);
    }

    private static double mean(Map<Endpoint, Double> values) {
        return values.values().stream()
                .mapToDouble(Double::doubleValue)
                .average()
                .orElse(0);
    }
}
