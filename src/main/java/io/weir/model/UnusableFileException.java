package io.weir.model;

/**
 * A file that the configuration refers to is readable, but its content is unusable. The message has the path and the
 * reason.
 */
public final class UnusableFileException extends IllegalStateException {

    private static final long serialVersionUID = 1L;

    public UnusableFileException(String message) {
        super(message);
    }

    public UnusableFileException(String message, Throwable cause) {
        super(message, cause);
    }
}
