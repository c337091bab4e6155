package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.TargetTable;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import java.lang.foreign.Arena;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the targets of peers' flows, because a removed target is still needed for those. A thread of its own walks over
 * the whole flow table, and only while somebody asks.
 */
public final class ShadowTargets implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ShadowTargets.class);

    /** Older results are not used. */
    private static final long FRESH_NANOS = Duration.ofSeconds(20).toNanos();

    private final Function<String, BpfMap> maps;
    private final TargetTable targets;
    private final LongSupplier nanos;

    /** Targets without shadows. Limited by the number of targets, whatever peers send. */
    private Optional<Set<Endpoint>> idle = Optional.empty();

    private Optional<Thread> walk = Optional.empty();
    private long walked;
    private volatile boolean closed;

    /**
     * @param maps the maps by name; they stay the caller's
     * @param targets the targets to check; one that is added later counts as used
     * @param nanos of a clock that only goes forward
     */
    public ShadowTargets(Function<String, BpfMap> maps, TargetTable targets, LongSupplier nanos) {
        this.maps = maps;
        this.targets = targets;
        this.nanos = nanos;
    }

    /** Whether a peer's flow used this target a moment ago. True as long as this is unknown. */
    public synchronized boolean has(int target) {
        if (isEmpty()) {
            return false;
        }
        if (idle.isPresent() && nanos.getAsLong() - walked < FRESH_NANOS) {
            return targets.at(target)
                    .map(ShadowTargets::zoneless)
                    .filter(endpoint -> !idle.get().contains(endpoint))
                    .isPresent();
        }
        if (!closed && walk.filter(Thread::isAlive).isEmpty()) {
            walk = Optional.of(
                    Thread.ofPlatform().daemon().name("weir-shadow-targets").start(this::walk));
        }
        return true;
    }

    private static Endpoint zoneless(Endpoint target) {
        return new Endpoint(target.address(), Optional.empty(), target.port());
    }

    private boolean isEmpty() {
        try (Arena arena = Arena.ofConfined()) {
            return FlowCommandAbi.ShadowState.ALL.get(
                            maps.apply(MapShape.SHADOW_STATE).element(arena))
                    == 0;
        }
    }

    private void walk() {
        Set<Endpoint> unmet = new HashSet<>();
        try {
            targets.read().values().forEach(endpoint -> unmet.add(zoneless(endpoint)));
            FlowTable.walkRecords(maps.apply(MapShape.FLOWS), stored -> {
                if (stored.state() == FlowState.SHADOWED) {
                    Flow.Peer target = stored.target();
                    unmet.remove(new Endpoint(target.address(), Optional.empty(), target.port()));
                    unmet.remove(new Endpoint(target.address(), Optional.empty(), 0)); // may be its as well
                }
                return !closed;
            });
        } catch (RuntimeException failed) {
            LOG.warn("the targets of peers' connections were not read: {}", failed.toString());
            return;
        }
        synchronized (this) {
            idle = Optional.of(unmet);
            walked = nanos.getAsLong();
        }
    }

    /** Returns when the maps are no longer in use. */
    @Override
    public void close() {
        closed = true;
        Optional<Thread> last;
        synchronized (this) {
            last = walk;
        }
        last.ifPresent(thread -> {
            try {
                thread.join();
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
            }
        });
    }
}
