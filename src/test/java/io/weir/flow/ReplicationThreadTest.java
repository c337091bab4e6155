package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ReplicationThreadTest {

    private static final NodeId ONE = new NodeId("lb-1");
    private static final NodeId TWO = new NodeId("lb-2");
    private static final int MANY = 100_000;

    private final List<ReplicationThread> threads = new ArrayList<>();
    private final ModelTables held = new ModelTables(System::nanoTime, 2, 1_000);

    @AfterEach
    void end() {
        threads.forEach(ReplicationThread::close);
    }

    /** A fake flow table with a given number of flows. A scan of the table blocks until the latch opens. */
    private static class Carried extends NoFlows {
        private final int flows;
        private final CountDownLatch walks;

        Carried(int flows, CountDownLatch walks) {
            this.flows = flows;
            this.walks = walks;
        }

        @Override
        public Walk walk() {
            try {
                walks.await();
            } catch (InterruptedException ended) {
                throw new IllegalStateException(ended);
            }
            return new Walk() {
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

    private ReplicationThread start(NodeId id, OwnFlows own, Shadows shadows) {
        ReplicationThread thread = ReplicationThread.start(id, own, shadows, Duration.ofSeconds(1));
        threads.add(thread);
        return thread;
    }

    private static void link(NodeId from, ReplicationThread one, NodeId to, ReplicationThread other) {
        one.up(link(from, to, other));
        other.up(link(to, from, one));
    }

    /** Returns a link that delivers frames on the sender's thread, and blocks while the receiver's queue is full. */
    private static PeerLink link(NodeId from, NodeId to, ReplicationThread there) {
        return new TestLink(to, true, frame -> {
            there.frame(from, frame);
            return true;
        });
    }

    @Test
    void flow_events_are_replicated_to_the_peer() {
        ReplicationThread one = start(ONE, new NoFlows(), new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread two = start(TWO, new NoFlows(), held);
        link(ONE, one, TWO, two);
        Await.until("the initial sync has been sent", () -> {
            ReplicationStatus.Peer peer = one.status().peers().get(TWO);
            return peer != null && peer.told();
        });

        IntStream.range(0, 1_000).forEach(i -> one.opened(Flows.numbered(i), System.nanoTime()));
        IntStream.range(0, 400).forEach(i -> one.closed(Flows.numbered(i), System.nanoTime()));

        Await.until("the peer has 600 replicas", () -> two.status().shadows() == 600);
        Await.until("all flows are replicated", () -> one.status().unprotected() == 0);
        Await.until("the lag is known", () -> one.status().lagMedian().isPositive());
    }

    @Test
    void a_table_scan_recovers_missed_flows_after_the_event_queue_overflows() {
        CountDownLatch walks = new CountDownLatch(1);
        ReplicationThread one = start(ONE, new Carried(MANY, walks), new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread two = start(TWO, new NoFlows(), held);
        link(ONE, one, TWO, two);

        // The replication thread is blocked in a table scan, so these events overflow its queue.
        IntStream.range(0, MANY).forEach(i -> one.opened(Flows.numbered(i), System.nanoTime()));
        walks.countDown();

        Await.until("the peer has all flows", () -> two.status().shadows() == MANY);
        Await.until("the peer is in sync", () -> two.status().inSync());
    }

    @Test
    void the_replication_thread_survives_a_failure_of_the_flow_table() {
        OwnFlows failing = new Carried(500, new CountDownLatch(0)) {
            private int walks;

            @Override
            public Walk walk() {
                if (walks++ == 0) {
                    throw new IllegalStateException("simulated kernel error");
                }
                return super.walk();
            }
        };
        ReplicationThread one = start(ONE, failing, new ModelTables(System::nanoTime, 1, 1));
        ReplicationThread two = start(TWO, new NoFlows(), held);
        link(ONE, one, TWO, two);

        Await.until("the peer has all flows", () -> two.status().shadows() == 500);
    }

    @Test
    void callers_do_not_block_after_the_replication_thread_is_closed() {
        ReplicationThread one = start(ONE, new NoFlows(), held);
        one.close();

        for (int i = 0; i < 1_000; i++) {
            one.frame(TWO, new byte[1]);
        }
        one.opened(Flows.numbered(1), System.nanoTime());
        assertThat(one.status()).isNotNull();
    }
}
