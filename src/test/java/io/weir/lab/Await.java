package io.weir.lab;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Waits until a condition is true. The deadline is far longer than needed. */
public final class Await {

    static final Duration LONG = Duration.ofSeconds(30);
    private static final long SHORTEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private Await() {}

    /** @param what completes "waited in vain until …" */
    public static void until(String what, BooleanSupplier condition) {
        until(what, LONG, condition);
    }

    static void until(String what, Duration patience, BooleanSupplier condition) {
        present(what, patience, () -> condition.getAsBoolean() ? Optional.of(true) : Optional.empty());
    }

    /** Waits for a value and returns it. */
    static <T> T present(String what, Duration patience, Supplier<Optional<T>> wanted) {
        return present(() -> what, patience, wanted);
    }

    static <T> T present(Supplier<String> what, Duration patience, Supplier<Optional<T>> wanted) {
        long began = System.nanoTime();
        while (true) {
            Optional<T> found = wanted.get();
            if (found.isPresent()) {
                return found.get();
            }
            long waited = System.nanoTime() - began;
            if (waited > patience.toNanos()) {
                throw new AssertionError("waited in vain, " + patience.toSeconds() + " s, until " + what.get());
            }
            // A look often starts a process, which takes the processor from what is awaited.
            LockSupport.parkNanos(Math.clamp(waited / 8, SHORTEST_PAUSE_NANOS, LONGEST_PAUSE_NANOS));
        }
    }
}
