package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.host.MapSets;
import io.weir.model.Flow;
import java.util.function.Consumer;

/** The flows in the maps of an earlier data path. */
interface EarlierFlows {

    /** For an earlier data path whose flow table is reused, so that there is nothing to copy. */
    EarlierFlows NONE = new EarlierFlows() {
        @Override
        public void each(Consumer<EarlierFlow> consumer) {}

        @Override
        public boolean has(Flow.Peer client, Flow.Peer vip, int protocol) {
            return true;
        }
    };

    /** Visits all flows except shadows, in any state. */
    void each(Consumer<EarlierFlow> consumer);

    /** Whether a confirmed flow still exists. Returns true if that cannot be determined. */
    boolean has(Flow.Peer client, Flow.Peer vip, int protocol);

    /** Chooses the reader by the names of the maps. */
    static EarlierFlows in(MapSets.Opened source) {
        return source.maps().containsKey(MapShape.FLOWS) ? RecordedFlows.in(source) : new PairedFlows(source.maps());
    }
}
