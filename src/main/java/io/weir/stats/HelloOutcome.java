package io.weir.stats;

import java.util.Locale;

/**
 * What the first bytes of a connection to a proxy with SNI routes led to, in the order of {@code enum hello_outcome}. From {@link
 * #UNKNOWN_NAME} to {@link #INCOMPLETE}, the connection went to the source routes and the default target. With {@code
 * :when-no-name :reject} it was reset instead, from {@link #UNREADABLE} on.
 */
public enum HelloOutcome {
    /** A route has the name. */
    ROUTED,
    /** No route has the name. */
    UNKNOWN_NAME,
    /** The hello has no name. */
    NO_NAME,
    /** The hello's lengths contradict each other, or its name comes too late. */
    UNREADABLE,
    /** The client speaks another protocol. */
    NOT_TLS,
    /** The client sent nothing in time. */
    SILENT,
    /** The hello began, and its name did not come in time. */
    INCOMPLETE,
    /** The client gave up before a target was chosen. */
    ABANDONED,
    /** It gave way to a later connection before a target was chosen. */
    EVICTED;

    /** The name in metrics and status. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
