package io.weir.model;

/** What a proxy with SNI routes does if the client's TLS ClientHello is missing, incomplete or not valid TLS. */
public enum WhenNoName {
    /** The connection is routed as if there were no SNI routes: by source route, or to the default target. */
    DEFAULT,
    /** The connection is reset. */
    REJECT
}
