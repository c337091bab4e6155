// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** Wraps blocking calls for callers that cannot throw {@link InterruptedException}, such as {@code close}. */
public final class Interrupts {

    public interface Wait {
        void run() throws InterruptedException;
    }

    private Interrupts() {}

    /** Runs the call. If it is interrupted, sets the thread's interrupt flag again and returns false. */
    public static boolean await(Wait call) {
        try {
            call.run();
            return true;
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
