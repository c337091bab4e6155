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
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Prevents a packet from being load-balanced twice in direct server return.
 *
 * <p>If the servers also run Weir, a server can receive packets that another server has already balanced. The data path
 * recognizes those packets by their source MAC. This class gives it the servers' MACs.
 */
public final class ServerMacs {

    private static final int MAC_BYTES = 6;

    private final Consumer<Map<IpAddress, List<byte[]>>> dataplane;

    /**
     * The last known MAC address of each server. This includes servers that are down, because they may come back while
     * the data path is running without the daemon.
     */
    private final Map<IpAddress, byte[]> knownMacs = new HashMap<>();

    public ServerMacs(Consumer<Map<IpAddress, List<byte[]>>> dataplane) {
        this.dataplane = dataplane;
    }

    /** Maps each VIP to its servers' addresses. Covers only direct server return without a tunnel. */
    static Map<IpAddress, Set<IpAddress>> servers(Snapshot snapshot) {
        Map<IpAddress, Set<IpAddress>> servers = new HashMap<>();
        for (Snapshot.ProxyStatus status : snapshot.proxies()) {
            if (status.proxy().directReturn().filter(dsr -> !dsr.isTunnel()).isPresent()) {
                for (IpAddress vip : status.proxy().listen().addresses()) {
                    status.endpoints()
                            .forEach(target -> servers.computeIfAbsent(vip, _ -> new HashSet<>())
                                    .add(target.address()));
                }
            }
        }
        return servers;
    }

    public synchronized void update(Snapshot snapshot) {
        if (snapshot.settings().isEmpty()) {
            return;
        }
        Map<IpAddress, Set<IpAddress>> servers = servers(snapshot);
        if (!servers.isEmpty()) {
            Set<IpAddress> local = new HostView().addresses();
            servers.values().removeIf(addresses -> Collections.disjoint(addresses, local));
        }
        learn(servers.values().stream().flatMap(Set::stream).collect(Collectors.toSet()));
        Map<IpAddress, List<byte[]>> macs = new HashMap<>();
        servers.forEach((vip, addresses) -> macs.put(
                vip,
                addresses.stream().map(knownMacs::get).filter(Objects::nonNull).toList()));
        dataplane.accept(macs);
    }

    private void learn(Set<IpAddress> servers) {
        knownMacs.keySet().retainAll(servers);
        if (servers.isEmpty()) {
            return;
        }
        try (Neighbours table = new Neighbours()) {
            for (Neighbours.Entry entry : table.all()) {
                IpAddress address = IpAddress.ofBytes(entry.address());
                if (entry.mac().length == MAC_BYTES && servers.contains(address)) {
                    knownMacs.put(address, entry.mac());
                }
            }
        }
    }
}
