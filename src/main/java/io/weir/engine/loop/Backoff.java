package io.weir.engine.loop;

/** Exponential backoff, from 100 ms to 10 s. {@code retryAt} is in milliseconds of the engine's clock. */
record Backoff(int failures, long retryAt) {

    static final Backoff NONE = new Backoff(0, Long.MIN_VALUE);

    private static final long INITIAL_MS = 100;
    private static final long MAX_MS = 10_000;

    Backoff failed(long now) {
        long delayMs = Math.min(MAX_MS, INITIAL_MS << Math.min(failures, 10));
        return new Backoff(failures + 1, now + delayMs);
    }

    boolean isDue(long now) {
        return now >= retryAt;
    }
}
