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
    static final Duration LONG = Duration.ofSeconds(Long.getLong("weir.timeoutSeconds", 30));

    private static final long SHORTEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private Await() {}

    /** Waits until the condition is true. {@code what} describes the condition in the failure message. */
    public static void until(String what, BooleanSupplier condition) {
        until(what, LONG, condition);
    }

    public static void until(String what, Duration timeout, BooleanSupplier condition) {
        present(what, timeout, () -> condition.getAsBoolean() ? Optional.of(true) : Optional.empty());
    }

    /** Waits for a value and returns it. */
    static <T> T present(String what, Duration timeout, Supplier<Optional<T>> wanted) {
        return present(() -> what, timeout, wanted);
    }

    static <T> T present(Supplier<String> what, Duration timeout, Supplier<Optional<T>> wanted) {
        long began = System.nanoTime();
        while (true) {
            Optional<T> found = wanted.get();
            if (found.isPresent()) {
                return found.get();
            }
            long waited = System.nanoTime() - began;
            if (waited > timeout.toNanos()) {
                throw new AssertionError("timed out after " + timeout.toSeconds() + " s waiting until " + what.get());
            }
            // Poll less often as time passes. Many conditions start a process for each poll. That takes CPU time away
            // from the work that the test is waiting for.
            LockSupport.parkNanos(Math.clamp(waited / 8, SHORTEST_PAUSE_NANOS, LONGEST_PAUSE_NANOS));
        }
    }
}
