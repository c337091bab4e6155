// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.linux.KernelException;
import io.weir.linux.net.Neighbours;
import io.weir.model.IpAddress;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prevents a gap of one second in the traffic to on-link IPv6 clients after a failover.
 *
 * <p>keepalived adds an IPv6 VIP without duplicate address detection. Linux then uses the VIP at once as the source of
 * neighbour solicitations, but adds the VIP's local route only later, from a kernel thread. On a busy host that takes
 * milliseconds, during which the kernel forwards or drops the clients' answers. The kernel's own retry comes a second later.
 */
public final class NeighbourSolicitations {

    private static final Logger LOG = LoggerFactory.getLogger(NeighbourSolicitations.class);

    private NeighbourSolicitations() {}

    /** Call this when the kernel reports a new IPv6 address. The report coincides with the address's local route. */
    public static void repeatUnanswered() {
        try (Neighbours table = new Neighbours()) {
            for (Neighbours.Entry entry : table.all()) {
                IpAddress address = IpAddress.ofBytes(entry.address());
                // Skip managed and learned entries, because restartResolution() would clear those flags.
                if (entry.isIncomplete()
                        && address.family() == IpAddress.Family.V6
                        && !entry.isManaged()
                        && !entry.isLearned()) {
                    restart(table, entry.interfaceIndex(), address);
                }
            }
        }
    }

    private static void restart(Neighbours table, int interfaceIndex, IpAddress address) {
        try {
            table.restartResolution(interfaceIndex, address.bytes());
        } catch (KernelException e) {
            // The interface was probably just deleted. In any other case, the next packet starts the resolution.
            LOG.debug("{} on interface {}: {}", address, interfaceIndex, e.getMessage());
        }
    }
}
