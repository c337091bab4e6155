package io.weir.testing;

import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.LongStream;

/**
 * Provides the seeds for randomized tests. Each run uses a new seed, which is reported if a test fails. To repeat a
 * run, use {@code ./weir test --seed N}. With {@code CI=true}, the seed is fixed to make the results reproducible.
 */
public final class Seed {

    private static final String PROPERTY = "seed";
    private static final long CI_SEED = 1;

    private static final boolean IS_CI = "true".equals(System.getenv("CI"));

    /**
     * Quick runs execute 1/10 of the random test cases, and CI executes 1/8. More cases would add little in CI, where a
     * fixed seed generates the same cases on every run.
     */
    private static final int CASE_DIVISOR = Boolean.getBoolean("weir.quick") ? 10 : IS_CI ? 8 : 1;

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
                PROPERTY, IS_CI ? CI_SEED : ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE));
    }

    /** Returns a hint that tells the user how to repeat a run with this seed. */
    public static String replayHint(long seed) {
        return "replay with --seed " + seed;
    }

    /** Creates a random generator. The seed is scrambled first, because adjacent seeds give similar first numbers. */
    public static Random random(long seed) {
        return new Random(new SplittableRandom(seed).nextLong());
    }

    /** Returns how many random test cases to run. CI and quick runs get a fraction; other runs get all cases. */
    public static int scaledCount(int cases) {
        return Math.ceilDiv(cases, CASE_DIVISOR);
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
    public static void runCases(int cases, Case testCase) {
        long firstSeed = pick();
        for (long seed = firstSeed; seed < firstSeed + scaledCount(cases); seed++) {
            run(testCase, seed);
        }
    }

    /**
     * Like {@link #runCases}, but runs the cases in parallel, so they must be independent. Reports only one failure, which
     * may not be the first.
     */
    public static void runCasesInParallel(int cases, Case testCase) {
        long firstSeed = pick();
        if (isGiven()) {
            run(testCase, firstSeed);
        }
        Optional<AssertionError> failure = LongStream.range(firstSeed, firstSeed + scaledCount(cases))
                .parallel()
                .mapToObj(seed -> tryRun(testCase, seed))
                .flatMap(Optional::stream)
                .findAny();
        if (failure.isPresent()) {
            throw failure.get(); // throw outside the thread pool, which would wrap the error and lose its message
        }
    }

    private static Optional<AssertionError> tryRun(Case testCase, long seed) {
        try {
            run(testCase, seed);
            return Optional.empty();
        } catch (AssertionError e) {
            return Optional.of(e);
        }
    }

    private static void run(Case testCase, long seed) {
        try {
            testCase.run(random(seed));
        } catch (Exception | AssertionError e) {
            throw new AssertionError(replayHint(seed) + ": " + e.getMessage(), e);
        }
    }
}
