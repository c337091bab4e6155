package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.host.MapSets;
import io.weir.model.Flow;
import java.util.function.Consumer;

/** The flows in the maps of an earlier data path. */
interface EarlierFlows {

    /** A reader without flows, used when the earlier flow table is reused and nothing needs copying. */
    EarlierFlows NONE = new EarlierFlows() {
        @Override
        public void each(Consumer<EarlierFlow> consumer) {}

        @Override
        public boolean has(Flow.Peer client, Flow.Peer vip, int protocol) {
            return true;
        }
    };

    /** Visits the flows in all states, except for flows replicated from peers. */
    void each(Consumer<EarlierFlow> consumer);

    /** Whether the earlier maps still contain an established flow. Returns true if that cannot be determined. */
    boolean has(Flow.Peer client, Flow.Peer vip, int protocol);

    /** Chooses the reader for the version that created these maps, which is recognised by the maps' names. */
    static EarlierFlows in(MapSets.Opened source) {
        return source.maps().containsKey(MapShape.FLOWS) ? RecordedFlows.in(source) : new PairedFlows(source.maps());
    }
}
