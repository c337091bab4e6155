package io.weir.testing;

import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.LongStream;

/**
 * Provides the seeds of random tests. Each run uses a new seed and reports it when a test fails;
 * {@code ./weir test --seed N} repeats the run. With {@code CI=true} the seed is fixed, so that a result depends only
 * on the change that is tested.
 */
public final class Seed {

    private static final String PROPERTY = "seed";
    private static final long IN_CI = 1;

    private static final boolean IS_CI = "true".equals(System.getenv("CI"));

    /**
     * Quick runs execute 1/10 of the random test cases, and CI executes 1/8. CI repeats the same seeds every time, so
     * more cases would add little.
     */
    private static final int THINNING = Boolean.getBoolean("weir.quick") ? 10 : IS_CI ? 8 : 1;

    private Seed() {}

    /** Whether a seed was given, to repeat an earlier run. */
    public static boolean isGiven() {
        return System.getProperty(PROPERTY) != null;
    }

    /**
     * Returns the seed from the command line if there is one. Otherwise the seed is fixed in CI and random elsewhere.
     */
    public static long pick() {
        return Long.getLong(
                PROPERTY, IS_CI ? IN_CI : ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE));
    }

    /** Returns a hint that tells the user how to repeat a run with this seed. */
    public static String replay(long seed) {
        return "replay with --seed " + seed;
    }

    /** Creates a random generator. The seed is scrambled first, because adjacent seeds give similar first numbers. */
    public static Random random(long seed) {
        return new Random(new SplittableRandom(seed).nextLong());
    }

    /** Returns how many random test cases to run. CI and quick runs get a fraction; other runs get all cases. */
    public static int thinned(int cases) {
        return Math.ceilDiv(cases, THINNING);
    }

    /** One case of a random test. */
    @FunctionalInterface
    public interface Case {
        void run(Random random) throws Exception;
    }

    /**
     * Runs random test cases with consecutive seeds, starting from the seed that {@link #pick} returns. The first
     * failure ends the test and reports its seed.
     */
    public static void times(int cases, Case one) {
        long first = pick();
        for (long seed = first; seed < first + thinned(cases); seed++) {
            run(one, seed);
        }
    }

    /**
     * Like {@link #times}, but runs the cases in parallel, so they must be independent. Reports only one failure, which
     * may not be the first.
     */
    public static void timesInParallel(int cases, Case one) {
        long first = pick();
        if (isGiven()) {
            run(one, first);
        }
        Optional<AssertionError> failure = LongStream.range(first, first + thinned(cases))
                .parallel()
                .mapToObj(seed -> failure(one, seed))
                .flatMap(Optional::stream)
                .findAny();
        if (failure.isPresent()) {
            throw failure.get(); // throw outside the thread pool, which would wrap the error and lose its message
        }
    }

    private static Optional<AssertionError> failure(Case one, long seed) {
        try {
            run(one, seed);
            return Optional.empty();
        } catch (AssertionError failed) {
            return Optional.of(failed);
        }
    }

    private static void run(Case one, long seed) {
        try {
            one.run(random(seed));
        } catch (Exception | AssertionError failed) {
            throw new AssertionError(replay(seed) + ": " + failed.getMessage(), failed);
        }
    }
}
