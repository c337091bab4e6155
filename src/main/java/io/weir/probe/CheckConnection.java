package io.weir.probe;

import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.CheckOptions;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.ProxyProtocol;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.Proxy;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;

/**
 * The connection of one health check. One deadline covers the whole check: when it expires, the socket is closed, which
 * ends any blocking call. With per-read timeouts, a server that trickles bytes could delay the check forever.
 */
final class CheckConnection implements AutoCloseable {

    private static final byte[] V2_SIGNATURE = "\r\n\r\n\0\r\nQUIT\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte V2_PROXY = 0x21;
    private static final byte TCP_OVER_IPV4 = 0x11;
    private static final byte TCP_OVER_IPV6 = 0x21;

    /** The phase of a check, with the error message for a timeout in that phase. */
    enum Phase {
        CONNECT("could not connect"),
        TLS_HANDSHAKE("connected, but the TLS handshake did not complete"),
        ANSWER("connected, but no complete response"),
        DATAGRAM("no answer");

        private final String timeoutMessage;

        Phase(String timeoutMessage) {
            this.timeoutMessage = timeoutMessage;
        }
    }

    /** NO_PROXY skips the search for a SOCKS proxy, which would build and parse a URI on each connect. */
    private final Socket socket = new Socket(Proxy.NO_PROXY);

    private final Tls tls;
    private final DsrCheckRouter dsrRouter;
    private final Probe probe;
    private final long startNanos = System.nanoTime();
    private final Future<?> deadline;
    private volatile Optional<DatagramSocket> udpSocket = Optional.empty();
    private volatile boolean expired;
    private volatile boolean cancelled;
    private Phase phase = Phase.CONNECT;
    private Optional<InetSocketAddress> destination = Optional.empty();

    CheckConnection(Probe probe, ScheduledExecutorService deadlines, Tls tls, DsrCheckRouter dsrRouter) {
        this.tls = tls;
        this.dsrRouter = dsrRouter;
        this.probe = probe;
        this.deadline = deadlines.schedule(this::expire, probe.check().timeout().toNanos(), TimeUnit.NANOSECONDS);
    }

    private void expire() {
        expired = true;
        closeSocket();
    }

    /** Cancels the check because the node is stopping. */
    void cancel() {
        cancelled = true;
        closeSocket();
    }

    Socket openStream() throws IOException {
        ClientPath path = probe.clientPath();
        if (path.dsrRoute().orElse(null) instanceof ClientPath.DsrRoute(var listen, var directReturn)) {
            socket.bind(new InetSocketAddress(0));
            dsrRouter.put(socket.getLocalPort(), probe.place(), listen, directReturn);
        }
        socket.setTcpNoDelay(true);
        destination = Optional.of(address(probe.place()));
        socket.connect(destination.get());
        if (path.header().isPresent()) {
            socket.getOutputStream().write(proxyHeader(path.header().get()));
        }
        Socket stream = socket;
        if (probe.hasTls()) {
            phase = Phase.TLS_HANDSHAKE;
            stream = tls.handshake(socket, probe);
        }
        phase = Phase.ANSWER;
        return stream;
    }

    /**
     * Probes the port without completing the handshake: SYN, SYN-ACK, RST. A server such as MySQL would count a full
     * handshake as a failed login.
     *
     * <p>Disabling TCP_QUICKACK holds back our ACK for 200 ms, which normally gives us time to send the RST.
     */
    void halfOpen() throws IOException {
        socket.setOption(ExtendedSocketOptions.TCP_QUICKACK, false);
        socket.setSoLinger(true, 0);
        openStream();
    }

    SendExpect sendExpect() throws IOException {
        Socket stream = openStream();
        return sendExpect(stream.getInputStream(), stream.getOutputStream());
    }

    SendExpect sendExpect(InputStream in, OutputStream out) {
        return new SendExpect(out::write, in::read, this::hasExpired);
    }

    /** Opens a UDP socket to the target's own address. The VIP is not used, even in direct server return. */
    SendExpect openUdp() throws IOException {
        DatagramSocket udp = new DatagramSocket();
        udpSocket = Optional.of(udp);
        if (socket.isClosed()) { // the check timed out before the UDP socket was created
            udp.close();
        }
        destination = Optional.of(address(probe.place()));
        udp.connect(destination.get());
        phase = Phase.DATAGRAM;
        return new SendExpect(
                bytes -> udp.send(new DatagramPacket(bytes, bytes.length)),
                buffer -> {
                    DatagramPacket packet = new DatagramPacket(buffer, buffer.length);
                    udp.receive(packet);
                    return packet.getLength();
                },
                this::hasExpired);
    }

    boolean isConnecting() {
        return phase == Phase.CONNECT && udpSocket.isEmpty();
    }

    boolean hasExpired() {
        return expired;
    }

    CheckResult passed(String message) {
        return new CheckResult.Passed(elapsed(), message);
    }

    CheckResult failed(CheckError error, String message) {
        return new CheckResult.Failed(error, elapsed(), message);
    }

    CheckResult roleResult(boolean isPrimary, CheckOptions.Role expected) {
        String message = isPrimary ? "it is the primary" : "it is a replica";
        boolean hasRole = isPrimary == (expected == CheckOptions.Role.PRIMARY);
        return hasRole ? passed(message) : failed(CheckError.BAD_RESPONSE, message);
    }

    /** @throws NoInterfaceException if the target has a link-local address and its interface does not exist */
    static InetSocketAddress address(Endpoint endpoint) throws IOException {
        Optional<String> zone = endpoint.zone();
        if (zone.isEmpty()) {
            return new InetSocketAddress(endpoint.address().toInetAddress(), endpoint.port());
        }
        int index = interfaceIndex(zone.get());
        return new InetSocketAddress(
                Inet6Address.getByAddress(null, endpoint.address().bytes(), index), endpoint.port());
    }

    private static int interfaceIndex(String name) throws IOException {
        OptionalInt index = NetworkInterfaces.index(name);
        if (index.isPresent()) {
            return index.getAsInt();
        }
        // The quick lookup also fails if no file descriptor is free. The JDK's slow lookup throws in that case, so that
        // the target is not blamed.
        NetworkInterface link = NetworkInterface.getByName(name);
        if (link == null) {
            throw new NoInterfaceException("this host has no interface " + name);
        }
        return link.getIndex();
    }

    private Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }

    CheckResult failureResult(IOException failure) {
        if (cancelled) {
            return Check.CANCELLED;
        }
        long timeoutMs = probe.check().timeout().toMillis();
        CheckResult result = expired && !(failure instanceof SendExpect.UnexpectedException)
                ? failed(CheckError.TIMEOUT, phase.timeoutMessage + " within " + timeoutMs + " ms")
                : FailureClassifier.classify(failure, phase, elapsed());
        boolean hasNoContact = phase == Phase.CONNECT || phase == Phase.DATAGRAM;
        return result instanceof CheckResult.Failed failed && hasNoContact && destination.isPresent()
                ? FailureClassifier.withRoutingError(failed, destination.get())
                : result;
    }

    @Override
    public void close() {
        deadline.cancel(false);
        closeSocket();
    }

    private void closeSocket() {
        udpSocket.ifPresent(DatagramSocket::close);
        try {
            socket.close();
        } catch (IOException ignored) {
            // the socket is already closed
        }
    }

    static final class NoInterfaceException extends IOException {
        private static final long serialVersionUID = 1L;

        NoInterfaceException(String message) {
            super(message);
        }
    }

    /** Builds a PROXY protocol header. It includes the socket's real addresses, because some servers require them. */
    private byte[] proxyHeader(ProxyProtocol version) {
        IpAddress from = IpAddress.of(socket.getLocalAddress());
        IpAddress to = IpAddress.of(socket.getInetAddress());
        boolean isV4 = to.family() == IpAddress.Family.V4;
        if (version == ProxyProtocol.V1) {
            String tuple = from + " " + to + " " + socket.getLocalPort() + " " + socket.getPort();
            return ("PROXY TCP" + (isV4 ? 4 : 6) + " " + tuple + "\r\n").getBytes(StandardCharsets.US_ASCII);
        }
        int length = 2 * to.bytes().length + 4;
        return ByteBuffer.allocate(V2_SIGNATURE.length + 4 + length)
                .put(V2_SIGNATURE)
                .put(V2_PROXY)
                .put(isV4 ? TCP_OVER_IPV4 : TCP_OVER_IPV6)
                .putShort((short) length)
                .put(from.bytes())
                .put(to.bytes())
                .putShort((short) socket.getLocalPort())
                .putShort((short) socket.getPort())
                .array();
    }
}
