package io.weir.stats;

import java.util.Locale;

/** The result of reading a TLS ClientHello. The order must match {@code enum hello_outcome} in C. */
public enum HelloOutcome {
    ROUTED,
    UNKNOWN_NAME,
    NO_NAME,
    /** The ClientHello has inconsistent lengths, or its server name lies beyond the bytes that can be buffered. */
    UNREADABLE,
    NOT_TLS,
    /** The client sent nothing before the timeout. */
    SILENT,
    /** The ClientHello began, but its server name did not arrive before the timeout. */
    INCOMPLETE,
    /** The client abandoned the connection before a target was chosen. */
    ABANDONED,
    /** A newer connection evicted this one from the table before its server name arrived. */
    EVICTED;

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
