package io.weir.node.state;

import io.weir.cluster.SharedFacts;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.engine.loop.Engine;
import io.weir.linux.KernelFile;
import io.weir.model.Desired;
import io.weir.model.Interrupts;
import io.weir.model.IpAddress;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the state of targets and interfaces across restarts. A background thread writes the files, so a slow disk does
 * not stall the node.
 */
public final class StateStore implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(StateStore.class);

    private static final Duration MAX_WAIT = Duration.ofSeconds(1);

    /** The longest time that an operator's command waits for its change to be saved to the state files. */
    private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(5);

    /** Throttles saves. For example, a save that takes 50 ms is followed by a 500 ms pause. */
    private static final int PAUSE_FACTOR = 10;

    private final Engine engine;
    private final Optional<SharedFacts> cluster;
    private final boolean isAdopted;
    private final StateFile stateFile;
    private final StateFile healthFile;
    private final boolean hadHealthFile;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Set<ProxyTarget> inheritedDrains = new HashSet<>();
    private volatile boolean isStarted;
    private State observedState = State.INITIAL;
    private StoredState observed = StoredState.empty();

    /**
     * @param configFile the path of the node's configuration file, if there is one
     * @param isAdopted whether this process took over BPF programs and maps that an earlier process had pinned
     */
    public StateStore(
            Path pinPath, Optional<Path> configFile, boolean isAdopted, Engine engine, Optional<SharedFacts> cluster) {
        this(
                StateDirectory.file("state", pinPath),
                RuntimeFile.HEALTH.path(pinPath),
                origin(configFile, isAdopted),
                engine,
                cluster);
    }

    StateStore(Path stateFile, Path healthFile, StateFile.Origin origin, Engine engine, Optional<SharedFacts> cluster) {
        long now = engine.now();
        StateLines format = new StateLines(System.currentTimeMillis() - now, now);
        this.engine = engine;
        this.cluster = cluster;
        this.isAdopted = origin.isAdopted();
        this.stateFile = new StateFile(stateFile, origin, format);
        this.healthFile = new StateFile(healthFile, origin, format);
        this.hadHealthFile = this.healthFile.exists();
    }

    private static StateFile.Origin origin(Optional<Path> configFile, boolean isAdopted) {
        String bootId = KernelFile.text("/proc/sys/kernel/random/boot_id");
        String file = configFile
                .map(path -> path.toAbsolutePath().normalize().toString())
                .orElse("");
        return new StateFile.Origin(bootId.isEmpty() ? "unknown" : bootId, file, isAdopted);
    }

    /** Whether the pinned BPF maps come from an old Weir version that did not write state files. */
    public boolean isInherited() {
        return isAdopted && !hadHealthFile;
    }

    /**
     * Restores the saved state. Call this before applying the first configuration.
     *
     * @param inherited the BPF maps from which to infer the state, if the previous Weir version wrote no state files
     */
    public void restore(Desired desired, Optional<Image> inherited, Function<String, List<IpAddress>> addresses) {
        StoredState state = stateFile.read();
        state.addAll(healthFile.read());
        if (healthFile.wasUnreadable()) {
            LOG.warn("{} cannot be read: all targets are checked again", healthFile.file.path());
        }
        Set<String> checked = State.checkedProxies(desired);
        inherited.ifPresent(image -> new InheritedWeights(image, desired, state, engine.now()).inferState(addresses));
        state.health().keySet().removeIf(target -> !checked.contains(target.proxy()));
        // After a cold start, such as a reboot, saved "healthy" results may be stale. Discard them.
        state.health().values().removeIf(health -> !isAdopted && health.status() == HealthTrack.Status.HEALTHY);
        if (cluster.isEmpty()) {
            state.drainPeers().clear();
        }
        inheritedDrains.addAll(state.inherited());
        engine.report(state.event());
        cluster.ifPresent(peers -> peers.restore(state.facts(), state.shareable(), state.drainPeers()));
        if (!hadHealthFile) {
            // Create the health file at once. Old Weir versions wrote no such file, so without it the next start could
            // be mistaken for an upgrade.
            healthFile.write(state);
        }
    }

    /** Starts storing each change. Call this after the first configuration has been applied. */
    public void start() {
        isStarted = true;
        // Use a plain thread, because closing a Scheduler could interrupt a write or hang on a blocked disk.
        Thread.ofPlatform().name("weir-state").daemon().start(() -> Interrupts.await(this::storeChanges));
    }

    private void storeChanges() throws InterruptedException {
        long pauseNanos;
        Snapshot snapshot = engine.snapshot();
        do {
            long startNanos = System.nanoTime();
            store();
            pauseNanos = Math.min(PAUSE_FACTOR * (System.nanoTime() - startNanos), MAX_WAIT.toNanos());
            snapshot = engine.awaitAfter(snapshot.generation(), MAX_WAIT);
        } while (!closed.await(pauseNanos, TimeUnit.NANOSECONDS) && !engine.isClosed());
    }

    private synchronized void store() {
        if (!isStarted) {
            return;
        }
        State state = engine.state();

        StoredState persistent = StoredState.persistentPart(
                state, cluster.map(SharedFacts::persistentFacts).orElse(Map.of()));
        inheritedDrains.retainAll(persistent.drains().keySet());
        persistent.inherited().addAll(inheritedDrains);
        if (persistent.equals(StoredState.empty()) && !stateFile.exists()) {
            stateFile.clearFailure(); // there is nothing to store, so an earlier write error no longer matters
        } else {
            stateFile.write(persistent);
        }
        if (state != observedState) { // cache the result, because computing it visits every target
            observed = StoredState.healthPart(state);
            observedState = state;
        }
        // Older Weir versions stored drains in the health file. Overwrite that file last, when the drains are already
        // in the state file, so that a crash cannot lose them.
        healthFile.write(observed);
    }

    public void flush() {
        runWithTimeout(this::store);
    }

    /** Runs the task on its own thread, so that interrupting the caller cannot abort a file write. */
    private static void runWithTimeout(Runnable task) {
        Interrupts.await(() -> {
            if (!Thread.ofVirtual().name("weir-state-flush").start(task).join(FLUSH_TIMEOUT)) {
                LOG.warn("the last change is not stored after {} s: check the disk", FLUSH_TIMEOUT.toSeconds());
            }
        });
    }

    /** Returns why the state cannot be saved, or why it could not be restored at startup; empty if all is well. */
    public Optional<String> problem() {
        return stateFile.problem().or(healthFile::failure);
    }

    /** Stores the final state. If the node failed to start, leaves the state files as they were. */
    @Override
    public void close() {
        closed.countDown();
        if (!isStarted && !hadHealthFile) {
            healthFile.file.remove();
        }
        runWithTimeout(this::storeLast);
    }

    private synchronized void storeLast() {
        store();
        isStarted = false;
    }
}
