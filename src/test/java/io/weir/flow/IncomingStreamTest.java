package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.NodeId;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests how a node processes the flow replication frames that it receives from one peer. */
class IncomingStreamTest {

    private static final long SECRET = 4711;
    private static final int STREAM = 1;

    private final ModelTables tables = new ModelTables(() -> 0, 1, 500);
    private final List<String> calls = new ArrayList<>();
    private final List<FlowFrame.Reply> replies = new ArrayList<>();
    private final IncomingStream stream = new IncomingStream(
            new NodeId("lb-1"),
            new FlowOwners(tables, recordingCalls(tables), new OwnFlowIndex(SECRET), Map.of(), Map.of()),
            replies::add);
    private int sequence;

    private Replicas recordingCalls(Replicas replicas) {
        return (Replicas) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Replicas.class}, (_, method, arguments) -> {
                    calls.add(method.getName());
                    return method.invoke(replicas, arguments);
                });
    }

    private void open(int flows) {
        receive(new FlowFrame.Changes(
                nextHeader(),
                IntStream.range(0, flows)
                        .mapToObj(i -> new FlowFrame.Change(true, Flows.numbered(i)))
                        .toList()));
    }

    private FlowFrame.Head nextHeader() {
        return new FlowFrame.Head(STREAM, ++sequence, 0);
    }

    private void receive(FlowFrame.OwnerFrame frame) {
        stream.receive(frame, 1, 0);
    }

    private void syncEmptyTable() {
        begin();
        receive(new FlowFrame.End(nextHeader(), emptyDigest()));
    }

    private void begin() {
        receive(new FlowFrame.Hello(nextHeader(), 1, SECRET));
        receive(new FlowFrame.Begin(nextHeader(), OwnFlowIndex.ALL));
    }

    private static Digest emptyDigest() {
        return new FlowFingerprintSet(SECRET).digest();
    }

    @Test
    void frames_of_the_initial_sync_share_one_acknowledgment_per_tick() {
        begin();
        replies.clear();
        open(1);
        open(2);
        stream.tick(0);
        stream.tick(0);

        assertThat(replies).containsExactly(new FlowFrame.Ack(STREAM, sequence));
    }

    @Test
    void frames_after_the_initial_sync_are_acknowledged_at_once() {
        syncEmptyTable();
        open(1);

        assertThat(replies).endsWith(new FlowFrame.Ack(STREAM, sequence - 1), new FlowFrame.Ack(STREAM, sequence));
    }

    @Test
    void flow_tables_are_not_compared_while_a_bulk_transfer_of_flows_is_running() {
        syncEmptyTable();
        receive(new FlowFrame.Begin(nextHeader(), OwnFlowIndex.ALL));
        assertThat(stream.isInSync()).isTrue();
        replies.clear();
        stream.compareNow();
        assertThat(stream.isInSync()).isFalse();
        assertThat(replies).isEmpty();

        receive(new FlowFrame.End(nextHeader(), emptyDigest()));
        assertThat(stream.isInSync()).isTrue();
    }

    @Test
    void a_node_does_not_wait_for_a_peer_that_has_replication_disabled() {
        receive(FlowFrame.Silence.FRAME);
        stream.compareNow();
        assertThat(stream.isInSync()).isTrue();
        assertThat(replies).isEmpty();
        // The peer turns replication on, but its first frames are lost. This node must still not wait for the peer.
        receive(new FlowFrame.Changes(nextHeader(), List.of()));
        assertThat(stream.isInSync()).isTrue();
        // To recover the lost frames, this node asks the peer to start again.
        assertThat(replies).singleElement().isInstanceOf(FlowFrame.RestartRequest.class);

        stream.onPeerDead();
        assertThat(stream.isInSync()).isFalse();
    }

    @Test
    void the_number_of_tracked_peer_flows_is_limited_to_twice_the_table_capacity() {
        tables.capacity = 100;
        begin();
        open(1_000);

        assertThat(tables.replicas).hasSize(100);
        assertThat(stream.flows().size()).isEqualTo(200);
        assertThat(stream.flows().refused).isEqualTo(900);
    }

    @Test
    void the_initial_sync_stores_flows_in_batches() {
        begin();
        open(1_000);
        receive(new FlowFrame.End(nextHeader(), stream.flows().digest()));
        stream.dropStale(true, 0);

        assertThat(tables.replicas).hasSize(1_000);
        assertThat(calls).hasSizeLessThan(10).doesNotContain("removeIf", "claim");
    }

    @Test
    void the_sync_progress_counter_stops_increasing_after_the_initial_sync() {
        begin();
        open(1);
        open(1);
        assertThat(stream.progress).isEqualTo(2);
        receive(new FlowFrame.End(nextHeader(), stream.flows().digest()));
        long progressAfterSync = stream.progress;

        open(2);
        receive(new FlowFrame.Sum(nextHeader(), emptyDigest()));
        receive(new FlowFrame.Begin(nextHeader(), OwnFlowIndex.ALL));
        open(2);
        assertThat(stream.progress).isEqualTo(progressAfterSync);
    }

    @Test
    void sync_progress_is_not_reset_when_the_peer_restarts_replication() {
        for (int attempt = 0; attempt < 20; attempt++) {
            begin();
            open(1);
        }
        assertThat(stream.progress).isEqualTo(20);
    }

    @Test
    void hello_frames_alone_do_not_count_as_sync_progress() {
        for (int attempt = 1; attempt < 20; attempt++) {
            receive(new FlowFrame.Hello(new FlowFrame.Head(attempt, 1, 0), 1, SECRET));
        }
        assertThat(stream.progress).isZero();
    }
}
