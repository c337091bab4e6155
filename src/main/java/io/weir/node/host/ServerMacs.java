// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.engine.Snapshot;
import io.weir.linux.net.Neighbours;
import io.weir.model.IpAddress;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Finds the MAC addresses of a VIP's other servers, if the VIP uses direct server return without a tunnel and has a server on this
 * host. A frame for the VIP from one of these addresses has already been balanced. {@link NextHopWatch} keeps these neighbours resolved.
 */
public final class ServerMacs {

    private static final int MAC_BYTES = 6;

    private final Consumer<Map<IpAddress, List<byte[]>>> dataplane;

    /** A server keeps its last MAC address while it is down, because it may return when this process is not running. */
    private final Map<IpAddress, byte[]> known = new HashMap<>();

    /** @param dataplane receives the MAC addresses by VIP */
    public ServerMacs(Consumer<Map<IpAddress, List<byte[]>>> dataplane) {
        this.dataplane = dataplane;
    }

    /** The server addresses by VIP, for all proxies that use direct server return without a tunnel. */
    static Map<IpAddress, Set<IpAddress>> servers(Snapshot snapshot) {
        Map<IpAddress, Set<IpAddress>> servers = new HashMap<>();
        for (Snapshot.ProxyStatus status : snapshot.proxies()) {
            if (status.proxy().directReturn().filter(way -> !way.isTunnel()).isPresent()) {
                status.proxy()
                        .listen()
                        .addresses()
                        .forEach(vip -> status.endpoints()
                                .forEach(target -> servers.computeIfAbsent(vip, _ -> new HashSet<>())
                                        .add(target.address())));
            }
        }
        return servers;
    }

    /** Reads the neighbour table and writes the result. Until there is a configuration, an earlier process's entries stay. */
    public synchronized void update(Snapshot snapshot) {
        if (snapshot.settings().isEmpty()) {
            return;
        }
        Map<IpAddress, Set<IpAddress>> servers = servers(snapshot);
        if (!servers.isEmpty()) {
            Set<IpAddress> own = HostView.ofKernel().addresses();
            servers.values().removeIf(addresses -> Collections.disjoint(addresses, own));
        }
        learn(servers.values().stream().flatMap(Set::stream).collect(Collectors.toSet()));
        Map<IpAddress, List<byte[]>> macs = new HashMap<>();
        servers.forEach((vip, addresses) -> macs.put(
                vip,
                addresses.stream()
                        .flatMap(address -> Optional.ofNullable(known.get(address)).stream())
                        .toList()));
        dataplane.accept(macs);
    }

    private void learn(Set<IpAddress> wanted) {
        known.keySet().retainAll(wanted);
        if (wanted.isEmpty()) {
            return;
        }
        try (Neighbours table = new Neighbours()) {
            for (Neighbours.Entry entry : table.all()) {
                IpAddress address = IpAddress.ofBytes(entry.address());
                if (entry.mac().length == MAC_BYTES && wanted.contains(address)) {
                    known.put(address, entry.mac());
                }
            }
        }
    }
}
