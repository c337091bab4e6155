// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Desired;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lists the addresses that belong on the master, one {@code ADDRESS/BITS INTERFACE} a line: the VIPs and source addresses that neighbours ask
 * for. keepalived's script {@code weir-vips} adds and removes them. The file outlives this process, so a failover needs no JVM.
 */
public final class VipFile implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(VipFile.class);
    private static final Duration INTERVAL = Duration.ofMillis(500);

    private final Path file;
    private final Supplier<Snapshot> snapshots;
    private final Supplier<Set<String>> nodes;
    private final Scheduler scheduler = new Scheduler();
    private Optional<List<String>> written = Optional.empty();
    private boolean hasFailed;

    /** @param nodes the own addresses of the cluster's nodes, which must not move */
    public VipFile(Path pinPath, Supplier<Snapshot> snapshots, Supplier<Set<String>> nodes) {
        this.file = of(pinPath);
        this.snapshots = snapshots;
        this.nodes = nodes;
        update();
        scheduler.every("vips", INTERVAL, this::update);
    }

    private static Path of(Path pinPath) {
        return PinLock.directory()
                .resolve("vips")
                .resolve(String.valueOf(ReadyFile.of(pinPath).getFileName()));
    }

    private void update() {
        try {
            List<String> lines = snapshots
                    .get()
                    .desired()
                    .filter(desired ->
                            desired.settings().control().vrrpNotifyFifo().isPresent())
                    .map(desired -> lines(desired, HostAddresses.read(), nodes.get()))
                    .orElse(List.of());
            if (Files.exists(file) ? !written.equals(Optional.of(lines)) : !lines.isEmpty()) {
                OwnFiles.replace(file, lines, OwnFiles.FOR_ALL);
                written = Optional.of(lines);
            }
            hasFailed = false;
        } catch (IOException | RuntimeException failed) {
            if (!hasFailed) {
                LOG.warn("new VIPs do not reach keepalived until {} can be written: {}", file, failed.toString());
            }
            hasFailed = true;
        }
    }

    /** The /32 that the master has of an address is no network, so both nodes list the same. */
    private static List<String> lines(Desired desired, HostAddresses host, Set<String> nodes) {
        host.networks()
                .removeIf(network ->
                        network.prefixLength() == network.address().family().bits());
        return desired.proxies().stream()
                .flatMap(proxy -> Stream.concat(
                        proxy.listen().addresses().stream(), proxy.sourceAddresses(desired.settings()).stream()))
                .distinct()
                .sorted()
                .filter(address -> !nodes.contains(address.toString()) && !address.isLinkLocal())
                .flatMap(address ->
                        host
                                .linkOf(address)
                                .map(link -> address + "/" + address.family().bits() + " " + link)
                                .stream())
                .toList();
    }

    public static void remove(Path pinPath) {
        try {
            OwnFiles.remove(of(pinPath));
        } catch (IOException failed) {
            LOG.warn("{} stays, although no data path is there any more: {}", of(pinPath), failed.toString());
        }
    }

    /** The file stays. */
    @Override
    public void close() {
        scheduler.close();
    }
}
