package io.weir.linux.files;

import java.io.IOException;

/** Another user could steer Weir by this file. The message says which file, who, and what to do. */
public final class UntrustedFileException extends IOException {

    private static final long serialVersionUID = 1L;

    UntrustedFileException(String message) {
        super(message);
    }
}
