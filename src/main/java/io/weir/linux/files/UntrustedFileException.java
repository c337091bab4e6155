package io.weir.linux.files;

import java.io.IOException;

/** An untrusted user could control this file. The message names the file, the cause and the fix. */
public final class UntrustedFileException extends IOException {

    private static final long serialVersionUID = 1L;

    UntrustedFileException(String message) {
        super(message);
    }
}
