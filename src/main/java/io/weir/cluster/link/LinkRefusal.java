package io.weir.cluster.link;

import java.util.Locale;

/** Why this node refused a cluster connection or one of its frames. */
public enum LinkRefusal {
    /** The caller has none of our keys, or only one of the two nodes uses encryption. */
    NO_KEY("has none of our keys"),
    WRONG_KEY("sent the id of one of our keys but does not have the key"),
    TRUNCATED("ended in the middle of a frame"),
    OVERSIZED("announced a frame that is longer than allowed"),
    REPLAYED("replayed an earlier message"),
    /** A frame of an authenticated connection cannot be decrypted. */
    FORGED("sent a frame that was modified in transit"),
    MALFORMED("does not use the cluster protocol"),
    UNKNOWN_VERSION("uses an unknown protocol version"),
    NO_FORWARD_SECRECY(
            "does not support forward secrecy", "upgrade it, or set :require-forward-secrecy false until then"),
    WRONG_NODE("is not the expected node", "check for a duplicate IP address or a redirected connection"),
    UNWANTED("has the same name as a live node"),
    TIMED_OUT("did not finish the handshake in time"),
    /** The connection was closed during its handshake, to make space for newer connections. */
    CROWDED("was still in its handshake when too many other connections arrived");

    private final String message;
    private final String advice;

    LinkRefusal(String message) {
        this(message, "");
    }

    LinkRefusal(String message, String advice) {
        this.message = message;
        this.advice = advice;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    void throwIf(boolean isRefused) throws RefusedLinkException {
        if (isRefused) {
            throw new RefusedLinkException(this);
        }
    }

    String message() {
        return message;
    }

    String advice() {
        return advice;
    }
}
