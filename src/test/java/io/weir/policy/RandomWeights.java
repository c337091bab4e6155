package io.weir.policy;

import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;

/** Random target weights, biased towards small values and the two extremes. */
final class RandomWeights {

    private static final int MAX_WEIGHT = 65_535;

    private RandomWeights() {}

    static List<Integer> of(Random random, int count, int minWeight) {
        return IntStream.range(0, count)
                .map(i -> switch (random.nextInt(6)) {
                    case 0 -> minWeight;
                    case 1 -> MAX_WEIGHT;
                    case 2, 3 -> minWeight + random.nextInt(100);
                    default -> minWeight + random.nextInt(MAX_WEIGHT + 1 - minWeight);
                })
                .boxed()
                .toList();
    }
}
