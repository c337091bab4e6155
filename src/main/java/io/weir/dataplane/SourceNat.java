// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Sizes;
import io.weir.dataplane.host.DelayInterfaces;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.RoutesToTargets;
import io.weir.dataplane.host.Sysctls;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.ConfigTables;
import io.weir.dataplane.maps.PortIndex;
import io.weir.engine.image.ServiceOptions;
import io.weir.linux.KernelException;
import io.weir.linux.net.InterfaceAddresses;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.stats.TrackedFlows;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets up source NAT on first use: the source port range, the index of ports in use, and the routes to targets. Direct
 * server return also uses this class, but only for the routes. The setup lasts until the data path is removed.
 */
final class SourceNat {

    private static final Logger LOG = LoggerFactory.getLogger(SourceNat.class);

    private static final int FIRST_PORT = 1024;
    private static final int PORT_COUNT = 65_536 - FIRST_PORT;

    /** If fewer ports than this are available for NAT, Weir reserves more. */
    private static final int MIN_PORTS = 16_384;

    private static final PortRange RESERVED = new PortRange(32_768, PortRange.MAX_PORT);

    private final BpfObjects objects;
    private final ConfigTables tables;
    private final Sizes sizes;
    private final HostRecord record;
    private final Sysctls sysctls;

    /** The targets by index. Empty until {@link #startRouting} is called. */
    private final Map<Integer, Endpoint> targets = new HashMap<>();

    /** Caches the local source address that is used to reach each target. The key is the target's index. */
    private final Map<Integer, IpAddress> localSources = new HashMap<>();

    /** This host's subnets. They are read once per configuration change, instead of once for each added target. */
    private Optional<List<Cidr>> networks = Optional.empty();

    private boolean isRouting;
    private boolean hasPorts;

    /** Whether any listener translates between IPv4 and IPv6. If so, even local targets need a NAT source address. */
    private boolean crossesFamilies;

    SourceNat(BpfObjects objects, ConfigTables tables, Sizes sizes, HostRecord record) {
        this.objects = objects;
        this.tables = tables;
        this.sizes = sizes;
        this.record = record;
        this.sysctls = new Sysctls(record, LOG::info);
    }

    /**
     * Records whether a listener translates between IPv4 and IPv6, which affects the routes to local targets. After a
     * restart, call this for every listener before calling {@link #startRouting}.
     */
    synchronized void updateCrossFamily(ServiceOptions options) {
        if (options.has(ServiceOptions.Flag.CROSS_FAMILY) && !crossesFamilies) {
            crossesFamilies = true;
            writeRoutes(targets);
        }
    }

    synchronized void prepareFor(ServiceOptions options) {
        updateCrossFamily(options);
        if (options.has(ServiceOptions.Flag.FULL_NAT) || options.has(ServiceOptions.Flag.HAIRPIN)) {
            start();
        } else if (options.has(ServiceOptions.Flag.DSR)) {
            startRouting();
        }
    }

    synchronized void start() {
        if (!hasPorts) {
            choosePorts();
            startRouting();
            PortIndex.create(objects, sizes);
            hasPorts = true;
        }
    }

    /**
     * Creates the index of NAT source ports. Even a node without full NAT listeners needs the index, if its peers
     * replicate full NAT flows to it.
     */
    synchronized void createPortIndex() {
        try {
            PortIndex.create(objects, sizes);
        } catch (KernelException e) {
            LOG.warn(
                    "cannot create the index of source ports, so peers' full NAT connections are not replicated here: {}; free memory, or lower :max-connections",
                    e.getMessage());
        }
    }

    /** Starts tracking the route and the NAT source address of each target. */
    synchronized void startRouting() {
        if (!isRouting) {
            targets.putAll(tables.targets().read());
            refresh();
            isRouting = true;
        }
    }

    synchronized void addTarget(int index, Endpoint target) {
        if (isRouting) {
            targets.put(index, target);
            networks = networks.or(() -> Optional.of(RoutesToTargets.readNetworks()));
            writeRoutes(Map.of(index, target));
        }
    }

    /** Call this after all writes of a configuration change. */
    synchronized void changeCompleted() {
        networks = Optional.empty();
    }

    synchronized void removeTarget(int index) {
        targets.remove(index);
        localSources.remove(index);
    }

    /**
     * Deletes the UDP flows whose NAT source address has left this host. These flows no longer work, but would never
     * time out while their clients keep sending.
     *
     * <p>TCP flows are kept, because the address may come back. Linux treats its own TCP connections the same way.
     */
    synchronized void networkChanged(TrackedFlows flows) {
        if (!isRouting) {
            return;
        }
        Set<IpAddress> lostSources = new HashSet<>(localSources.values());
        refresh();
        lostSources.removeAll(Set.copyOf(localSources.values()));
        if (!lostSources.isEmpty()) {
            InterfaceAddresses.all().forEach(own -> lostSources.remove(IpAddress.ofBytes(own)));
        }
        if (!lostSources.isEmpty()) {
            deleteUdpFlowsFrom(lostSources, flows);
        }
    }

    private static void deleteUdpFlowsFrom(Set<IpAddress> sources, TrackedFlows flows) {
        List<Flow> deadFlows = new ArrayList<>();
        flows.walk(tracked -> {
            if (tracked.flow().protocol() == Protocol.UDP
                    && tracked.source().isPresent()
                    && sources.contains(tracked.source().get().peer().address())) {
                deadFlows.add(tracked.flow());
            }
            return true;
        });
        flows.end(deadFlows);
    }

    /** Call this periodically, because the kernel sends no event when ip_local_port_range changes. */
    synchronized void refreshPorts() {
        if (hasPorts) {
            choosePorts();
        }
    }

    private void refresh() {
        networks = Optional.empty();
        refreshPorts();
        writeRoutes(targets);
        tables.settings().writeRouteInterface(DelayInterfaces.ROUTES.openForwarding(record));
    }

    /** Chooses the NAT source ports so that they cannot collide with the kernel's ephemeral ports. */
    private void choosePorts() {
        PortRange local = Sysctls.ephemeralPorts();
        int freePorts = PORT_COUNT - (local.last() - Math.max(local.first(), FIRST_PORT) + 1);
        if (freePorts >= MIN_PORTS) {
            tables.settings().writeSourcePorts(FIRST_PORT + (local.last() + 1 - FIRST_PORT) % PORT_COUNT, freePorts);
            sysctls.releasePorts();
        } else {
            sysctls.reservePorts(RESERVED);
            tables.settings().writeSourcePorts(RESERVED.first(), RESERVED.last() - RESERVED.first() + 1);
        }
    }

    private void writeRoutes(Map<Integer, Endpoint> indexedTargets) {
        try (RoutesToTargets routes = new RoutesToTargets(networks.orElseGet(RoutesToTargets::readNetworks))) {
            indexedTargets.forEach((index, target) -> {
                Optional<RoutesToTargets.Route> route =
                        crossesFamilies ? routes.toLocalOrRemote(target) : routes.to(target);
                route.ifPresent(known -> localSources.put(index, known.source()));
                int source =
                        route.isPresent() ? tables.sources().number(route.get().source()) : FlowAbi.SOURCE_NONE;
                Optional<Cidr> network = route.flatMap(RoutesToTargets.Route::network);
                int networkBits = network.map(Cidr::prefixLength).orElse(0);
                tables.targets().putRoute(index, source, networkBits);
            });
        }
    }
}
