package io.weir.node.host;

import io.weir.model.Endpoint;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.Optional;
import jdk.net.ExtendedSocketOptions;

public final class Reachability {

    private static final int TIMEOUT_MS = 1500;

    private Reachability() {}

    /** Returns the reason why the connection failed; empty if it succeeded. */
    public static Optional<String> connectError(Endpoint target) {
        return connectError(target, new Socket());
    }

    /** @param socket an unconnected socket, which may be bound to a local address; this method closes it */
    public static Optional<String> connectError(Endpoint target, Socket socket) {
        try (socket) {
            // Delay the handshake's last ACK and close with an RST. The handshake then never completes on the target,
            // so servers such as MySQL never see the test connection.
            socket.setOption(ExtendedSocketOptions.TCP_QUICKACK, false);
            socket.setSoLinger(true, 0);
            // Include the zone, without which a link-local address is unreachable.
            InetAddress address = InetAddress.getByName(target.scopedAddress());
            socket.connect(new InetSocketAddress(address, target.port()), TIMEOUT_MS);
            return Optional.empty();
        } catch (UnknownHostException noInterface) {
            return Optional.of("there is no interface " + target.zone().orElse("for it"));
        } catch (IOException e) {
            return Optional.of(Optional.ofNullable(e.getMessage()).orElse(e.toString()));
        }
    }
}
