package io.weir.node.state;

import io.weir.cluster.SharedFacts;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.loop.Engine;
import io.weir.linux.KernelFile;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.StateDirectory;
import io.weir.policy.HealthTrack;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the state of a node's targets and interfaces, and restores it in the next process before the first weight is
 * written. Operator decisions and circuits are on disk. Health and recovery are in /run, which a reboot clears. A
 * separate thread writes the files, so that a slow disk never delays the engine.
 */
public final class StateStore implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(StateStore.class);

    private static final Duration MAX_WAIT = Duration.ofSeconds(1);

    /** A command returns after this time even if the disk hangs, because it has already taken effect. */
    private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(5);

    /**
     * After a write, the thread pauses this many times as long as the write took. That matters with thousands of
     * targets.
     */
    private static final int PAUSE_FACTOR = 10;

    private final Engine engine;
    private final Optional<SharedFacts> cluster;
    private final boolean isAdopted;
    private final StateFile decisions;
    private final StateFile observations;
    private final boolean wasKept;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Set<ProxyTarget> inheritedDrains = new HashSet<>();
    private volatile boolean isStarted;

    /**
     * @param configuration the node's file, if it has one
     * @param isAdopted whether a data path was pinned when this process started
     */
    public StateStore(
            Path pinPath,
            Optional<Path> configuration,
            boolean isAdopted,
            Engine engine,
            Optional<SharedFacts> cluster) {
        this(
                StateDirectory.file("state", pinPath),
                RuntimeFile.HEALTH.path(pinPath),
                origin(configuration, isAdopted),
                engine,
                cluster);
    }

    StateStore(
            Path decisions, Path observations, StateFile.Origin origin, Engine engine, Optional<SharedFacts> cluster) {
        long now = engine.now();
        StateLines format = new StateLines(System.currentTimeMillis() - now, now);
        this.engine = engine;
        this.cluster = cluster;
        this.isAdopted = origin.isAdopted();
        this.decisions = new StateFile(decisions, origin, format);
        this.observations = new StateFile(observations, origin, format);
        this.wasKept = this.observations.exists();
    }

    /** Without a boot id, reboots go unnoticed, and only the configuration's path identifies the load balancer. */
    private static StateFile.Origin origin(Optional<Path> configuration, boolean isAdopted) {
        String boot = KernelFile.text("/proc/sys/kernel/random/boot_id");
        String file = configuration
                .map(path -> path.toAbsolutePath().normalize().toString())
                .orElse("");
        return new StateFile.Origin(boot.isEmpty() ? "unknown" : boot, file, isAdopted);
    }

    /** Whether a version without state files left the pinned data path, so that its tables are the only record. */
    public boolean isInherited() {
        return isAdopted && !wasKept;
    }

    /**
     * Restores the stored state in the engine and the cluster. Call it before the first configuration is applied.
     *
     * @param inherited the pinned tables, if {@link #isInherited}
     * @param addresses resolves a host name
     */
    public void restore(Desired desired, Optional<Image> inherited, Function<String, List<IpAddress>> addresses) {
        StoredState state = decisions.read();
        state.addAll(observations.read());
        observations
                .loss()
                .ifPresent(_ -> LOG.warn(
                        "{} cannot be read: all targets are checked anew",
                        observations.file().path()));
        Set<String> checked = desired.proxies().stream()
                .filter(proxy -> proxy.isChecked(desired.settings()))
                .map(Proxy::name)
                .collect(Collectors.toSet());
        inherited.ifPresent(image -> InheritedWeights.explain(image, desired, checked, addresses, state, engine.now()));
        state.health().keySet().removeIf(target -> !checked.contains(target.proxy()));
        // A new data path must not send traffic to a target because of an old check result.
        state.health().values().removeIf(health -> !isAdopted && health.status() == HealthTrack.Status.HEALTHY);
        if (cluster.isEmpty()) {
            state.draining().clear();
        }
        inheritedDrains.addAll(state.inherited());
        engine.tell(state.event());
        cluster.ifPresent(peers -> peers.restore(state.facts(), state.shareable(), state.draining()));
        if (!wasKept) {
            observations.write(state); // if this process dies early, the next must not treat its weights as inherited
        }
    }

    /** Stores each change from now on. Call it when the first configuration is in force. */
    public void start() {
        isStarted = true;
        Thread.ofPlatform().name("weir-state").daemon().start(this::follow);
    }

    private void follow() {
        try {
            long rest;
            Snapshot seen = engine.snapshot();
            do {
                long began = System.nanoTime();
                store();
                rest = Math.min(PAUSE_FACTOR * (System.nanoTime() - began), MAX_WAIT.toNanos());
                seen = engine.awaitAfter(seen.generation(), MAX_WAIT);
            } while (!closed.await(rest, TimeUnit.NANOSECONDS) && !engine.isClosed());
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized void store() {
        if (!isStarted) {
            return;
        }
        State state = engine.state();

        StoredState decided =
                StoredState.decisions(state, cluster.map(SharedFacts::lasting).orElse(Map.of()));
        inheritedDrains.retainAll(decided.drains().keySet());
        decided.inherited().addAll(inheritedDrains);
        if (decided.equals(StoredState.empty()) && !decisions.exists()) {
            decisions.clearFailure(); // a node with nothing to store needs no writable directory
        } else {
            decisions.write(decided);
        }
        // Write this file last: until now it may have held the only copy of inherited drains.
        observations.write(StoredState.observations(state));
    }

    /** Returns when the current state is stored, or when that has failed; see {@link #trouble}. */
    public void flush() {
        runWithTimeout(this::store);
    }

    /**
     * Runs the work on another thread, because interrupting the caller would close the file in the middle of a write.
     */
    private static void runWithTimeout(Runnable work) {
        try {
            if (!Thread.ofVirtual().name("weir-state-flush").start(work).join(FLUSH_TIMEOUT)) {
                LOG.warn("the last change is not stored after {} s: check the disk", FLUSH_TIMEOUT.toSeconds());
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Why state would be lost at a restart, or was lost at this start. */
    public Optional<String> trouble() {
        return decisions.trouble().or(observations::failure);
    }

    /** Stores the final state. After a failed start, leaves the files as they were. */
    @Override
    public void close() {
        closed.countDown();
        if (!isStarted && !wasKept) {
            observations.file().remove();
        }
        runWithTimeout(this::storeLast);
    }

    private synchronized void storeLast() {
        store();
        isStarted = false;
    }
}
