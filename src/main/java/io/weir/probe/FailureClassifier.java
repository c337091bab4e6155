package io.weir.probe;

import io.weir.linux.KernelException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.RoutingTable;
import io.weir.probe.CheckConnection.NoInterfaceException;
import io.weir.probe.CheckConnection.Phase;
import java.io.EOFException;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.DatagramSocket;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.PortUnreachableException;
import java.net.SocketException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import javax.net.ssl.SSLException;

/** Finds out why a connection failed. Errors that share one JDK exception class are told apart by their message. */
final class FailureClassifier {

    /** The messages of local errors: ENOBUFS, ENOMEM, EMFILE, ENFILE, and EPERM (from this host's firewall). */
    private static final List<String> LOCAL_PROBLEMS =
            List.of("No buffer space", "Cannot allocate memory", "Too many open files", "Operation not permitted");

    private static final String NO_ROUTE = "this host has no route to it";

    private FailureClassifier() {}

    static CheckResult classify(IOException failure, Phase phase, Duration elapsed) {
        String text = text(failure);
        boolean quotesTarget = failure instanceof SendExpect.UnexpectedException;
        if (failure instanceof BindException
                || !quotesTarget && LOCAL_PROBLEMS.stream().anyMatch(text::contains)) {
            return new CheckResult.NotMade("this host could not run the check: " + text);
        }
        CheckError error = error(failure, text);
        return new CheckResult.Failed(error, elapsed, message(error, text, phase));
    }

    /**
     * Changes a check's error to NETWORK_UNREACHABLE if this host has no route or link to the destination. Otherwise a
     * local link without carrier would look like a dead target, because both cause a timeout.
     */
    static CheckResult withRoutingError(CheckResult.Failed failed, InetSocketAddress destination) {
        if (failed.error() == CheckError.CONNECTION_REFUSED) {
            return failed;
        }
        try (DatagramSocket socket = new DatagramSocket()) {
            try {
                socket.connect(destination); // makes the kernel look up the route, without sending anything
            } catch (SocketException noRoute) {
                return unreachable(failed, NO_ROUTE);
            }
            return outgoingInterface(destination.getAddress())
                    .filter(name -> !NetworkInterfaces.isUp(name))
                    .map(name -> unreachable(failed, "this host has no link on " + name))
                    .orElse(failed);
        } catch (SocketException | KernelException noDescriptor) {
            return failed;
        }
    }

    /**
     * Avoids {@link java.net.NetworkInterface}, which reads every address of the host on each call. With hundreds of
     * VIPs, that would exhaust the CPUs when many checks fail at once.
     */
    private static Optional<String> outgoingInterface(InetAddress destination) {
        if (destination instanceof Inet6Address scoped && scoped.getScopeId() != 0) {
            return NetworkInterfaces.name(scoped.getScopeId());
        }
        try (RoutingTable routes = new RoutingTable()) {
            OptionalInt index = routes.interfaceTo(destination.getAddress());
            return index.isPresent() ? NetworkInterfaces.name(index.getAsInt()) : Optional.empty();
        }
    }

    private static CheckResult unreachable(CheckResult.Failed failed, String message) {
        return new CheckResult.Failed(CheckError.NETWORK_UNREACHABLE, failed.latency(), message);
    }

    private static CheckError error(IOException failure, String text) {
        return switch (failure) {
            case NoInterfaceException _ -> CheckError.NO_INTERFACE;
            case PortUnreachableException _ -> CheckError.CONNECTION_REFUSED;
            case SendExpect.UnexpectedException _ -> CheckError.BAD_RESPONSE;
            case NoRouteToHostException _ -> CheckError.NO_ROUTE;
            case ConnectException _ when text.contains("timed out") -> CheckError.TIMEOUT;
            case ConnectException _ -> CheckError.CONNECTION_REFUSED;
            case EOFException _ -> CheckError.CONNECTION_CLOSED;
            case SSLException tls -> tlsError(tls);
            case SocketException _ when text.contains("unreachable") -> CheckError.NETWORK_UNREACHABLE;
            case SocketException _
            when text.contains("reset") || text.contains("Broken pipe") -> CheckError.CONNECTION_RESET;
            default -> CheckError.FAILED;
        };
    }

    /** Classifies a TLS failure by its causes, because the JDK wraps socket and certificate errors in SSLException. */
    private static CheckError tlsError(SSLException failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertificateException) {
                return CheckError.BAD_CERTIFICATE;
            }
            if (cause instanceof EOFException) {
                return CheckError.CONNECTION_CLOSED;
            }
            if (cause instanceof SocketException && text(cause).contains("reset")) {
                return CheckError.CONNECTION_RESET;
            }
        }
        return CheckError.TLS_FAILED;
    }

    private static String message(CheckError error, String text, Phase phase) {
        String suffix = phase == Phase.TLS_HANDSHAKE ? " in the TLS handshake" : " before the answer";
        return switch (error) {
            case CONNECTION_REFUSED -> "connection refused";
            case CONNECTION_RESET -> "connected, but the connection was reset" + suffix;
            case CONNECTION_CLOSED -> "connected, but the connection was closed" + suffix;
            case NO_ROUTE -> "no route to the host";
            case NETWORK_UNREACHABLE -> NO_ROUTE;
            default -> text;
        };
    }

    private static String text(Throwable failure) {
        String message = failure.getMessage();
        return message == null ? failure.getClass().getSimpleName() : message;
    }
}
