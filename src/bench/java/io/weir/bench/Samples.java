package io.weir.bench;

import java.util.Arrays;
import java.util.function.DoubleBinaryOperator;

/** The results of repeating one measurement, with one value for each round. */
record Samples(double... values) {

    Samples {
        if (values.length == 0) {
            throw new IllegalArgumentException("nothing was measured");
        }
    }

    double median() {
        double[] sorted = sorted();
        int middle = sorted.length / 2;
        return sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
    }

    /** Returns a quantile of the samples. For example, 0.99 gives the 99th percentile. */
    double quantile(double fraction) {
        double[] sorted = sorted();
        return sorted[Math.max(0, (int) Math.ceil(fraction * sorted.length) - 1)];
    }

    /**
     * Returns the samples inside the median's 95% confidence interval. The method works for any distribution, but needs
     * at least six samples. With fewer, it returns all samples.
     */
    Samples confidenceIntervalOfMedian() {
        // Trim samples from both ends while the remaining range contains the true median with at least 95% confidence
        // (sign test).
        double probability = Math.pow(0.5, values.length);
        double cumulative = probability;
        int trimmed = 0;
        while (true) {
            probability *= (values.length - trimmed) / (trimmed + 1.0);
            cumulative += probability;
            if (2 * cumulative > 0.05) {
                return new Samples(Arrays.copyOfRange(sorted(), trimmed, values.length - trimmed));
            }
            trimmed++;
        }
    }

    double min() {
        return sorted()[0];
    }

    double max() {
        return sorted()[values.length - 1];
    }

    /** Combines two series element by element. */
    Samples combine(Samples other, DoubleBinaryOperator operation) {
        double[] result = new double[Math.min(values.length, other.values.length)];
        for (int i = 0; i < result.length; i++) {
            // Samples with the same index were taken under the same background load, so much of the noise cancels out.
            result[i] = operation.applyAsDouble(values[i], other.values[i]);
        }
        return new Samples(result);
    }

    /** Returns the median ratio of this series to {@code other}. Each ratio compares two samples of the same round. */
    double ratioTo(Samples other) {
        return combine(other, (numerator, denominator) -> numerator / denominator)
                .median();
    }

    private double[] sorted() {
        double[] sorted = values.clone();
        Arrays.sort(sorted);
        return sorted;
    }
}
