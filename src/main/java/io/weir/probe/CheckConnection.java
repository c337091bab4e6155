package io.weir.probe;

import io.weir.model.Endpoint;
import io.weir.policy.LocalFault;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * The connection of one health check. One deadline covers the whole check: when it passes, the socket is closed, which
 * ends every blocking call on it. With a timeout for each read, a server that sends a byte now and then could delay the
 * check for ever.
 */
final class CheckConnection implements AutoCloseable {

    /** The phase of a check. The error message names what the check waited for. */
    enum Phase {
        CONNECT("no answer to the connection"),
        TLS_HANDSHAKE("connected, but the TLS handshake did not end"),
        HTTP_REQUEST("connected, but no whole answer");

        private final String missed;

        Phase(String missed) {
            this.missed = missed;
        }
    }

    private final Socket socket = new Socket();
    private final Duration timeout;
    private final long start = System.nanoTime();
    private final Future<?> deadline;
    private volatile boolean expired;
    private volatile boolean abandoned;
    private Phase phase = Phase.CONNECT;
    private Optional<InetSocketAddress> destination = Optional.empty();

    CheckConnection(Duration timeout, ScheduledExecutorService deadlines) {
        this.timeout = timeout;
        this.deadline = deadlines.schedule(this::expire, timeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    private void expire() {
        expired = true;
        closeSocket();
    }

    /** Ends the check early, because the node stops. */
    void abandon() {
        abandoned = true;
        closeSocket();
    }

    /** @throws NoInterfaceException if the target has a link-local address and its interface does not exist */
    Socket connect(Endpoint place) throws IOException {
        socket.setTcpNoDelay(true);
        destination = Optional.of(address(place));
        socket.connect(destination.get());
        return socket;
    }

    /** Chooses the connection's own port, and returns it. */
    int bind() throws IOException {
        socket.bind(new InetSocketAddress(0));
        return socket.getLocalPort();
    }

    boolean isConnected() {
        return socket.isConnected();
    }

    private static InetSocketAddress address(Endpoint place) throws IOException {
        Optional<String> zone = place.zone();
        if (zone.isEmpty()) {
            return new InetSocketAddress(place.address().toInetAddress(), place.port());
        }
        NetworkInterface link = NetworkInterface.getByName(zone.get());
        if (link == null) {
            throw new NoInterfaceException(LocalFault.error("interface " + zone.get()));
        }
        return new InetSocketAddress(
                Inet6Address.getByAddress(null, place.address().bytes(), link.getIndex()), place.port());
    }

    void enter(Phase next) {
        phase = next;
    }

    Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - start);
    }

    /**
     * The check result for an exception on this connection. Uses the kernel's error text, unless the deadline has
     * closed the socket.
     */
    CheckResult failureResult(IOException failure) {
        if (abandoned) {
            return new CheckResult.NotMade("health checks have ended");
        }
        CheckResult result = expired
                ? new CheckResult.Failed(
                        CheckError.TIMEOUT, elapsed(), phase.missed + " within " + timeout.toMillis() + " ms")
                : FailureClassifier.classify(failure, phase, elapsed());
        return result instanceof CheckResult.Failed failed && phase == Phase.CONNECT && destination.isPresent()
                ? FailureClassifier.blame(failed, destination.get())
                : result;
    }

    @Override
    public void close() {
        deadline.cancel(false);
        closeSocket();
    }

    private void closeSocket() {
        try {
            socket.close();
        } catch (IOException alreadyGone) {
            // the socket is already closed
        }
    }

    /** The interface of a link-local address does not exist. */
    static final class NoInterfaceException extends IOException {
        private static final long serialVersionUID = 1L;

        NoInterfaceException(String message) {
            super(message);
        }
    }
}
