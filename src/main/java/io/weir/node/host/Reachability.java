package io.weir.node.host;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.Optional;
import jdk.net.ExtendedSocketOptions;

/** Tests whether a TCP port accepts connections. */
public final class Reachability {

    private static final int TIMEOUT_MS = 1500;

    private Reachability() {}

    /** Returns the reason why the connection failed; empty if it succeeded. */
    public static Optional<String> of(Endpoint target) {
        return of(target, Optional.empty());
    }

    /** @param source the local address to connect from; if empty, the kernel chooses the address */
    public static Optional<String> of(Endpoint target, Optional<IpAddress> source) {
        try {
            // Include the zone, without which a link-local address is unreachable.
            return connect(new InetSocketAddress(InetAddress.getByName(target.scopedAddress()), target.port()), source);
        } catch (UnknownHostException noInterface) {
            return Optional.of("there is no interface " + target.zone().orElse("for it"));
        }
    }

    private static Optional<String> connect(InetSocketAddress to, Optional<IpAddress> source) {
        try (Socket socket = new Socket()) {
            // Send an RST instead of the final handshake ACK, because MySQL counts connections without a login as
            // errors.
            socket.setOption(ExtendedSocketOptions.TCP_QUICKACK, false);
            socket.setSoLinger(true, 0);
            if (source.isPresent()) {
                socket.bind(new InetSocketAddress(
                        InetAddress.getByAddress(source.get().bytes()), 0));
            }
            socket.connect(to, TIMEOUT_MS);
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(Optional.ofNullable(e.getMessage()).orElse(e.toString()));
        }
    }
}
