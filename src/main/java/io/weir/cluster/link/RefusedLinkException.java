package io.weir.cluster.link;

import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Thrown when a peer violates the protocol. The code that catches this must close the connection. */
final class RefusedLinkException extends IOException {

    private static final long serialVersionUID = 1;

    private final LinkRefusal refusal;
    private final @Nullable String peer;

    RefusedLinkException(LinkRefusal refusal) {
        this(refusal, null);
    }

    /** @param peer describes the peer for the log; null if only its address is known */
    RefusedLinkException(LinkRefusal refusal, @Nullable String peer) {
        super(refusal.words());
        this.refusal = refusal;
        this.peer = peer;
    }

    LinkRefusal refusal() {
        return refusal;
    }

    Optional<String> peer() {
        return Optional.ofNullable(peer);
    }

    @Override
    public synchronized Throwable fillInStackTrace() {
        return this; // skip the stack trace, because unauthenticated callers can cause thousands of exceptions
    }
}
