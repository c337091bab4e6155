// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.api.Persistence;
import io.weir.dataplane.KernelDataplane;
import io.weir.engine.loop.Engine;
import io.weir.flow.persistence.PersistenceExchange;
import io.weir.model.ProxyOption;
import io.weir.node.checks.ConnectionResets;
import io.weir.node.checks.HealthNotifier;
import io.weir.node.host.OpenResources;
import io.weir.node.operations.StoredClients;
import io.weir.node.peers.ClusterService;
import io.weir.stats.DataPathCounts;
import io.weir.stats.TargetLoads;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The parts of a node that look after its pools beside the engine: stored clients, resets and notifications. */
final class PoolServices implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PoolServices.class);

    private static final long TICK_MS = 100;
    private static final long ROUND_MS = 500;

    /** Without a proxy that stores clients, only what an earlier one has left must expire. */
    private static final long IDLE_ROUND_MS = 60_000;

    /** A round is followed by a pause so many times as long, which matters with a large table. */
    private static final int REST = 10;

    private final Engine engine;
    private final KernelDataplane dataplane;
    private final PersistenceExchange exchange;
    private final OpenResources parts = new OpenResources();
    private final long started;
    private long lastRound;
    private long rest;

    PoolServices(Engine engine, KernelDataplane dataplane, Optional<ClusterService> cluster) {
        this.engine = engine;
        this.dataplane = dataplane;
        this.exchange = new PersistenceExchange(dataplane.persistence());
        this.started = engine.now();
        this.lastRound = started;
        cluster.ifPresent(peers -> peers.membership().sharePersistence(exchange));
    }

    /** Call this when the first configuration is in force. */
    void start(DataPathCounts counts) {
        parts.add(new HealthNotifier(engine, started), HealthNotifier::close);
        parts.add(new ConnectionResets(engine, dataplane, counts), ConnectionResets::close);
        var _ = parts.add(
                        Executors.newSingleThreadScheduledExecutor(Thread.ofPlatform()
                                .name("weir-persistence")
                                .daemon()
                                .factory()),
                        ScheduledExecutorService::close)
                .scheduleWithFixedDelay(this::tick, TICK_MS, TICK_MS, TimeUnit.MILLISECONDS);
    }

    private void tick() {
        try {
            boolean isUsed = engine.snapshot().proxies().stream()
                    .anyMatch(status -> status.proxy()
                            .option(ProxyOption.STORED_PERSISTENCE)
                            .isPresent());
            long now = engine.now();
            if (now - lastRound < Math.max(rest, isUsed ? ROUND_MS : IDLE_ROUND_MS)) {
                exchange.flush();
                return;
            }
            lastRound = now;
            exchange.round(engine::now);
            rest = REST * (engine.now() - now);
        } catch (RuntimeException failed) {
            LOG.warn("stored clients are not exchanged in this round: {}", failed.toString());
        }
    }

    Persistence persistence() {
        return new StoredClients(dataplane.persistence(), engine::snapshot);
    }

    TargetLoads loads() {
        return dataplane.loads();
    }

    @Override
    public void close() {
        parts.close();
    }
}
