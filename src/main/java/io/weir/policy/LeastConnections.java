package io.weir.policy;

import io.weir.model.Endpoint;
import java.util.Map;
import java.util.TreeMap;

/**
 * Only for programs that use it: the data path compares the connections itself.
 *
 * <p>Adjusts the shares of one group to its live connections: a target with fewer connections for its weight than the others gets
 * more new ones.
 *
 * <p>A target's load is its connections divided by its weight, or its connections if weights are ignored. The goal of its level
 * is the inverse square of its load relative to the mean. Each update moves the level a quarter of the way to its goal, on a
 * logarithmic scale. This is a damped loop for connections of any lifetime: if they live much shorter than an interval, a quarter
 * of the distance is left after each update; if they live about four intervals, the damping ratio has its minimum of 1/√3. A
 * target whose connections live k times as long as those of the others gets the cube root of k times as many. A higher power than
 * the square would balance that better, but oscillate.
 *
 * @param levels the targets' levels at the last update
 */
public record LeastConnections(Map<Endpoint, Double> levels) {

    public static final LeastConnections START = new LeastConnections(Map.of());

    private static final double STEP = 0.25;
    private static final double POWER = 2;

    /**
     * The largest distance of a level from the middle, so that an empty target is not flooded and a full one still gets
     * connections.
     */
    private static final double FURTHEST = Math.log(4);

    /** Changes below two percent are skipped, because each change needs a new table. */
    private static final double SMALLEST_CHANGE = Math.log(1.02);

    /**
     * @param weight as configured
     * @param connections the present number
     */
    public record Load(double weight, long connections) {}

    public LeastConnections {
        levels = Map.copyOf(levels);
    }

    /**
     * The levels after an update.
     *
     * @param loads the targets that may get connections; a new or returning one starts in the middle
     * @param weighted whether connections are compared by weight
     */
    public LeastConnections after(Map<Endpoint, Load> loads, boolean weighted) {
        Map<Endpoint, Double> logarithms = new TreeMap<>();
        double meanWeight = loads.values().stream()
                .mapToDouble(load -> weighted ? load.weight() : 1)
                .average()
                .orElse(1);
        // Adds one connection by weight to each target, so that an empty target has a logarithm, and small numbers have
        // a small
        // effect.
        loads.forEach((endpoint, load) -> logarithms.put(
                endpoint, Math.log(load.connections() / (weighted ? load.weight() : 1) + 1 / meanWeight)));
        double mean = mean(logarithms);
        Map<Endpoint, Double> next = new TreeMap<>();
        logarithms.forEach((endpoint, logarithm) ->
                next.put(endpoint, (1 - STEP) * Math.log(level(endpoint)) - STEP * POWER * (logarithm - mean)));
        double middle = mean(next);
        next.replaceAll((endpoint, level) -> Math.clamp(level - middle, -FURTHEST, FURTHEST));
        boolean isNews = !next.keySet().equals(levels.keySet())
                || next.entrySet().stream()
                        .anyMatch(entry ->
                                Math.abs(entry.getValue() - Math.log(level(entry.getKey()))) >= SMALLEST_CHANGE);
        next.replaceAll((endpoint, level) -> Math.exp(level));
        return isNews ? new LeastConnections(next) : this;
    }

    /**
     * The factor for the configured weight of a target, relative to the others of its group.
     *
     * @param weight as configured
     */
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
