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
import io.weir.engine.DataplaneException;
import io.weir.libbpf.BpfMap;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.lang.foreign.Arena;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/** Flows in a table of the present form, which has another size or belongs to another version. */
final class RecordedFlows implements EarlierFlows {

    private final Map<String, BpfMap> maps;

    RecordedFlows(Map<String, BpfMap> maps) {
        this.maps = maps;
    }

    /** @throws DataplaneException if the records have another form, which is new to this version */
    static void requireKnownForm(Map<String, BpfMap> maps) {
        BpfMap table = Objects.requireNonNull(maps.get(MapShape.FLOWS));
        Layout there = EarlierTypes.named(table, FlowAbi.Flow.LAYOUT.name());
        if (!isKnown(there) || table.valueSize() != FlowAbi.FlowBucket.LAYOUT.size()) {
            throw new DataplaneException(
                    "the flows under the pin path belong to a later version, whose records this one does not know:"
                            + " start that version, or end all connections (weir detach)",
                    0);
        }
    }

    /** Before flows could be spliced, the byte of the scales was padding and always 0. So those records are read as plain flows. */
    static boolean isKnown(Layout record) {
        Field scales = FlowAbi.Flow.SCALES;
        Field padding = new Field("pad", scales.offset(), scales.width(), scales.count(), scales.bigEndian());
        List<Field> fields = record.fields().stream()
                .map(field -> field.equals(padding) ? scales : field)
                .toList();
        return new Layout(record.name(), record.size(), fields).equals(FlowAbi.Flow.LAYOUT);
    }

    private BpfMap map(String name) {
        return Objects.requireNonNull(maps.get(name), name);
    }

    @Override
    public void each(Consumer<EarlierFlow> consumer) {
        try (Arena arena = Arena.ofConfined()) {
            FlowTotals totals = new FlowTotals(map(MapShape.TOTALS), arena);
            FlowTable.walkRecords(map(MapShape.FLOWS), stored -> {
                if (stored.state() != FlowState.SHADOWED && stored.state() != FlowState.NONE) {
                    consumer.accept(flow(stored, totals.of(stored).orElse(EarlierFlow.UNCOUNTED)));
                }
                return true;
            });
        }
    }

    static EarlierFlow flow(StoredFlow stored, Flow.Totals totals) {
        return new EarlierFlow(
                stored.client(),
                stored.vip(),
                stored.target(),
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
                totals);
    }

    @Override
    public boolean has(Flow.Peer client, Flow.Peer vip, int protocol) {
        try (Arena arena = Arena.ofConfined()) {
            return new FlowLookup(this::map, arena)
                    .find(
                            client,
                            vip,
                            Protocol.ofNumber(protocol),
                            stored -> stored.state().isConfirmed())
                    .isPresent();
        }
    }
}
