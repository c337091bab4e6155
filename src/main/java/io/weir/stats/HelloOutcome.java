package io.weir.stats;

import java.util.Locale;

/**
 * The result of reading a connection's TLS ClientHello for SNI routing. The order matches {@code enum hello_outcome} in
 * the BPF code.
 *
 * <p>The outcomes from {@link #UNKNOWN_NAME} to {@link #INCOMPLETE} send the connection to a source route or the
 * default target. With {@code :when-no-name :reject}, the outcomes from {@link #UNREADABLE} to {@link #INCOMPLETE}
 * reset the connection instead.
 */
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
    /** The connection was still waiting for its ClientHello when a newer connection took its table entry. */
    EVICTED;

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
