package io.weir.cluster.link;

import java.io.IOException;

/** Thrown when a connection turns out to be unnecessary, such as a node's connection to itself. Not an error. */
final class DeclinedLinkException extends IOException {

    private static final long serialVersionUID = 1;

    DeclinedLinkException(String reason) {
        super(reason);
    }
}
