// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.VipFile;
import io.weir.policy.VipRole;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Selects the VIPs and source addresses that this node owns. They depend on the node's role:
 *
 * <ul>
 * <li>Standalone, or master of all VRRP instances: all addresses, even routed VIPs that are on no interface.
 * <li>Master of only some VRRP instances: the addresses on this host's interfaces.
 * <li>Unknown role (a peer exists, but no {@code :vrrp-notify-fifo}): the addresses on this host's interfaces.
 * <li>Any other role: no addresses.
 * </ul>
 */
public final class MasterAddresses {

    private final Supplier<Map<String, VipRole>> roles;
    private final BooleanSupplier hasVrrpSocket;
    private final Supplier<HostAddresses> host;
    private final Supplier<Set<String>> nodeAddresses;
    private final Supplier<Set<IpAddress>> removedSources;
    private final long startMs;

    /** Whether a VRRP daemon was ever seen on this host. If so, this node is assumed to have a peer. */
    private boolean hasSeenVrrp;

    /**
     * @param hasVrrpSocket whether a VRRP daemon runs on this host
     * @param nodeAddresses supplies the fixed addresses of the cluster's nodes, which never move
     * @param removedSources supplies the removed source addresses that connections still use
     * @param startMs the time at which the node started, in milliseconds since 1970
     */
    public MasterAddresses(
            Supplier<Map<String, VipRole>> roles,
            BooleanSupplier hasVrrpSocket,
            Supplier<HostAddresses> host,
            Supplier<Set<String>> nodeAddresses,
            Supplier<Set<IpAddress>> removedSources,
            long startMs) {
        this.startMs = startMs;
        this.roles = roles;
        this.hasVrrpSocket = hasVrrpSocket;
        this.host = host;
        this.nodeAddresses = nodeAddresses;
        this.removedSources = removedSources;
    }

    List<IpAddress> of(Desired desired) {
        ControlPlane control = desired.settings().control();
        boolean isVrrpRunning = hasVrrpSocket.getAsBoolean();
        hasSeenVrrp |= isVrrpRunning;
        // keepalived has stopped, so this node is not the master, even if it still has the VIPs.
        if (hasSeenVrrp && !isVrrpRunning) {
            return List.of();
        }
        if (control.vrrpNotifyFifo().isEmpty()) {
            return select(desired, !hasSeenVrrp && !control.cluster().enabled());
        }
        Collection<VipRole> allRoles = roles.get().values();
        // A role saved before Weir started may be stale. Trust it only if keepalived is running.
        long masters = allRoles.stream()
                .filter(role -> role instanceof VipRole.Master && (isVrrpRunning || role.since() >= startMs))
                .count();
        return masters == 0 ? List.of() : select(desired, masters == allRoles.size());
    }

    private List<IpAddress> select(Desired desired, boolean ownsAll) {
        Set<String> nodes = nodeAddresses.get();
        Stream<IpAddress> floating = Stream.concat(
                        VipFile.floatingIps(desired, nodes),
                        removedSources.get().stream().filter(address -> !nodes.contains(address.toString())))
                .distinct()
                .sorted();
        return (ownsAll ? floating : floating.filter(host.get()::has)).toList();
    }
}
