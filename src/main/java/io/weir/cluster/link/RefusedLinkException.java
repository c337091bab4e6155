package io.weir.cluster.link;

import java.io.IOException;
import java.util.Optional;

/** Thrown when a peer violates the protocol. The code that catches this must close the connection. */
final class RefusedLinkException extends IOException {

    private static final long serialVersionUID = 1;

    private final LinkRefusal refusal;
    private final String peer;

    RefusedLinkException(LinkRefusal refusal) {
        this(refusal, "");
    }

    /** @param peer describes the peer for the log; empty if only its address is known */
    RefusedLinkException(LinkRefusal refusal, String peer) {
        super(refusal.words());
        this.refusal = refusal;
        this.peer = peer;
    }

    LinkRefusal refusal() {
        return refusal;
    }

    Optional<String> peer() {
        return Optional.of(peer).filter(text -> !text.isEmpty());
    }

    @Override
    public synchronized Throwable fillInStackTrace() {
        return this; // skip the stack trace, because unauthenticated callers can cause thousands of exceptions
    }
}
