package io.weir.model;

/** Thrown if a file named in the configuration has invalid content. The message has the path and the reason. */
public final class UnusableFileException extends IllegalStateException {

    private static final long serialVersionUID = 1L;

    public UnusableFileException(String message) {
        super(message);
    }

    public UnusableFileException(String message, Throwable cause) {
        super(message, cause);
    }
}
