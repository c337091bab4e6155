// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.Counters;
import io.weir.linux.bpf.RingBuffer;
import io.weir.model.Protocol;
import io.weir.stats.FailedConnection;
import io.weir.stats.Failure;
import io.weir.stats.FailureLog.FailureSource;
import io.weir.stats.IndexLookup;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Reads the reports of failed connections that {@code bpf/flow/failure.h} writes. */
public final class KernelFailures implements FailureSource, AutoCloseable {

    /** A handshake still unfinished after this time is reported as failing. The client has resent its SYN by then. */
    private static final Duration PENDING_AFTER = Duration.ofMillis(1500);

    private final BpfMaps maps;
    private final Jiffies jiffies;
    private final IndexLookup names;
    private final RingBuffer ring;

    public KernelFailures(BpfMaps maps, Jiffies jiffies, IndexLookup names) {
        this.maps = maps;
        this.jiffies = jiffies;
        this.names = names;
        this.ring = new RingBuffer(maps.map(MapShape.FAILURES));
    }

    @Override
    public void read(Consumer<FailedConnection> reader) {
        ring.consume(record -> reader.accept(failure(record)), Integer.MAX_VALUE);
    }

    private FailedConnection failure(MemorySegment record) {
        FlowEndpoints endpoints = new FlowEndpoints(record);
        return new FailedConnection(
                endpoints.time(DiagnosisAbi.Failure.TIME),
                endpoints.protocol(),
                endpoints.client(),
                endpoints.vip(),
                endpoints.proxy().flatMap(names::proxy),
                endpoints.target().filter(_ -> DiagnosisAbi.FlowEnds.INDEX.getInt(record) != 0),
                Failure.values()[DiagnosisAbi.Failure.KIND.getInt(record)],
                endpoints.reason(DiagnosisAbi.Failure.REASON),
                false);
    }

    @Override
    public long omitted() {
        return new Counters(maps).failuresOmitted();
    }

    @Override
    public List<FailedConnection> pending(Predicate<FailedConnection> filter, int limit) {
        List<FailedConnection> found = new ArrayList<>();
        long now = new Counters(maps).jiffies();
        FlowTable.walkRecords(maps.map(MapShape.FLOWS), stored -> {
            if (isHandshakePending(stored)) {
                Duration age = jiffies.since(stored.get(FlowAbi.Flow.CREATED), now);
                FailedConnection connection = pending(stored, age);
                if (age.compareTo(PENDING_AFTER) > 0 && filter.test(connection)) {
                    found.add(connection);
                }
            }
            return found.size() < limit;
        });
        return found;
    }

    /** Whether the flow is still in its TCP handshake. Keep in sync with has_failed() in weir_expire.bpf.c. */
    private static boolean isHandshakePending(StoredFlow stored) {
        return (stored.state() == FlowState.SYN_SENT || stored.state() == FlowState.SYN_RECEIVED)
                && ((stored.get(FlowAbi.Flow.ANSWERED) & FlowAbi.ANSWERED_UNPROVEN) == 0
                        || stored.hasMode(FlowAbi.MODE_DSR));
    }

    private FailedConnection pending(StoredFlow stored, Duration age) {
        return new FailedConnection(
                Instant.now().minus(age),
                Protocol.TCP,
                stored.client(),
                stored.vip(),
                names.proxy(stored.proxy()),
                Optional.of(stored.target()),
                stored.state() == FlowState.SYN_SENT ? Failure.UNANSWERED : Failure.INCOMPLETE,
                Optional.empty(),
                true);
    }

    @Override
    public void close() {
        ring.close();
    }
}
