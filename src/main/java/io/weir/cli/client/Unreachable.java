// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import javax.net.ssl.SSLException;

/** Explains why a request did not reach a node. */
final class Unreachable {

    private Unreachable() {}

    /** A TCP handshake timeout. Java's own exception does not distinguish it from a read timeout. */
    static final class ConnectTimeoutException extends IOException {
        private static final long serialVersionUID = 1L;

        ConnectTimeoutException(SocketTimeoutException cause) {
            super(cause);
        }
    }

    static CommandFailure failure(NodeAddress address, IOException failed) {
        return new CommandFailure(
                ExitCode.UNREACHABLE,
                "cannot reach the node at " + address.url() + ": " + why(address, failed),
                failed);
    }

    private static String why(NodeAddress address, IOException failed) {
        return switch (failed) {
            case ConnectTimeoutException _ ->
                "no response within " + NodeClient.CONNECT_TIMEOUT.toSeconds() + " s; is the host up?";
            case SocketTimeoutException _ ->
                "it accepted the connection, but did not respond within " + NodeClient.RESPONSE_TIMEOUT.toSeconds()
                        + " s";
            case UnknownHostException _ -> "its host name does not resolve";
            case ConnectException _ ->
                "connection refused; is a node running there with :admin-api {:enabled true}? --url or -c select another node";
            case SSLException refused
            when refused.getCause() instanceof CertificateException ->
                "its certificate is not trusted (" + innermost(refused).getMessage() + "); "
                        + (isForAnotherName(refused)
                                ? "it must have " + address.url().getHost() + " as a subjectAltName"
                                : "pass its CA certificate with --ca-file");
            case SSLException _ ->
                "the TLS handshake failed (" + failed.getMessage() + "); an admin API without :tls needs http://";
            default -> failed.getMessage() + "; check that this is an admin API, and use https:// if it has :tls";
        };
    }

    private static Throwable innermost(Throwable failed) {
        return failed.getCause() == null ? failed : innermost(failed.getCause());
    }

    /** Whether the certificate is for another host name. Java has no exception type for this, only a message. */
    private static boolean isForAnotherName(SSLException refused) {
        String why = String.valueOf(refused.getMessage());
        return why.contains("subject alternative") || why.contains("No name matching");
    }
}
