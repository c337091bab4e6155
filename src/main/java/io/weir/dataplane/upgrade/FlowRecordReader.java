package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.flows.FlowLookup;
import io.weir.dataplane.flows.FlowTable;
import io.weir.dataplane.flows.FlowTotals;
import io.weir.dataplane.host.MapSets;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads a flow table that has one record per flow, which is the format since Weir's second release. */
final class FlowRecordReader implements OldFlowReader {

    /** Recognizes an old record layout that this version can still read. Each field is written as "name:size". */
    private static final Pattern SECOND_RELEASE = Pattern.compile(
            "client:4 client_port:2 state:1 flags:1 vip:4 vip_port:2 protocol:1 family:1 address:4 port:2 target:2 seen:4"
                    // The last byte is "pad" (always zero) in versions before SNI routing, and "scales" in later ones.
                    + " created:4 acknowledgment:4 proxy:3 owner:1 hop:20 asked:2 answered:1 (scales|pad):1");

    private final MapSets.Opened source;
    private final boolean hasCurrentLayout;
    private final boolean hasProbesField;

    /** @throws DataplaneException if the record layout is unknown to this version */
    FlowRecordReader(MapSets.Opened source) {
        this.source = source;
        BpfMap table = source.map(MapShape.FLOWS);
        Layout storedLayout =
                source.isCurrentAbi() ? FlowAbi.Flow.LAYOUT : OldLayouts.named(table, FlowAbi.Flow.LAYOUT.name());
        if (!isKnown(storedLayout) || table.valueSize() != FlowAbi.FlowBucket.LAYOUT.size()) {
            throw new DataplaneException(
                    "the flows under the pin path belong to a later version, whose format this version cannot read:"
                            + " start that version, or end all connections (weir detach)",
                    0);
        }
        this.hasCurrentLayout = isCurrentLayout(storedLayout);
        this.hasProbesField = storedLayout.equals(FlowAbi.Flow.LAYOUT);
    }

    static boolean isKnown(Layout record) {
        String fields = record.fields().stream()
                .map(field -> field.name() + ":" + field.size())
                .collect(Collectors.joining(" "));
        return isCurrentLayout(record) || SECOND_RELEASE.matcher(fields).matches();
    }

    /** Whether the given layout equals the current flow record layout, with or without the field {@code probes}. */
    private static boolean isCurrentLayout(Layout record) {
        List<Field> thirdRelease = new ArrayList<>(FlowAbi.Flow.LAYOUT.fields());
        // Weir's third release lacks the field "probes".
        thirdRelease.removeIf(field -> field.name().equals("probes"));
        return record.equals(FlowAbi.Flow.LAYOUT) || record.fields().equals(thirdRelease);
    }

    @Override
    public void forEach(Consumer<OldFlow> consumer) {
        try (Arena arena = Arena.ofConfined()) {
            FlowTotals totals = new FlowTotals(source.map(MapShape.TOTALS), arena);
            FlowTable.walkRecords(source.map(MapShape.FLOWS), stored -> {
                if (stored.state() != FlowState.SHADOWED && stored.state() != FlowState.NONE) {
                    int probes = hasProbesField ? stored.getInt(FlowAbi.Flow.PROBES) : 0;
                    Optional<Flow.Totals> counts = hasCurrentLayout ? totals.of(stored) : totals.of(stored, 0);
                    consumer.accept(flow(stored, counts.orElse(OldFlow.NO_TOTALS), translation(stored), probes));
                }
                return true;
            });
        }
    }

    @Override
    public void forEachReplica(ObjIntConsumer<OldFlow> consumer) {
        FlowTable.walkRecords(source.map(MapShape.FLOWS), stored -> {
            if (stored.state() == FlowState.SHADOWED) {
                consumer.accept(flow(stored, OldFlow.NO_TOTALS, translation(stored), 0), stored.owner());
            }
            return true;
        });
    }

    private OldFlow.Translation translation(StoredFlow stored) {
        return hasCurrentLayout ? OldFlow.Translation.of(stored) : OldFlow.Translation.NONE;
    }

    static OldFlow flow(StoredFlow stored, Flow.Totals totals, OldFlow.Translation translation, int probes) {
        return new OldFlow(
                stored.client(),
                stored.vip(),
                stored.target(translation.mode(), translation.tunnel()),
                stored.protocol(),
                stored.state(),
                stored.getInt(FlowAbi.Flow.FLAGS),
                stored.getInt(FlowAbi.Flow.ANSWERED),
                stored.proxy(),
                stored.getInt(FlowAbi.Flow.TARGET),
                stored.get(FlowAbi.Flow.ACKNOWLEDGMENT),
                stored.getInt(FlowAbi.Flow.SCALES),
                stored.get(FlowAbi.Flow.SEEN),
                stored.get(FlowAbi.Flow.CREATED),
                totals,
                translation,
                probes);
    }

    @Override
    public boolean contains(Flow.Peer client, Flow.Peer vip, int protocol) {
        try (Arena arena = Arena.ofConfined()) {
            Predicate<StoredFlow> isConfirmed = stored -> stored.state().isConfirmed();
            return new FlowLookup(source::map, arena)
                    .find(client, vip, Protocol.ofNumber(protocol), isConfirmed)
                    .isPresent();
        }
    }
}
