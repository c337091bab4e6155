// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.linux.files.LineFile;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that lists the addresses that the VRRP master must have: the on-link VIPs and source addresses. Each line is
 * {@code ADDRESS/BITS INTERFACE}. keepalived runs the script {@code weir-vips} to add and remove the addresses. The
 * file outlives this process, so a failover needs no JVM.
 */
public final class VipFile {

    private static final Logger LOG = LoggerFactory.getLogger(VipFile.class);
    private static final Duration INTERVAL = Duration.ofMillis(500);

    private final LineFile file;
    private final Supplier<Snapshot> snapshots;
    private final Supplier<Set<String>> nodes;
    private final RetainedAddresses retained;

    /** @param nodes supplies the fixed addresses of the cluster's nodes, which keepalived must never move */
    public VipFile(
            Path pinPath,
            Supplier<Snapshot> snapshots,
            Supplier<Set<String>> nodes,
            RetainedAddresses.FlowScan flows,
            RetainedAddresses.ReplicaSourceHistory sources) {
        this.file = RuntimeFile.VIPS.of(pinPath);
        this.snapshots = snapshots;
        this.nodes = nodes;
        List<IpAddress> previouslyListed = file.lines().stream()
                .flatMap(line -> IpAddress.tryParse(line.split("/", 2)[0]).stream())
                .toList();
        this.retained = new RetainedAddresses(previouslyListed, flows, sources, System.nanoTime());
    }

    public void start(Scheduler scheduler) {
        Runnable update = () -> file.update(lines(), "new VIPs do not reach keepalived");
        try {
            update.run();
        } catch (RuntimeException e) {
            LOG.debug("cannot list the VIPs yet; the scheduler retries", e);
        }
        scheduler.every("vips", INTERVAL, update);
        // A separate task scans the flow table, so that a long scan does not delay a new VIP.
        scheduler.every("old-sources", INTERVAL, () -> retained.scanIfDue(System.nanoTime()));
    }

    /** Returns the source addresses that were removed from the configuration, but that connections still use. */
    public Set<IpAddress> removedSourcesInUse() {
        return retained.inUse();
    }

    private List<String> lines() {
        Desired desired = snapshots.get().desired().orElse(null);
        if (desired == null || desired.settings().control().vrrpNotifyFifo().isEmpty()) {
            return List.of();
        }
        HostAddresses host = HostAddresses.read();
        Set<String> nodeAddresses = nodes.get();
        Set<IpAddress> vips = desired.proxies().stream()
                .flatMap(proxy -> proxy.listen().addresses().stream())
                .collect(Collectors.toSet());
        return retained.update(floatingIps(desired, nodeAddresses).collect(Collectors.toSet()), vips).stream()
                .filter(address -> !nodeAddresses.contains(address.toString()))
                .flatMap(address -> host.linkOf(address).stream().map(link -> Cidr.of(address) + " " + link))
                .toList();
    }

    /** Returns the VIPs and NAT source addresses, except those tied to one host, such as the IPs in {@code nodes}. */
    public static Stream<IpAddress> floatingIps(Desired desired, Set<String> nodes) {
        return desired.proxies().stream()
                .flatMap(proxy -> Stream.concat(
                        proxy.listen().addresses().stream(), proxy.sourceAddresses(desired.settings()).stream()))
                .distinct()
                .sorted()
                .filter(address ->
                        !nodes.contains(address.toString()) && !address.isLinkLocal() && !address.isLoopback());
    }
}
