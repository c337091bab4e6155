package io.weir.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;

/** Sends signals to other processes, for which Java has no call. */
public final class ProcessSignals {

    private static final int SIGHUP = 1;

    private static final NativeFunction KILL = NativeFunction.libc("kill", JAVA_INT, JAVA_INT, JAVA_INT);

    private ProcessSignals() {}

    /** @throws KernelException if the process does not exist, or this user may not signal it */
    public static void hangUp(long process) {
        KILL.checkErrno("sending SIGHUP to process " + process, (int) process, SIGHUP);
    }
}
