package io.weir.node.operations;

import io.weir.api.Connections;
import io.weir.model.Flow;
import io.weir.stats.ConnectionFilter;
import io.weir.stats.Connections.Entry;
import io.weir.stats.Connections.Page;
import io.weir.stats.Connections.Totals;
import io.weir.stats.Cursor;
import io.weir.stats.IndexLookup;
import io.weir.stats.TrackedFlows;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;

/** The connections in the flow table. Listings and totals omit flows past their idle timeout; {@link #end} does not. */
public final class TrackedConnections implements Connections {

    /** The number of flows that are ended in one call to the data path. */
    private static final int BATCH = 1024;

    private final TrackedFlows flows;
    private final IndexLookup names;
    private final ConnectionPages pages;

    public TrackedConnections(TrackedFlows flows, IndexLookup names) {
        this.flows = flows;
        this.names = names;
        this.pages = new ConnectionPages(flows, names);
    }

    @Override
    public Page list(ConnectionFilter filter, Optional<Cursor> after, int limit) {
        if (limit < 1) {
            throw new IllegalArgumentException("the page size is " + limit + ", but must be 1 or more");
        }
        return pages.page(filter, after, limit);
    }

    @Override
    public Totals totals(ConnectionFilter filter) {
        Map<Flow.State, Long> states = new EnumMap<>(Flow.State.class);
        long[] traffic = new long[4];
        forEachMatch(filter, (entry, silent) -> {
            if (silent) {
                return;
            }
            states.merge(entry.flow().state(), 1L, Long::sum);
            entry.flow().totals().ifPresent(totals -> {
                traffic[0] += totals.packetsToTarget();
                traffic[1] += totals.bytesToTarget();
                traffic[2] += totals.packetsToClient();
                traffic[3] += totals.bytesToClient();
            });
        });
        long count = states.values().stream().mapToLong(Long::longValue).sum();
        return new Totals(count, states, new Flow.Totals(traffic[0], traffic[1], traffic[2], traffic[3]));
    }

    @Override
    public long end(ConnectionFilter filter) {
        List<Flow> batch = new ArrayList<>();
        long[] ended = {0};
        forEachMatch(filter, (entry, silent) -> {
            batch.add(entry.flow());
            ended[0]++;
            if (batch.size() == BATCH) {
                flows.end(batch);
                batch.clear();
            }
        });
        flows.end(batch);
        return ended[0];
    }

    private void forEachMatch(ConnectionFilter filter, BiConsumer<Entry, Boolean> visitor) {
        flows.walk(tracked -> {
            Entry entry = new Entry(tracked.flow(), names.proxy(tracked.proxy()), names.target(tracked.target()));
            if (filter.matches(entry)) {
                visitor.accept(entry, tracked.silent());
            }
            return true;
        });
    }
}
