package io.weir.dataplane.maps;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.LongConsumer;

/**
 * Starts the kernel's expiry timer. The program that starts it cannot wait, so it fails if memory for a new timer is not
 * available at once, or if the timer is running on another CPU. Both are temporary and tried again. Other errors are not.
 */
final class ExpiryTimer {

    private static final Set<Integer> PASSING = Set.of(Errno.EAGAIN, Errno.ENOMEM, Errno.EBUSY);
    private static final long FIRST_PAUSE_NANOS = 1_000_000L;

    /** Each pause is twice as long as the previous one: two seconds in total. */
    static final int ATTEMPTS = 12;

    private ExpiryTimer() {}

    /**
     * Arms the timer.
     *
     * @param arm runs the program and returns its errno, 0 if the timer runs
     * @param pause waits for a number of nanoseconds
     * @throws KernelException with the last errno
     */
    static void start(IntSupplier arm, LongConsumer pause) {
        int error = arm.getAsInt();
        for (int attempt = 1; PASSING.contains(error) && attempt < ATTEMPTS; attempt++) {
            pause.accept(FIRST_PAUSE_NANOS << (attempt - 1));
            error = arm.getAsInt();
        }
        if (error != 0) {
            throw new KernelException("starting the expiry timer", error);
        }
    }
}
