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
    private final List<FlowFrame.Answer> answers = new ArrayList<>();
    private final IncomingStream stream = new IncomingStream(
            new NodeId("lb-1"),
            new FlowOwners(tables, counting(tables), new OwnFlowIndex(SECRET), Map.of(), Map.of()),
            answers::add);
    private int number;

    private Shadows counting(Shadows shadows) {
        return (Shadows) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Shadows.class}, (_, method, arguments) -> {
                    calls.add(method.getName());
                    return method.invoke(shadows, arguments);
                });
    }

    private void open(int flows) {
        receive(new FlowFrame.Changes(
                head(),
                IntStream.range(0, flows)
                        .mapToObj(i -> new FlowFrame.Change(true, Flows.numbered(i)))
                        .toList()));
    }

    private FlowFrame.Head head() {
        return new FlowFrame.Head(STREAM, ++number, 0);
    }

    private void receive(FlowFrame.OwnerFrame frame) {
        stream.receive(frame, 1, 0);
    }

    private void syncEmptyTable() {
        begin();
        receive(new FlowFrame.End(head(), nothing()));
    }

    private void begin() {
        receive(new FlowFrame.Hello(head(), 1, SECRET));
        receive(new FlowFrame.Begin(head(), OwnFlowIndex.ALL));
    }

    private static Digest nothing() {
        return new FlowFingerprintSet(SECRET).digest();
    }

    @Test
    void flow_tables_are_not_compared_while_a_bulk_transfer_of_flows_is_running() {
        syncEmptyTable();
        receive(new FlowFrame.Begin(head(), OwnFlowIndex.ALL));
        assertThat(stream.isInSync()).isTrue();
        answers.clear();
        stream.compareNow();
        assertThat(stream.isInSync()).isFalse();
        assertThat(answers).isEmpty();

        receive(new FlowFrame.End(head(), nothing()));
        assertThat(stream.isInSync()).isTrue();
    }

    @Test
    void a_live_peer_counts_as_in_sync_if_it_has_replication_disabled() {
        receive(FlowFrame.Silence.FRAME);
        stream.compareNow();
        assertThat(stream.isInSync()).isTrue();
        assertThat(answers).isEmpty();
        // The peer restarts with replication enabled, and sends flow changes. This node has missed the start of that
        // stream, so it must ask for a new stream (an Again frame).
        receive(new FlowFrame.Changes(head(), List.of()));
        assertThat(stream.isInSync()).isTrue();
        assertThat(answers).singleElement().isInstanceOf(FlowFrame.Again.class);

        stream.dead();
        assertThat(stream.isInSync()).isFalse();
    }

    @Test
    void the_number_of_tracked_peer_flows_is_limited_to_twice_the_table_capacity() {
        tables.capacity = 100;
        begin();
        open(1_000);

        assertThat(tables.shadows).hasSize(100);
        assertThat(stream.flows().size()).isEqualTo(200);
        assertThat(stream.flows().refused).isEqualTo(900);
    }

    @Test
    void the_initial_sync_writes_flows_in_batches_without_scanning_the_table() {
        begin();
        open(1_000);
        receive(new FlowFrame.End(head(), stream.flows().digest()));
        stream.drop(true, 0);

        assertThat(tables.shadows).hasSize(1_000);
        assertThat(calls).hasSizeLessThan(10).doesNotContain("removeIf", "claim");
    }

    @Test
    void the_sync_progress_counter_stops_increasing_after_the_initial_sync() {
        begin();
        open(1);
        open(1);
        assertThat(stream.progress).isEqualTo(2);
        receive(new FlowFrame.End(head(), stream.flows().digest()));
        long complete = stream.progress;

        open(2);
        receive(new FlowFrame.Sum(head(), nothing()));
        receive(new FlowFrame.Begin(head(), OwnFlowIndex.ALL));
        open(2);
        assertThat(stream.progress).isEqualTo(complete);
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
