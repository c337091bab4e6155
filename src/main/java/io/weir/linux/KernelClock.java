package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;

/** The state of the host's wall clock (adjtimex(2)). */
public final class KernelClock {

    private static final int TIMEX_BYTES = 208;
    private static final int TIME_ERROR = 5;
    private static final NativeFunction ADJTIMEX = NativeFunction.libc("adjtimex", JAVA_INT, ADDRESS);

    private KernelClock() {}

    /** Whether a time service keeps it right. */
    public static boolean isSynchronised() {
        try (Arena arena = Arena.ofConfined()) {
            // Without a mode, the call changes nothing.
            return (int) ADJTIMEX.checkErrno("reading the clock's state", arena.allocate(TIMEX_BYTES, 8)) != TIME_ERROR;
        }
    }
}
