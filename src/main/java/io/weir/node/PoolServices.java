// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.dataplane.KernelDataplane;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot;
import io.weir.engine.loop.Engine;
import io.weir.flow.persistence.PersistenceExchange;
import io.weir.model.ProxyOption;
import io.weir.node.checks.ConnectionResets;
import io.weir.node.checks.HealthNotifier;
import io.weir.node.peers.ClusterService;
import io.weir.probe.ProcessReaper;
import java.time.Duration;
import java.util.Optional;

/** Background tasks for targets: session persistence, connection resets and {@code :notify} programs. */
final class PoolServices implements AutoCloseable {

    private static final long SCAN_INTERVAL_MS = 500;

    /** If no proxy uses the session persistence table, expired entries are removed at this longer interval. */
    private static final long IDLE_SCAN_INTERVAL_MS = 60_000;

    /** The minimum pause after a scan of the persistence table, as a multiple of the scan's duration. */
    private static final int PAUSE_FACTOR = 10;

    private final Engine engine;
    private final KernelDataplane dataplane;
    private final PersistenceExchange exchange;
    private final Scheduler scheduler = new Scheduler();
    private final ProcessReaper reaper = new ProcessReaper();
    private final long startMs;
    private long lastScanMs;
    private long minPauseMs;

    private boolean isPersistenceUsed;

    private long lastGeneration = -1;

    PoolServices(Engine engine, KernelDataplane dataplane, Optional<ClusterService> cluster) {
        this.engine = engine;
        this.dataplane = dataplane;
        this.exchange = new PersistenceExchange(dataplane.persistence());
        this.startMs = engine.now();
        this.lastScanMs = startMs;
        cluster.ifPresent(peers -> peers.membership().sharePersistence(exchange));
    }

    /** Call this after the first configuration has been applied. */
    void start() {
        scheduler.loop("notify", new HealthNotifier(engine, startMs, reaper)::notifyChanges);
        scheduler.loop("resets", new ConnectionResets(engine, dataplane, dataplane.counters())::awaitAndReset);
        scheduler.every("persistence", Duration.ofMillis(100), this::tick);
    }

    private void tick() {
        Snapshot snapshot = engine.snapshot();
        if (snapshot.generation() != lastGeneration) {
            lastGeneration = snapshot.generation();
            isPersistenceUsed = snapshot.proxies().stream()
                    .anyMatch(status -> status.proxy()
                            .option(ProxyOption.STORED_PERSISTENCE)
                            .isPresent());
        }
        long now = engine.now();
        if (now - lastScanMs < Math.max(minPauseMs, isPersistenceUsed ? SCAN_INTERVAL_MS : IDLE_SCAN_INTERVAL_MS)) {
            exchange.flush();
            return;
        }
        lastScanMs = now;
        exchange.runRound(engine::now);
        minPauseMs = PAUSE_FACTOR * (engine.now() - now);
    }

    @Override
    public void close() {
        scheduler.close();
        reaper.close();
    }
}
