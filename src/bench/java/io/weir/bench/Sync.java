package io.weir.bench;

import io.weir.dataplane.flows.KernelReplicaTable;
import io.weir.flow.FlowKind;
import io.weir.flow.FlowRecord;
import io.weir.flow.OwnFlows;
import io.weir.flow.PeerLink;
import io.weir.flow.ReplicationStatus;
import io.weir.flow.ReplicationThread;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Measures flow replication between two nodes: the time to copy a whole flow table, and the lag per new flow. */
final class Sync implements Part {

    private static final int FLOWS = 1_000_000;

    /** The interval between two polls for data path events. */
    private static final long POLL_INTERVAL_NANOS = 2_000_000;

    private static final NodeId FIRST_ID = new NodeId("lb-1");
    private static final NodeId SECOND_ID = new NodeId("lb-2");
    private static final String WEIR = "weir";
    private static final Map<Integer, String> PROXIES = Map.of(0, "web");
    private static final long TIMEOUT_NANOS = Duration.ofMinutes(2).toNanos();

    @Override
    public String name() {
        return "sync";
    }

    @Override
    public String description() {
        return "two nodes in this process, each with tables of its own in the kernel, and a frame queue in each direction instead of"
                + " a network. Lag: from the time of an event (events are polled every 2 ms) until the peer has"
                + " confirmed that the flow is in its kernel.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws Exception {
        try (Router router = new Router()) {
            router.callIn(Router.BALANCER, () -> {
                try (Driver driver = new Driver();
                        WeirTables first = WeirTables.withPeers(FLOWS, router.linkInfo(driver));
                        WeirTables second = WeirTables.withPeers(FLOWS, router.linkInfo(driver))) {
                    measureLag(first, second, effort, rows);
                    first.installFlows(Addresses.V4, FLOWS, driver.jiffies());
                    measureFullSync(first, second, effort, rows);
                }
                return true;
            });
        }
    }

    /** Two nodes that replicate their flows to each other. */
    private static final class NodePair implements AutoCloseable {
        private final KernelReplicaTable firstReplicas;
        private final KernelReplicaTable secondReplicas;
        private final ReplicationThread first;
        private final ReplicationThread second;
        private final Pipe toSecond;
        private final Pipe toFirst;
        private int opened;

        NodePair(WeirTables firstTables, WeirTables secondTables) {
            firstReplicas = firstTables.replicas(PROXIES);
            secondReplicas = secondTables.replicas(PROXIES);
            firstReplicas.removeAll(SECOND_ID); // removes the flows left by an earlier measurement
            secondReplicas.removeAll(FIRST_ID);
            first = start(FIRST_ID, firstTables.ownFlows(PROXIES), firstReplicas);
            second = start(SECOND_ID, secondTables.ownFlows(PROXIES), secondReplicas);
            toSecond = new Pipe(FIRST_ID, SECOND_ID, second);
            toFirst = new Pipe(SECOND_ID, FIRST_ID, first);
        }

        private static ReplicationThread start(NodeId id, OwnFlows own, KernelReplicaTable replicas) {
            return ReplicationThread.start(id, own, replicas, Duration.ofSeconds(10));
        }

        void connect() {
            first.up(toSecond);
            second.up(toFirst);
        }

        boolean isSynced(NodeId peer, ReplicationThread node) {
            ReplicationStatus.Peer status = node.status().peers().get(peer);
            return status != null && status.told() && status.inSync();
        }

        void await(String description, BooleanSupplier condition) {
            long deadline = System.nanoTime() + TIMEOUT_NANOS;
            while (!condition.getAsBoolean()) {
                if (System.nanoTime() > deadline) {
                    throw new IllegalStateException(
                            "timed out waiting until " + description + ": " + first.status() + " " + second.status());
                }
                LockSupport.parkNanos(POLL_INTERVAL_NANOS);
            }
        }

        /**
         * Simulates new connections at the given rate. Like a real node, it passes them to the replication thread in
         * batches.
         */
        void openFlows(int perSecond, BooleanSupplier isDone) {
            long intervalNanos = 1_000_000_000L / perSecond;
            long next = System.nanoTime();
            while (!isDone.getAsBoolean()) {
                LockSupport.parkNanos(POLL_INTERVAL_NANOS);
                for (long now = System.nanoTime(); next <= now; next += intervalNanos) {
                    first.opened(flow(opened++), next);
                }
            }
        }

        @Override
        public void close() {
            toSecond.close();
            toFirst.close();
            first.close();
            second.close();
        }
    }

    /** A link that delivers frames in order on its own thread. */
    private static final class Pipe implements PeerLink, AutoCloseable {
        private final NodeId to;
        private final BlockingQueue<byte[]> frames = new ArrayBlockingQueue<>(64);
        private final Thread thread;
        private volatile boolean closed;

        Pipe(NodeId from, NodeId to, ReplicationThread node) {
            this.to = to;
            this.thread = Thread.ofPlatform().daemon().start(() -> {
                while (!closed) {
                    try {
                        byte[] frame = frames.poll(50, TimeUnit.MILLISECONDS);
                        if (frame != null) {
                            node.frame(from, frame);
                        }
                    } catch (InterruptedException interrupted) {
                        return;
                    }
                }
            });
        }

        @Override
        public NodeId peer() {
            return to;
        }

        @Override
        public boolean readsCloseFlags() {
            return true;
        }

        @Override
        public FlowKind newestKind() {
            return FlowKind.NEWEST;
        }

        @Override
        public boolean offer(byte[] frame) {
            return frames.offer(frame);
        }

        @Override
        public void close() {
            closed = true;
            thread.interrupt();
        }
    }

    private static FlowRecord flow(int number) {
        return new FlowRecord(
                Protocol.TCP,
                new Flow.Peer(
                        new IpAddress(IpAddress.Family.V4, 0, 0x0b000000L + number / 50_000), 1024 + number % 50_000),
                new Flow.Peer(IpAddress.ofBytes(Addresses.V4.vip()), Addresses.VIP_PORT),
                new Endpoint(IpAddress.ofBytes(Addresses.V4.target()), Optional.empty(), Addresses.TARGET_PORT),
                "web",
                Duration.ZERO,
                Duration.ZERO);
    }

    private static void measureLag(WeirTables first, WeirTables second, Effort effort, Consumer<Row> rows) {
        for (int perSecond : new int[] {50, 10_000}) {
            try (NodePair pair = new NodePair(first, second)) {
                pair.connect();
                pair.await(
                        "both are in sync",
                        () -> pair.isSynced(SECOND_ID, pair.first) && pair.isSynced(FIRST_ID, pair.second));
                pair.openFlows(perSecond, elapsed(Duration.ofSeconds(1))); // warms up the JIT compiler
                long end = System.nanoTime()
                        + Duration.ofSeconds(10L * effort.loadSeconds()).toNanos();
                pair.openFlows(perSecond, () -> System.nanoTime() > end);
                pair.await("all is acknowledged", () -> pair.first.status().unprotected() == 0);
                ReplicationStatus status = pair.first.status();
                rows.accept(Row.of(
                        "lag at " + perSecond + " connections/s, median", "ms", WEIR, millis(status.lagMedian())));
                Row row =
                        Row.of("lag at " + perSecond + " connections/s, 99 of 100", "ms", WEIR, millis(status.lag99()));
                // At 50 connections/s, the replication lag comes mostly from the polling interval. At higher rates,
                // it depends on the machine's speed.
                rows.accept(row.withGoal(
                        perSecond == 50
                                ? new Timer("polling interval", POLL_INTERVAL_NANOS / 1e6)
                                        .atMost(WEIR, row.median(WEIR), 5)
                                : MemoryLatency.measure().millisAtMost(WEIR, row.median(WEIR), 620_000)));
            }
        }
    }

    private static BooleanSupplier elapsed(Duration time) {
        long end = System.nanoTime() + time.toNanos();
        return () -> System.nanoTime() > end;
    }

    private static double millis(Duration time) {
        return time.toNanos() / 1e6;
    }

    private static void measureFullSync(WeirTables first, WeirTables second, Effort effort, Consumer<Row> rows) {
        double[] seconds = new double[effort.bulkRounds()];
        double[] megabytes = new double[seconds.length];
        double[] lags = new double[seconds.length];
        for (int round = 0; round < seconds.length; round++) {
            double before = usedMegabytes();
            try (NodePair pair = new NodePair(first, second)) {
                long start = System.nanoTime();
                pair.connect();
                pair.openFlows(
                        1_000, () -> pair.isSynced(SECOND_ID, pair.first) && pair.isSynced(FIRST_ID, pair.second));
                seconds[round] = (System.nanoTime() - start) / 1e9;
                if (pair.secondReplicas.size() < FLOWS) {
                    throw new IllegalStateException("only " + pair.secondReplicas.size() + " flows are replicated");
                }
                lags[round] = millis(pair.first.status().lag99());
                megabytes[round] = usedMegabytes() - before;
            }
        }
        Row fullSync = Row.of(FLOWS + " flows to a new peer, at 1,000 new connections/s", "s", WEIR, seconds);
        rows.accept(
                fullSync.withGoal(MemoryLatency.measure().atMost("a flow", 1e9 * fullSync.median(WEIR) / FLOWS, 93)));
        rows.accept(Row.of("lag meanwhile, 99 of 100", "ms", WEIR, lags));
        Row heap = Row.of("heap of both nodes then", "MB", WEIR, megabytes);
        rows.accept(heap.withGoal(Goal.atMost("both", heap.median(WEIR), 64)));
    }

    /** The heap in use after a garbage collection. */
    private static double usedMegabytes() {
        Runtime runtime = Runtime.getRuntime();
        runtime.gc();
        return (runtime.totalMemory() - runtime.freeMemory()) / 1e6;
    }
}
