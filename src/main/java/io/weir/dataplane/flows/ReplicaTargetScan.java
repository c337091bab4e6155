package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.TargetTable;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out which targets the peers' flows use, by scanning the flow table in a background thread. This node must keep
 * a target while a peer has flows to it, even if the target was removed from the configuration.
 */
public final class ReplicaTargetScan implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ReplicaTargetScan.class);

    private static final long MAX_SCAN_AGE_NANOS = Duration.ofSeconds(20).toNanos();

    private final BpfMaps maps;
    private final TargetTable targets;

    /**
     * The targets in this node's BPF map that had no replicated flows at the last scan. Unlike the set of the peers'
     * targets, this set has a bounded size.
     */
    private Optional<Set<Endpoint>> unusedTargets = Optional.empty();

    private Optional<Thread> scan = Optional.empty();
    private long scannedAtNanos;
    private volatile boolean closed;

    public ReplicaTargetScan(BpfMaps maps, TargetTable targets) {
        this.maps = maps;
        this.targets = targets;
    }

    /** Whether any peer has a flow to this target. Returns true when in doubt. */
    public synchronized boolean isUsed(int target) {
        if (FlowCommandAbi.ShadowState.ALL.get(maps.map(MapShape.SHADOW_STATE).get(0)) == 0) {
            return false;
        }
        if (unusedTargets.isPresent() && System.nanoTime() - scannedAtNanos < MAX_SCAN_AGE_NANOS) {
            return targets.find(target)
                    .map(ReplicaTargetScan::withoutZone)
                    .filter(endpoint -> !unusedTargets.get().contains(endpoint))
                    .isPresent();
        }
        if (!closed && scan.filter(Thread::isAlive).isEmpty()) {
            scan = Optional.of(
                    Thread.ofPlatform().daemon().name("weir-shadow-targets").start(this::scan));
        }
        return true;
    }

    private static Endpoint withoutZone(Endpoint target) {
        return new Endpoint(target.address(), Optional.empty(), target.port());
    }

    private void scan() {
        Set<Endpoint> unused = new HashSet<>();
        try {
            targets.read().values().forEach(endpoint -> unused.add(withoutZone(endpoint)));
            removeUsed(maps.map(MapShape.FLOWS), unused, () -> closed);
        } catch (RuntimeException e) {
            LOG.warn("cannot read the targets of peers' connections: {}", e.toString());
            return;
        }
        synchronized (this) {
            unusedTargets = Optional.of(unused);
            scannedAtNanos = System.nanoTime();
        }
    }

    static void removeUsed(BpfMap flows, Set<Endpoint> targets, BooleanSupplier isStopped) {
        FlowTable.walkRecords(flows, stored -> {
            if (stored.state() == FlowState.SHADOWED) {
                Flow.Peer target = stored.target();
                targets.remove(new Endpoint(target.address(), Optional.empty(), target.port()));
                targets.remove(new Endpoint(target.address(), Optional.empty(), 0)); // port 0 matches any port
            }
            return !isStopped.getAsBoolean();
        });
    }

    /** Waits until a running scan has stopped using the maps. */
    @Override
    public void close() {
        closed = true;
        Optional<Thread> last;
        synchronized (this) {
            last = scan;
        }
        last.ifPresent(thread -> Interrupts.await(thread::join));
    }
}
