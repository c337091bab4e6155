package io.weir.policy;

import io.weir.model.Endpoint;
import java.util.Map;
import java.util.TreeMap;

/**
 * Least-connections balancing by feedback: the lower a target's load, the larger its share of new connections. This
 * class remains only for API compatibility. A node now does least-connections balancing in the data path.
 *
 * <p>A target's load is its connections divided by its weight, or just its connections if weights are ignored. Each
 * target's share is multiplied by a factor, called its level. Each update moves the level a quarter of the way (on a
 * log scale) towards (mean load / load)². An exponent above 2 would balance better, but oscillate.
 *
 * <p>The feedback loop is damped for any connection lifetime. If connections are much shorter than the update interval,
 * each update removes three quarters of the imbalance. Damping is weakest (ratio 1/√3) if connections last about four
 * intervals. A target whose connections last k times as long as others ends up with ∛k times as many connections.
 *
 * @param levels the targets' levels at the last update
 */
public record LeastConnections(Map<Endpoint, Double> levels) {

    public static final LeastConnections START = new LeastConnections(Map.of());

    private static final double STEP = 0.25;
    private static final double POWER = 2;

    /** Keeps each weight factor between 1/4 and 4 times the mean factor, so that no target is flooded or starved. */
    private static final double FURTHEST = Math.log(4);

    /** Changes below two percent are skipped, because each change rebuilds the Maglev table. */
    private static final double SMALLEST_CHANGE = Math.log(1.02);

    public record Load(double weight, long connections) {}

    public LeastConnections {
        levels = Map.copyOf(levels);
    }

    /**
     * Computes each target's next level from the current loads. The level is the factor that scales its weight.
     *
     * @param loads the targets that may get connections; a new or returning target starts at level 1
     * @param weighted whether connections are compared relative to weights
     */
    public LeastConnections after(Map<Endpoint, Load> loads, boolean weighted) {
        Map<Endpoint, Double> logarithms = new TreeMap<>();
        double meanWeight = loads.values().stream()
                .mapToDouble(load -> weighted ? load.weight() : 1)
                .average()
                .orElse(1);
        // Add about one connection to each target's count. This avoids log(0), and damps the effect of small counts.
        loads.forEach((endpoint, load) -> logarithms.put(
                endpoint, Math.log(load.connections() / (weighted ? load.weight() : 1) + 1 / meanWeight)));
        double mean = mean(logarithms);
        Map<Endpoint, Double> next = new TreeMap<>();
        logarithms.forEach((endpoint, logarithm) ->
                next.put(endpoint, (1 - STEP) * Math.log(level(endpoint)) - STEP * POWER * (logarithm - mean)));
        double middle = mean(next);
        next.replaceAll((endpoint, level) -> Math.clamp(level - middle, -FURTHEST, FURTHEST));
        boolean hasChanged = !next.keySet().equals(levels.keySet())
                || next.entrySet().stream()
                        .anyMatch(entry ->
                                Math.abs(entry.getValue() - Math.log(level(entry.getKey()))) >= SMALLEST_CHANGE);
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
