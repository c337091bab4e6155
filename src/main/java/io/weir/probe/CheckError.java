package io.weir.probe;

import java.util.Locale;

/** Why a target failed a check. */
public enum CheckError {
    /** The host rejected the connection: nothing listens on the port. */
    CONNECTION_REFUSED,
    /** The connection was established, but reset before the response. */
    CONNECTION_RESET,
    /** The target accepted the connection, but then closed it (FIN) without responding. */
    CONNECTION_CLOSED,
    TIMEOUT,
    /** "No route to host", typically because ARP got no answer. */
    NO_ROUTE,
    /** This host has no route to the target, or the link of that route is down. */
    NETWORK_UNREACHABLE,
    /** The interface of a link-local target does not exist. */
    NO_INTERFACE,
    /** The HTTP status was not an expected one, or the check's command had a nonzero exit code. */
    UNEXPECTED_STATUS,
    /** The response violates the protocol, or is not the expected one. */
    BAD_RESPONSE,
    /** The server does not speak TLS, or shares no TLS version or cipher with Weir. */
    TLS_FAILED,
    /** The certificate is untrusted, expired or for another name. Occurs only with {@code :verify-tls}. */
    BAD_CERTIFICATE,
    FAILED;

    /** Whether this host has no route or link to the target. Such a failure says nothing about the target itself. */
    public boolean isLocalFault() {
        return this == NETWORK_UNREACHABLE || this == NO_INTERFACE;
    }

    /** The name in messages and in the API, as in {@code connection-refused}. */
    public String word() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
