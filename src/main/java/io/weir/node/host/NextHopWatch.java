package io.weir.node.host;

import io.weir.dataplane.host.NextHopNeighbours;
import io.weir.engine.Scheduler;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.NetworkLink;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Endpoint;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the kernel's ARP and NDP entries fresh for all next hops: on-link targets, and the gateways to targets and
 * clients. A changed MAC address is noticed within half a minute.
 *
 * <p>If this process stops, Linux 5.16 or newer continues to refresh the entries by itself, but can take a minute to
 * notice a change. Older kernels do not refresh them.
 */
public final class NextHopWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(NextHopWatch.class);

    private static final int POLL_SECONDS = 15;

    /** Limits CPU use on huge routing tables: a scan that takes 1 s is followed by a pause of 20 s. */
    private static final int PAUSE_FACTOR = 20;

    private static final long MIN_PAUSE_MS = 200;

    private final NextHopNeighbours neighbours;
    private final Semaphore changes = new Semaphore(0);
    private final Scheduler scheduler = new Scheduler();
    private volatile Set<Endpoint> targets = Set.of();
    private volatile boolean hasTargets;

    /** Routes are not scanned until {@link #requestScan} is first called. */
    public NextHopWatch(Path pinPath) {
        this.neighbours = new NextHopNeighbours(pinPath);
        scheduler.loop("next-hops", this::awaitAndScan);
    }

    /** Requests a new check of the next hops, because targets, links, routes or neighbours have changed. */
    public void requestScan(Set<Endpoint> newTargets) {
        targets = newTargets;
        hasTargets = true;
        changes.release();
    }

    private void awaitAndScan() throws InterruptedException {
        if (changes.tryAcquire(POLL_SECONDS, TimeUnit.SECONDS) || hasTargets) {
            changes.drainPermits();
            long start = System.nanoTime();
            scan();
            long elapsedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
            Thread.sleep(Math.max(MIN_PAUSE_MS, elapsedMs * PAUSE_FACTOR));
        }
    }

    private void scan() {
        try {
            NextHops hops = new NextHops(targets, NetworkInterfaces.all());
            RoutingTable.forEach(hops::add);
            Set<Integer> links = NetworkLink.all().stream()
                    .filter(link -> link.isUp() && link.hardwareType() == NetworkInterfaces.ARPHRD_ETHER)
                    .map(NetworkLink::index)
                    .collect(Collectors.toSet());
            neighbours.keepResolved(hops.all().stream()
                    .filter(hop -> links.contains(hop.interfaceIndex()))
                    .collect(Collectors.toSet()));
        } catch (RuntimeException e) {
            LOG.warn("cannot resolve the MAC addresses of next hops, trying again: {}", e.toString());
        }
    }

    @Override
    public void close() {
        scheduler.close();
    }
}
