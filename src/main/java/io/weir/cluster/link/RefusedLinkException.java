package io.weir.cluster.link;

import java.io.IOException;

/** Thrown when a peer violates the protocol. The code that catches this must close the connection. */
final class RefusedLinkException extends IOException {

    private static final long serialVersionUID = 1;

    private final LinkRefusal refusal;

    RefusedLinkException(LinkRefusal refusal) {
        super(refusal.message());
        this.refusal = refusal;
    }

    LinkRefusal refusal() {
        return refusal;
    }

    @Override
    public synchronized Throwable fillInStackTrace() {
        return this; // skip the stack trace, because unauthenticated callers can cause thousands of exceptions
    }
}
