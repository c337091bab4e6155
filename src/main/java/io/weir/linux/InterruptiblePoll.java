package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.MemorySegment;

/** Waits for input on a descriptor with poll(2). Any other thread can interrupt the wait through an eventfd. */
public final class InterruptiblePoll {

    private static final int EFD_CLOEXEC = 0x80000;

    private static final NativeFunction EVENTFD = NativeFunction.libc("eventfd", JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction WRITE = NativeFunction.libc("write", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG);

    private final Descriptor input;
    private final Descriptor wakeUp;
    private volatile boolean cancelled;
    private boolean released;

    /** Takes ownership of {@code input}, and closes it if this constructor fails. */
    public InterruptiblePoll(Descriptor input) {
        this.input = input;
        try {
            this.wakeUp = new Descriptor((int) EVENTFD.checkErrno("opening an event descriptor", 0, EFD_CLOEXEC));
        } catch (RuntimeException failure) {
            input.close();
            throw failure;
        }
    }

    /** Waits for input or an error. Returns false on timeout or after {@link #cancel}. A timeout of -1 waits forever. */
    public boolean awaitInput(int timeoutMillis) {
        if (cancelled) {
            return false; // the descriptors may already be closed
        }
        MemorySegment pollFds = pollFds();
        while (!cancelled && Libc.POLL.callErrno(pollFds, 2L, timeoutMillis) != 0) {
            if (!cancelled && pollFds.get(JAVA_SHORT, 6) != 0) {
                return true;
            }
        }
        return false;
    }

    public boolean hasInput() {
        MemorySegment pollFds = pollFds();
        Libc.POLL.callErrno(pollFds, 1L, 0);
        return pollFds.get(JAVA_SHORT, 6) != 0;
    }

    /** Builds a {@code struct pollfd[2]}. Writing POLLIN as an int sets the 16-bit "events" and zeroes "revents". */
    private MemorySegment pollFds() {
        return NativeFunction.ints(input.number(), Libc.POLLIN, wakeUp.number(), Libc.POLLIN);
    }

    /** Wakes up the waiting thread. This is safe even after {@link #release}. */
    public synchronized void cancel() {
        cancelled = true;
        if (!released) {
            WRITE.callErrno(wakeUp.number(), MemorySegment.ofArray(new long[] {1}), 8L);
        }
    }

    /** Closes the file descriptors. Call this from the polling thread, after its last {@link #awaitInput}. */
    public synchronized void release() {
        released = true;
        input.close();
        wakeUp.close();
    }
}
