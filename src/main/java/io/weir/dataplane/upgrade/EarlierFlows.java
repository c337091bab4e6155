package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.host.MapSets;
import io.weir.model.Flow;
import java.util.function.Consumer;

/** The flows in the maps of an earlier data path. */
interface EarlierFlows {

    /** Of a data path whose table stays in use. */
    EarlierFlows NONE = new EarlierFlows() {
        @Override
        public void each(Consumer<EarlierFlow> consumer) {}

        @Override
        public boolean has(Flow.Peer client, Flow.Peer vip, int protocol) {
            return true;
        }
    };

    /** Visits all flows of that node's own, in whatever state. */
    void each(Consumer<EarlierFlow> consumer);

    /** Whether a confirmed flow is still there; true if that is not known. */
    boolean has(Flow.Peer client, Flow.Peer vip, int protocol);

    /** The flows in these maps, which are found by their names. */
    static EarlierFlows in(MapSets.Opened source) {
        return source.maps().containsKey(MapShape.FLOWS) ? RecordedFlows.in(source) : new PairedFlows(source.maps());
    }
}
