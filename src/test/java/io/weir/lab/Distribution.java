package io.weir.lab;

import java.util.List;
import java.util.Locale;
import java.util.Map;

/** How many connections each server received, together with the servers' configured weights. */
record Distribution(List<Integer> counts, List<Integer> weights) {

    Distribution {
        counts = List.copyOf(counts);
        weights = List.copyOf(weights);
    }

    /**
     * Creates a distribution from the number of answers per server. {@code weights} lists the weights of web1, web2 and
     * so on. Fails if an unlisted server has answered.
     */
    static Distribution of(Map<String, Integer> countsByServer, Integer... weights) {
        List<Integer> counts = java.util.stream.IntStream.rangeClosed(1, weights.length)
                .mapToObj(number -> countsByServer.getOrDefault(Site.serverName(number), 0))
                .toList();
        Distribution distribution = new Distribution(counts, List.of(weights));
        if (distribution.total()
                != countsByServer.values().stream().mapToInt(Integer::intValue).sum()) {
            throw new AssertionError("unexpected servers responded: " + countsByServer);
        }
        return distribution;
    }

    int total() {
        return counts.stream().mapToInt(Integer::intValue).sum();
    }

    /** Pearson's chi-square of the counts against the weights; infinite if a server with weight 0 was chosen. */
    double chiSquare() {
        double totalWeight = weights.stream().mapToInt(Integer::intValue).sum();
        double sum = 0;
        for (int i = 0; i < counts.size(); i++) {
            double expected = total() * weights.get(i) / totalWeight;
            if (expected == 0 && counts.get(i) == 0) {
                continue;
            }
            sum += (counts.get(i) - expected) * (counts.get(i) - expected) / expected;
        }
        return sum;
    }

    /**
     * Returns the p-value of the chi-square test. The formula holds only for three servers (two degrees of freedom).
     */
    double pValue() {
        if (weights.size() != 3) {
            throw new IllegalStateException("the p-value formula needs exactly three servers");
        }
        return Math.exp(-chiSquare() / 2);
    }

    @Override
    public String toString() {
        return String.format(Locale.ROOT, "%s for weights %s: chi-square %.2f", counts, weights, chiSquare());
    }
}
