package io.weir.model;

/** What a proxy with SNI routes does with a connection whose hello could not be read: silent, incomplete, or no TLS. */
public enum WhenNoName {
    /** It goes to its source route or to the default target. */
    DEFAULT,
    /** It is reset. */
    REJECT
}
