package io.weir.cluster.link;

import java.util.Locale;

/** Why a connection or a frame was refused. */
public enum LinkRefusal {
    /** The caller has none of our keys, or only one of the two nodes uses encryption. */
    NO_KEY("has none of our keys"),
    /** The caller names one of our keys but cannot encrypt with it. */
    WRONG_KEY("names a key of ours and does not have it"),
    /** The connection ended within a frame. */
    TRUNCATED("ended in the middle of a frame"),
    /** The frame is longer than its kind allows. */
    OVERSIZED("announced a frame that is longer than allowed"),
    /** A message was replayed, on this connection or on another. */
    REPLAYED("sent again what was sent before"),
    /** A frame of an authenticated connection cannot be decrypted. */
    FORGED("sent a frame that was changed on its way"),
    /** The message is not part of this protocol. */
    MALFORMED("does not speak as a node does"),
    /** The message has an unknown protocol version. */
    UNKNOWN_VERSION("speaks another version"),
    /** The peer has our key, but its version has no forward secrecy, and this node requires it. */
    NO_FORWARD_SECRECY(
            "speaks without forward secrecy", "upgrade it, or set :require-forward-secrecy false until then"),
    /** A different node answered than the one that was dialed. */
    WRONG_NODE(
            "is not the node that was called",
            "look for an address that two hosts have, or that a connection is redirected to"),
    /** The caller has our key but uses the name of this node or of another living node. */
    UNWANTED("has the name of a node that lives"),
    /** The handshake took too long. */
    TIMED_OUT("did not say who it is in time"),
    /** Too many newer connections were waiting for their handshake. */
    CROWDED("was still to say who it is when too many others came");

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
