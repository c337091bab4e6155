// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.DiagnosisAbi;
import io.weir.dataplane.abi.DiagnosisAbi.FlowEnds;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.HelloAbi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.net.RoutingTable;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.stats.IndexLookup;
import io.weir.stats.diagnosis.ExplainQuery;
import io.weir.stats.diagnosis.Inspection;
import io.weir.stats.diagnosis.Prediction;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.logging.Filter;
import java.util.stream.IntStream;

/** Runs the program {@code weir_explain} of {@code bpf/explain.h}, and starts traces. */
public final class KernelInspection implements Inspection, AutoCloseable {

    private static final int LOOPBACK_IFINDEX = 1;

    private final BpfObjects objects;
    private final FlowCommands commands;
    private final Jiffies jiffies;
    private final IndexLookup names;
    private Optional<KernelTrace> trace = Optional.empty();

    /** The caller must keep {@code objects} and {@code commands} open until this object is closed. */
    public KernelInspection(BpfObjects objects, FlowCommands commands, Jiffies jiffies, IndexLookup names) {
        this.objects = objects;
        this.commands = commands;
        this.jiffies = jiffies;
        this.names = names;
    }

    @Override
    public synchronized Prediction predict(ExplainQuery query, int interfaceIndex) {
        return KernelErrors.translate(() -> {
            BpfMap queries = objects.map(MapShape.QUESTIONS);
            queries.put(0, encode(query, interfaceIndex));
            objects.program(BpfObjects.EXPLAIN).run();
            return prediction(query, queries.get(0));
        });
    }

    /** A missing client port becomes 0, which matches no existing connection. */
    private static MemorySegment encode(ExplainQuery query, int interfaceIndex) {
        MemorySegment struct = DiagnosisAbi.Question.LAYOUT.allocate();
        Addresses.write(struct, FlowEnds.CLIENT, FlowEnds.FAMILY, query.client());
        Addresses.write(struct, FlowEnds.VIP, query.vip().address());
        FlowEnds.CLIENT_PORT.set(struct, query.clientPort().orElse(0));
        FlowEnds.VIP_PORT.set(struct, query.vip().port());
        FlowEnds.PROTOCOL.set(struct, query.protocol().number());
        FlowEnds.PROXY.set(struct, DiagnosisAbi.NO_PROXY);
        DiagnosisAbi.Question.INTERFACE.set(struct, interfaceIndex);
        int nameOffset = HelloAbi.SniKey.NAME.offset();
        query.serverName().ifPresent(name -> struct.setString(DiagnosisAbi.Question.NAME.offset() + nameOffset, name));
        query.wildcard()
                .ifPresent(name -> struct.setString(DiagnosisAbi.Question.WILDCARD.offset() + nameOffset, name));
        return struct;
    }

    private Prediction prediction(ExplainQuery query, MemorySegment result) {
        FlowEndpoints endpoints = new FlowEndpoints(result);
        IpAddress.Family family =
                endpoints.target().orElseGet(endpoints::client).address().family();
        Flow.Peer source =
                Addresses.peer(result, DiagnosisAbi.Question.SOURCE, DiagnosisAbi.Question.SOURCE_PORT, family);
        return new Prediction(
                endpoints.proxy(),
                endpoints.target(),
                endpoints.reason(DiagnosisAbi.Question.REASON),
                switch (DiagnosisAbi.Question.NAMED.getInt(result)) {
                    case 0 -> Optional.empty();
                    case 1 -> query.serverName();
                    default -> query.wildcard();
                },
                Prediction.Choice.values()[DiagnosisAbi.Question.CHOICE.getInt(result)],
                query.clientPort().isPresent() ? Map.of() : slotCounts(result),
                source.address().isUnspecified() ? Optional.empty() : Optional.of(source),
                nextHop(result),
                existingFlow(result));
    }

    private static Optional<Prediction.Hop> nextHop(MemorySegment result) {
        int index = DiagnosisAbi.Question.HOP_INTERFACE.getInt(result);
        IpAddress hop = Addresses.read(result, DiagnosisAbi.Question.NEXT_HOP, DiagnosisAbi.Question.NEXT_HOP_FAMILY);
        return index == 0 ? Optional.empty() : Optional.of(new Prediction.Hop(hop, KernelTrace.interfaceName(index)));
    }

    private Map<Integer, Integer> slotCounts(MemorySegment result) {
        int offset = DiagnosisAbi.Question.GROUP_OFFSET.getInt(result);
        Map<Integer, Integer> counts = new HashMap<>();
        try (MappedArray slots = objects.map(MapShape.SLOTS).map()) {
            IntStream.range(offset, offset + DiagnosisAbi.Question.GROUP_SIZE.getInt(result))
                    .forEach(slot -> counts.merge(slots.readShort(slot) & 0xffff, 1, Integer::sum));
        }
        return counts;
    }

    private Optional<Prediction.FlowEntry> existingFlow(MemorySegment result) {
        FlowState state = FlowState.of(DiagnosisAbi.Question.STATE.getInt(result));
        if (state == FlowState.NONE) {
            return Optional.empty();
        }
        int owner = DiagnosisAbi.Question.OWNER.getInt(result);
        boolean isClosed = DiagnosisAbi.Question.IS_OVER.getInt(result) != 0;
        return Optional.of(new Prediction.FlowEntry(
                isClosed ? Prediction.FlowEntry.CLOSED : state.name().toLowerCase(Locale.ROOT),
                jiffies.duration(DiagnosisAbi.Question.AGE.get(result)),
                jiffies.duration(DiagnosisAbi.Question.IDLE.get(result)),
                owner == 0 ? Optional.empty() : ReplicaOwners.name(objects.map(MapShape.SHADOW_OWNERS), owner)));
    }

    @Override
    public OptionalInt interfaceTo(IpAddress address) {
        try (RoutingTable routes = new RoutingTable()) {
            return routes.isLocal(address.bytes())
                    ? OptionalInt.of(LOOPBACK_IFINDEX)
                    : routes.interfaceTo(address.bytes());
        }
    }

    @Override
    public synchronized Optional<Trace> trace(Filter filter) {
        if (trace.filter(KernelTrace::isOpen).isPresent()) {
            return Optional.empty();
        }
        trace = Optional.of(KernelErrors.translate(() -> new KernelTrace(objects, filter, commands::now, names)));
        return trace.map(Trace.class::cast);
    }

    @Override
    public synchronized void close() {
        trace.ifPresent(KernelTrace::close);
    }
}
