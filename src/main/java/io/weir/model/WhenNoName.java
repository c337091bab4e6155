package io.weir.model;

/** What a proxy with SNI routes does if the client's TLS ClientHello is missing, incomplete or not valid TLS. */
public enum WhenNoName {
    /** The SNI routes are ignored. The connection uses a matching source route, or else the default target. */
    DEFAULT,
    /** The connection is reset. */
    REJECT
}
