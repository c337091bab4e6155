package io.weir.cli.demo;

import io.weir.cli.CommandFailure;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The actual and the expected distribution of connections over the servers.
 *
 * @param counts the number of connections that each server answered, which may be 0
 * @param weights the percentage that each server should get
 */
record ServerShares(Map<String, Integer> counts, Map<String, Integer> weights) {

    /**
     * The chi-squared threshold for testing whether the servers' connection counts match their weights. With three
     * servers, 1 run in 22,000 fails by chance.
     */
    static final double MAX_CHI_SQUARED = 20;

    static ServerShares parse(List<String> lines, Map<String, Integer> weights) {
        Map<String, Integer> counts = new TreeMap<>();
        weights.keySet().forEach(name -> counts.put(name, 0));
        for (String line : lines) {
            String[] fields = line.split(" ");
            if (fields.length != 2 || !weights.containsKey(fields[0]) || !fields[1].matches("[0-9]{1,9}")) {
                throw CommandFailure.failed("the client printed '" + line + "' instead of a server's name and count");
            }
            counts.merge(fields[0], Integer.parseInt(fields[1]), Integer::sum);
        }
        return new ServerShares(counts, weights);
    }

    static String headings(Map<String, Integer> weights) {
        return weights.keySet().stream().sorted().map("%8s"::formatted).collect(Collectors.joining());
    }

    int total() {
        return counts.values().stream().mapToInt(Integer::intValue).sum();
    }

    double chiSquared() {
        double sum = 0;
        for (Map.Entry<String, Integer> weight : weights.entrySet()) {
            double expected = total() * weight.getValue() / 100.0;
            sum += Math.pow(counts.getOrDefault(weight.getKey(), 0) - expected, 2) / expected;
        }
        return sum;
    }

    boolean followsWeights() {
        return total() > 0 && chiSquared() < MAX_CHI_SQUARED;
    }

    String shares() {
        StringBuilder text = new StringBuilder();
        new TreeMap<>(counts)
                .forEach((name, count) -> text.append(String.format(Locale.ROOT, "%8.1f", 100.0 * count / total())));
        return text.toString();
    }
}
