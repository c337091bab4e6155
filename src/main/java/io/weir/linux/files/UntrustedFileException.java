package io.weir.linux.files;

import java.io.IOException;

/** Thrown if an untrusted user could control a file. The message names the file, the cause and the fix. */
public final class UntrustedFileException extends IOException {

    private static final long serialVersionUID = 1L;

    UntrustedFileException(String message) {
        super(message);
    }
}
