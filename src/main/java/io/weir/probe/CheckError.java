package io.weir.probe;

import java.util.Locale;

/** Why a target failed a check. */
public enum CheckError {
    /** The host rejected the connection: nothing listens on the port. */
    CONNECTION_REFUSED,
    /** The connection was established, and reset by a RST before the answer. */
    CONNECTION_RESET,
    /** The connection was established, and closed regularly before the answer. */
    CONNECTION_CLOSED,
    /** No complete answer within the timeout of the check. */
    TIMEOUT,
    /** No route: no router is reachable, or the neighbour does not answer. */
    NO_ROUTE,
    /** This host has no route to the target, or the link of that route is down. */
    NETWORK_UNREACHABLE,
    /** The interface of a link-local target does not exist. */
    NO_INTERFACE,
    /** An HTTP status that is not among the expected codes, or an exit code that is not 0. */
    UNEXPECTED_STATUS,
    /** An answer that is not of the protocol, or not the expected one. */
    BAD_RESPONSE,
    /** No common protocol version or cipher, or the server does not use TLS. */
    TLS_FAILED,
    /** An untrusted or expired certificate, or one for another name, where certificates are verified. */
    BAD_CERTIFICATE,
    /** Any other error of the kernel. */
    FAILED;

    /** The name in messages and in the API, as in {@code connection-refused}. */
    public String word() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
