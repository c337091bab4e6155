package io.weir.stats;

import java.util.Locale;

/**
 * The result of reading the first bytes of a connection to a proxy with SNI routes, in the order of {@code enum
 * hello_outcome}. For {@link #UNKNOWN_NAME} through {@link #INCOMPLETE}, the connection falls back to the source routes
 * and the default target. With {@code :when-no-name :reject}, {@link #UNREADABLE} through {@link #INCOMPLETE} are reset
 * instead.
 */
public enum HelloOutcome {
    /** An SNI route matches the server name. */
    ROUTED,
    /** No SNI route matches the server name. */
    UNKNOWN_NAME,
    /** The hello has no server name. */
    NO_NAME,
    /** The hello has inconsistent lengths, or its server name is too far from the start. */
    UNREADABLE,
    /** The client uses another protocol. */
    NOT_TLS,
    /** The client sent nothing in time. */
    SILENT,
    /** The hello began, but its server name did not arrive in time. */
    INCOMPLETE,
    /** The client gave up before a target was chosen. */
    ABANDONED,
    /** The connection was evicted by a newer one before a target was chosen. */
    EVICTED;

    /** The name in metrics and status. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
