// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.problem;

import io.weir.linux.net.RoutingTable;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import io.weir.node.host.Finding;
import io.weir.node.host.Reachability;
import io.weir.node.host.RoutedAddresses;
import io.weir.node.host.SourceUses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Tests that backends accept connections from the full NAT source addresses. Health checks connect from the host's own
 * address, so they would miss a firewall that blocks only the NAT addresses.
 */
final class SourceAddressChecks {

    /** The maximum number of attempts to get an ephemeral port that is not one of Weir's listener ports. */
    private static final int PORT_ATTEMPTS = 32;

    private final Desired desired;
    private final List<Backend> backends;

    SourceAddressChecks(Desired desired) {
        this.desired = desired;
        this.backends = Backend.ofEachProxy(desired)
                .filter(backend -> backend.hasTcp() && backend.proxy().option(ProxyOption.MODE) == Mode.FULL_NAT)
                .toList();
    }

    Optional<Finding> examine(Endpoint endpoint) {
        Set<List<Object>> tested = new HashSet<>();
        for (Backend backend : backends) {
            if (!backend.endpoint().equals(endpoint)) {
                continue;
            }
            Endpoint target =
                    backend.configured().orPort(backend.proxy().listen().port());
            for (IpAddress source : SourceUses.heldAddresses(backend.proxy(), desired.settings(), target)) {
                Optional<String> error = tested.add(List.of(source, target)) && receivesReplies(source)
                        ? connectError(source, target)
                        : Optional.empty();
                // Blame the source address only if an ordinary connection works. Otherwise the backend may just be
                // down.
                if (error.isPresent() && Reachability.connectError(target).isEmpty()) {
                    return Optional.of(problem(new Backend(backend.configured(), target, backend.proxy())
                            + " accepts connections from this host, but not from the source address " + source + " ("
                            + error.get() + "): check that the backend's firewall allows " + source
                            + ", and that the network routes that address to this host"));
                }
            }
        }
        return Optional.empty();
    }

    /** Whether replies to this source address can reach this host. */
    private boolean receivesReplies(IpAddress source) {
        Settings settings = desired.settings();
        try (RoutingTable routes = new RoutingTable()) {
            // Check that the address has a local route. Being assigned is not enough, because an IPv6 address is usable
            // only after duplicate address detection.
            return routes.isLocal(source.bytes())
                    && (settings.addressHook().isEmpty()
                            || new RoutedAddresses(settings.pinPath()).read().contains(source));
        }
    }

    /** Returns why the connection failed. Empty if it succeeded, or if no local port was usable for the test. */
    private Optional<String> connectError(IpAddress source, Endpoint target) {
        for (int attempt = 0; attempt < PORT_ATTEMPTS; attempt++) {
            try (Socket socket = new Socket()) {
                socket.bind(new InetSocketAddress(source.toInetAddress(), 0));
                if (!hasListener(source, socket.getLocalPort())) {
                    return Reachability.connectError(target, socket);
                }
            } catch (IOException e) { // for example, a failover has just removed the source address
                break;
            }
        }
        return Optional.empty();
    }

    /**
     * Whether a proxy listens on this address and port. The doctor must not send a test connection from such a port,
     * because Weir would intercept the replies.
     */
    private boolean hasListener(IpAddress address, int port) {
        return desired.proxies().stream()
                .map(Proxy::listen)
                .filter(listen -> listen.protocols().contains(Protocol.TCP))
                .filter(listen ->
                        listen.address().isEmpty() || listen.addresses().contains(address))
                .anyMatch(listen -> listen.ports().stream().anyMatch(range -> range.contains(port)));
    }
}
