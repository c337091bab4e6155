// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.Optional;
import java.util.Set;

/**
 * A listener: the address, ports and protocols on which a proxy accepts connections.
 *
 * @param port the port, or the first port of a range
 * @param lastPort the last port of the range; equals {@code port} for a single port
 * @param address the VIP; without one, the listener accepts any address on its interface
 * @param acceptsMidStream whether the listener accepts connections whose handshake it has not seen
 * @param rejects whether clients are rejected when no target is available
 */
public record Listener(
        Optional<IpAddress> address,
        Side side,
        int port,
        int lastPort,
        Set<Protocol> protocols,
        int proxy,
        int group,
        boolean persistent,
        boolean acceptsMidStream,
        boolean rejects) {

    public Listener(
            Optional<IpAddress> address,
            Side side,
            int port,
            Set<Protocol> protocols,
            int proxy,
            int group,
            boolean persistent,
            boolean acceptsMidStream) {
        this(address, side, port, port, protocols, proxy, group, persistent, acceptsMidStream, false);
    }

    public Listener rejecting() {
        return new Listener(address, side, port, lastPort, protocols, proxy, group, persistent, acceptsMidStream, true);
    }

    /** This listener, extended to a port range that ends at {@code last}. */
    public Listener withLastPort(int last) {
        return new Listener(address, side, port, last, protocols, proxy, group, persistent, acceptsMidStream, rejects);
    }

    PortRange ports() {
        return new PortRange(port, lastPort);
    }
}
