package io.weir.dataplane.maps;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.LongConsumer;

/**
 * Starts the BPF timer that removes expired flows. The program that starts the timer cannot block, so it fails if
 * memory is not immediately available or the timer is running on another CPU. These temporary errors are retried.
 */
final class ExpiryTimer {

    private static final Set<Integer> TEMPORARY = Set.of(Errno.EAGAIN, Errno.ENOMEM, Errno.EBUSY);
    private static final long FIRST_PAUSE_NANOS = 1_000_000L;

    /** The maximum number of attempts. The pause doubles each time, so all attempts together take two seconds. */
    static final int ATTEMPTS = 12;

    private ExpiryTimer() {}

    /**
     * Arms the timer, and retries after temporary errors.
     *
     * @param arm runs the BPF program that arms the timer, and returns 0 or an errno
     * @param pause waits for a number of nanoseconds
     * @throws KernelException with the last errno
     */
    static void start(IntSupplier arm, LongConsumer pause) {
        int error = arm.getAsInt();
        for (int attempt = 1; TEMPORARY.contains(error) && attempt < ATTEMPTS; attempt++) {
            pause.accept(FIRST_PAUSE_NANOS << (attempt - 1));
            error = arm.getAsInt();
        }
        if (error != 0) {
            throw new KernelException("starting the expiry timer", error);
        }
    }
}
