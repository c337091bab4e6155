package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** Waits for input on a descriptor with poll(2). Any other thread can interrupt the wait through an eventfd. */
public final class InterruptiblePoll {

    private static final short POLLIN = 1;
    private static final int EFD_CLOEXEC = 0x80000;

    private static final NativeFunction POLL = NativeFunction.libc("poll", JAVA_INT, ADDRESS, JAVA_LONG, JAVA_INT);
    private static final NativeFunction EVENT = NativeFunction.libc("eventfd", JAVA_INT, JAVA_INT, JAVA_INT);
    private static final NativeFunction WRITE = NativeFunction.libc("write", JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG);

    private final Descriptor input;
    private final Descriptor wakeUp;
    private final Object releaseLock = new Object();
    private volatile boolean ended;
    private boolean released;

    /** Takes ownership of {@code input}, and closes it if this constructor fails. */
    public InterruptiblePoll(Descriptor input) {
        this.input = input;
        try {
            this.wakeUp = new Descriptor((int) EVENT.checkErrno("opening an event descriptor", 0, EFD_CLOEXEC));
        } catch (RuntimeException refused) {
            input.close();
            throw refused;
        }
    }

    /**
     * Waits until the descriptor has input or an error. Returns false if the wait times out, or if {@link #end} has
     * been called. A timeout of -1 means no limit.
     */
    public boolean awaitInput(int timeoutMillis) {
        if (ended) {
            return false; // the descriptors may already be closed
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment polls = polls(arena);
            while (!ended && POLL.callErrno(polls, 2L, timeoutMillis) != 0) {
                if (!ended && polls.get(JAVA_SHORT, 6) != 0) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Whether there is input now. Does not wait. */
    public boolean hasInput() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment polls = polls(arena);
            POLL.callErrno(polls, 1L, 0);
            return polls.get(JAVA_SHORT, 6) != 0;
        }
    }

    private MemorySegment polls(Arena arena) {
        MemorySegment polls = arena.allocate(16, 4);
        polls.set(JAVA_INT, 0, input.number());
        polls.set(JAVA_SHORT, 4, POLLIN);
        polls.set(JAVA_INT, 8, wakeUp.number());
        polls.set(JAVA_SHORT, 12, POLLIN);
        return polls;
    }

    /**
     * Wakes up the waiting thread by writing to the eventfd. That thread may already have been woken by input and have
     * called {@link #release}. In that case the eventfd is closed, and the write is skipped.
     */
    public void end() {
        synchronized (releaseLock) {
            ended = true;
            if (released) {
                return;
            }
            try (Arena arena = Arena.ofConfined()) {
                WRITE.callErrno(wakeUp.number(), arena.allocateFrom(JAVA_LONG, 1L), 8L);
            }
        }
    }

    /** Closes the file descriptors. The thread that calls {@link #awaitInput} must call this when it is done. */
    public void release() {
        synchronized (releaseLock) {
            released = true;
            input.close();
            wakeUp.close();
        }
    }
}
