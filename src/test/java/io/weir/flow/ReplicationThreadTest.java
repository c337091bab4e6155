package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ReplicationThreadTest {

    private static final NodeId NODE_1 = new NodeId("lb-1");
    private static final NodeId NODE_2 = new NodeId("lb-2");
    private static final int MANY_FLOWS = 100_000;

    private final List<ReplicationThread> threads = new ArrayList<>();
    private final ModelTables peerTables = new ModelTables(System::nanoTime, 2, 1_000);

    @AfterEach
    void closeThreads() {
        threads.forEach(ReplicationThread::close);
    }

    /** A fake flow table with a given number of flows. A scan of the table blocks until the latch opens. */
    private static class FakeFlowTable extends NoFlows {
        private final int flows;
        private final CountDownLatch scanLatch;

        FakeFlowTable(int flows, CountDownLatch scanLatch) {
            this.flows = flows;
            this.scanLatch = scanLatch;
        }

        @Override
        public Scan scan() {
            try {
                scanLatch.await();
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
            return new Scan() {
                @Override
                public boolean next(Consumer<FlowRecord> consumer) {
                    IntStream.range(0, flows).mapToObj(Flows::numbered).forEach(consumer);
                    return false;
                }

                @Override
                public void close() {}
            };
        }

        @Override
        public long count() {
            return flows;
        }
    }

    private ReplicationThread start(NodeId id, OwnFlows own, Replicas replicas) {
        ReplicationThread thread = ReplicationThread.start(id, own, replicas, Duration.ofSeconds(1));
        threads.add(thread);
        return thread;
    }

    private static void link(NodeId from, ReplicationThread fromThread, NodeId to, ReplicationThread toThread) {
        fromThread.up(link(from, to, toThread));
        toThread.up(link(to, from, fromThread));
    }

    /** Returns a link that delivers frames on the sender's thread, and blocks while the receiver's queue is full. */
    private static PeerLink link(NodeId from, NodeId to, ReplicationThread receiver) {
        return new TestLink(to, true, frame -> {
            receiver.frame(from, frame);
            return true;
        });
    }

    @Test
    void flow_events_are_replicated_to_the_peer() {
        ReplicationThread node1 = start(NODE_1, new NoFlows(), new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread node2 = start(NODE_2, new NoFlows(), peerTables);
        link(NODE_1, node1, NODE_2, node2);
        Await.until("the initial sync has been sent", () -> {
            ReplicationStatus.Peer peer = node1.status().peers().get(NODE_2);
            return peer != null && peer.told();
        });

        IntStream.range(0, 1_000).forEach(i -> node1.opened(Flows.numbered(i), System.nanoTime()));
        IntStream.range(0, 400).forEach(i -> node1.closed(Flows.numbered(i), System.nanoTime()));

        Await.until("the peer has 600 replicas", () -> node2.status().shadows() == 600);
        Await.until("all flows are replicated", () -> node1.status().unprotected() == 0);
        Await.until("the lag is known", () -> node1.status().lagMedian().isPositive());
    }

    @Test
    void waitIfSyncing_waits_for_the_flows_of_a_connected_peer_and_ends_when_they_have_arrived() throws Exception {
        CountDownLatch scanLatch = new CountDownLatch(1);
        ReplicationThread node1 =
                start(NODE_1, new FakeFlowTable(500, scanLatch), new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread node2 = start(NODE_2, new NoFlows(), peerTables);
        assertThat(node2.waitIfSyncing(Duration.ofDays(1))).as("without a peer").isFalse();
        link(NODE_1, node1, NODE_2, node2);
        Await.until("the peer's flows are missing", () -> !node2.status().inSync());
        assertThat(node2.waitIfSyncing(Duration.ofMillis(1)))
                .as("after the limit")
                .isTrue();

        FutureTask<Boolean> waiting = new FutureTask<>(() -> node2.waitIfSyncing(Duration.ofDays(1)));
        Thread waiter = Thread.ofPlatform().daemon().start(waiting);
        Await.until("the thread waits", () -> waiter.getState() == Thread.State.TIMED_WAITING);
        scanLatch.countDown();

        Await.until("the wait has ended", waiting::isDone);
        assertThat(waiting.get()).isTrue();
        assertThat(node2.status().shadows()).isEqualTo(500);
    }

    @Test
    void a_table_scan_recovers_missed_flows_after_the_event_queue_overflows() {
        CountDownLatch scanLatch = new CountDownLatch(1);
        ReplicationThread node1 =
                start(NODE_1, new FakeFlowTable(MANY_FLOWS, scanLatch), new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread node2 = start(NODE_2, new NoFlows(), peerTables);
        link(NODE_1, node1, NODE_2, node2);

        // The replication thread is blocked in a table scan, so these events overflow its queue.
        IntStream.range(0, MANY_FLOWS).forEach(i -> node1.opened(Flows.numbered(i), System.nanoTime()));
        scanLatch.countDown();

        Await.until("the peer has all flows", () -> node2.status().shadows() == MANY_FLOWS);
        Await.until("the peer is in sync", () -> node2.status().inSync());
    }

    @Test
    void the_replication_thread_survives_a_failure_of_the_flow_table() {
        OwnFlows failing = new FakeFlowTable(500, new CountDownLatch(0)) {
            private int scans;

            @Override
            public Scan scan() {
                if (scans++ == 0) {
                    throw new IllegalStateException("simulated kernel error");
                }
                return super.scan();
            }
        };
        ReplicationThread node1 = start(NODE_1, failing, new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread node2 = start(NODE_2, new NoFlows(), peerTables);
        link(NODE_1, node1, NODE_2, node2);

        Await.until("the peer has all flows", () -> node2.status().shadows() == 500);
    }

    @Test
    void callers_do_not_block_after_the_replication_thread_is_closed() {
        ReplicationThread node1 = start(NODE_1, new NoFlows(), peerTables);
        node1.close();

        for (int i = 0; i < 1_000; i++) {
            node1.frame(NODE_2, new byte[1]);
        }
        node1.opened(Flows.numbered(1), System.nanoTime());
        assertThat(node1.status()).isNotNull();
    }
}
