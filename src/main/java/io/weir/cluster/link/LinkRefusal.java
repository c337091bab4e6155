package io.weir.cluster.link;

import java.util.Locale;

/** Why a connection or a frame was refused. */
public enum LinkRefusal {
    /** The caller has none of our keys, or only one of the two nodes uses encryption. */
    NO_KEY("has none of our keys"),
    /** The caller names one of our keys but cannot encrypt with it. */
    WRONG_KEY("sent the id of one of our keys but does not have the key"),
    /** The connection ended within a frame. */
    TRUNCATED("ended in the middle of a frame"),
    /** The frame is longer than its kind allows. */
    OVERSIZED("announced a frame that is longer than allowed"),
    /** A message was replayed, on this connection or on another. */
    REPLAYED("replayed an earlier message"),
    /** A frame of an authenticated connection cannot be decrypted. */
    FORGED("sent a frame that was modified in transit"),
    /** The message is not part of this protocol. */
    MALFORMED("does not use the cluster protocol"),
    /** The message has an unknown protocol version. */
    UNKNOWN_VERSION("uses an unknown protocol version"),
    /** The peer has our key, but its version has no forward secrecy, and this node requires it. */
    NO_FORWARD_SECRECY(
            "does not support forward secrecy", "upgrade it, or set :require-forward-secrecy false until then"),
    /** A different node answered than the one that was dialed. */
    WRONG_NODE(
            "is not the node that was called",
            "look for an address that two hosts have, or that a connection is redirected to"),
    /** The caller has our key but uses the name of this node or of another living node. */
    UNWANTED("has the same name as a live node"),
    /** The handshake took too long. */
    TIMED_OUT("did not finish the handshake in time"),
    /** The connection was evicted, because too many newer connections were waiting for their handshake. */
    CROWDED("was still in its handshake when too many other callers arrived");

    private final String words;
    private final String advice;

    LinkRefusal(String words) {
        this(words, "");
    }

    LinkRefusal(String words, String advice) {
        this.words = words;
        this.advice = advice;
    }

    /** The name in metrics and logs. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Describes the peer's behavior for the log. */
    String words() {
        return words;
    }

    /** Advice for the operator; may be empty. */
    String advice() {
        return advice;
    }
}
