package io.weir.api;

/** The calling thread was interrupted while it waited. The operation continues, and the interrupt flag is set. */
public final class InterruptedWaitException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public InterruptedWaitException(String message, InterruptedException cause) {
        super(message, cause);
    }
}
