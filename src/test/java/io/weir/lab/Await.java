package io.weir.lab;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Waits until a condition is true. The default timeout is generous, so that slow machines do not fail tests. */
public final class Await {

    /** The default timeout. {@code load-on.sh} raises it, because it runs the tests in a slow emulated machine. */
    static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(Long.getLong("weir.timeoutSeconds", 30));

    private static final long MIN_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long MAX_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private Await() {}

    /** Waits until the condition is true. {@code description} describes the condition in the failure message. */
    public static void until(String description, BooleanSupplier condition) {
        until(description, DEFAULT_TIMEOUT, condition);
    }

    public static void until(String description, Duration timeout, BooleanSupplier condition) {
        present(description, timeout, () -> condition.getAsBoolean() ? Optional.of(true) : Optional.empty());
    }

    /** Waits for a value and returns it. */
    static <T> T present(String description, Duration timeout, Supplier<Optional<T>> supplier) {
        return present(() -> description, timeout, supplier);
    }

    static <T> T present(Supplier<String> description, Duration timeout, Supplier<Optional<T>> supplier) {
        long start = System.nanoTime();
        while (true) {
            Optional<T> value = supplier.get();
            if (value.isPresent()) {
                return value.get();
            }
            long elapsedNanos = System.nanoTime() - start;
            if (elapsedNanos > timeout.toNanos()) {
                throw new AssertionError(
                        "timed out after " + timeout.toSeconds() + " s waiting until " + description.get());
            }
            // Polls can be expensive, so poll less often the longer we wait.
            LockSupport.parkNanos(Math.clamp(elapsedNanos / 8, MIN_POLL_NANOS, MAX_POLL_NANOS));
        }
    }
}
