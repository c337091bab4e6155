package io.weir.stats;

import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Lists or terminates the established flows in the data path's table. Thread-safe. */
public interface TrackedFlows {

    /**
     * A flow, with its proxy ID and target index.
     *
     * @param flow the connection; has traffic counts only if they were requested and statistics are enabled
     * @param isHidden whether connection lists omit the flow because it is idle; never true for an open TCP connection
     */
    record TrackedFlow(Flow flow, int proxy, int target, boolean isHidden, Optional<TranslatedSource> source) {}

    /**
     * Visits the flows, in no order, until the visitor returns false. Flows that start or end in the meantime may be
     * missed, and a flow may be visited twice.
     */
    void walk(Predicate<TrackedFlow> visitor);

    /** Like {@link #walk}, but visits only the flows whose keys match the predicate. Skipping a flow is cheap. */
    void walk(Predicate<Cursor> filter, Consumer<TrackedFlow> visitor);

    /** Looks up the flows for a sorted list of keys, in that order. Flows that no longer exist are omitted. */
    List<TrackedFlow> find(List<Cursor> keys);

    /**
     * Removes flows from the table synchronously. Both endpoints of a TCP connection are reset soon afterwards. Flows
     * that no longer exist are ignored.
     */
    void end(List<Flow> flows);
}
