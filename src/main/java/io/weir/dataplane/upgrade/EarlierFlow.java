package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.flows.FlowCommandCodec;
import io.weir.model.Flow;

/**
 * A flow of an earlier data path. Numbers of states and flags mean the same in all versions.
 *
 * @param protocol its number
 * @param flags bits of {@code enum flow_flag}
 * @param answered of a half-open flow, as in {@code struct flow}
 * @param proxy number of the listener
 * @param index of the target
 * @param acknowledgment as in {@code struct flow}
 * @param scales as in {@code struct flow}: not 0 if the flow is spliced
 * @param seen when the last packet came, in jiffies
 * @param created when it was confirmed, or began, in jiffies
 */
public record EarlierFlow(
        Flow.Peer client,
        Flow.Peer vip,
        Flow.Peer target,
        int protocol,
        FlowState state,
        int flags,
        int answered,
        int proxy,
        int index,
        long acknowledgment,
        int scales,
        long seen,
        long created,
        Flow.Totals totals,
        Translation translation) {

    /** The fields of {@code struct flow} for modes other than NAT. The map of source addresses is copied, so numbers keep their meaning. */
    public record Translation(int mode, int source, int sourcePort, long firstSequence, int tunnel) {

        public static final Translation NONE = new Translation(FlowAbi.MODE_NAT, FlowAbi.SOURCE_NONE, 0, 0, 0);

        static Translation of(StoredFlow stored) {
            return new Translation(
                    stored.getInt(FlowAbi.Flow.MODE),
                    stored.getInt(FlowAbi.Flow.SOURCE),
                    stored.getInt(FlowAbi.Flow.SOURCE_PORT),
                    stored.get(FlowAbi.Flow.RECENT_TOTALS) >>> Integer.SIZE,
                    stored.tunnel());
        }
    }

    public static final Flow.Totals UNCOUNTED = new Flow.Totals(0, 0, 0, 0);

    /**
     * Writes the order to adopt it.
     *
     * @param as the state that it gets
     * @param now jiffies
     */
    void write(byte[] order, FlowState as, long now) {
        FlowCommandCodec.writeEnds(order, client, vip, target, protocol);
        FlowCommandAbi.FlowOrder.WORK.set(order, FlowCommandAbi.ORDER_ADOPT);
        FlowCommandAbi.FlowOrder.AGE.set(order, Jiffies.elapsed(created, now));
        FlowCommandAbi.FlowOrder.IDLE.set(order, Jiffies.elapsed(seen, now));
        FlowCommandAbi.FlowOrder.proxy(order, proxy);
        FlowCommandAbi.FlowOrder.STATE.set(order, as.ordinal());
        FlowCommandAbi.FlowOrder.FLAGS.set(order, flags);
        FlowCommandAbi.FlowOrder.ANSWERED.set(order, answered);
        FlowCommandAbi.FlowOrder.INDEX.set(order, index);
        FlowCommandAbi.FlowOrder.ACKNOWLEDGMENT.set(order, acknowledgment);
        FlowCommandAbi.FlowOrder.SCALES.set(order, scales);
        FlowCommandAbi.FlowOrder.MODE.set(order, translation.mode());
        FlowCommandAbi.FlowOrder.SOURCE.set(order, translation.source());
        FlowCommandAbi.FlowOrder.SOURCE_PORT.set(order, translation.sourcePort());
        FlowCommandAbi.FlowOrder.TUNNEL.set(order, translation.tunnel());
        FlowCommandAbi.FlowOrder.FIRST_SEQUENCE.set(order, translation.firstSequence());
        FlowCommandAbi.FlowOrder.PACKETS.set(order, FlowAbi.DIRECTION_FORWARD, totals.packetsToTarget());
        FlowCommandAbi.FlowOrder.PACKETS.set(order, FlowAbi.DIRECTION_REPLY, totals.packetsToClient());
        FlowCommandAbi.FlowOrder.BYTES.set(order, FlowAbi.DIRECTION_FORWARD, totals.bytesToTarget());
        FlowCommandAbi.FlowOrder.BYTES.set(order, FlowAbi.DIRECTION_REPLY, totals.bytesToClient());
    }
}
