package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.OrderAbi;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.flows.OrderCodec;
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
        OrderCodec.writeEnds(order, client, vip, target, protocol);
        OrderAbi.FlowOrder.WORK.set(order, OrderAbi.ORDER_ADOPT);
        OrderAbi.FlowOrder.AGE.set(order, Jiffies.elapsed(created, now));
        OrderAbi.FlowOrder.IDLE.set(order, Jiffies.elapsed(seen, now));
        OrderAbi.FlowOrder.proxy(order, proxy);
        OrderAbi.FlowOrder.STATE.set(order, as.ordinal());
        OrderAbi.FlowOrder.FLAGS.set(order, flags);
        OrderAbi.FlowOrder.ANSWERED.set(order, answered);
        OrderAbi.FlowOrder.INDEX.set(order, index);
        OrderAbi.FlowOrder.ACKNOWLEDGMENT.set(order, acknowledgment);
        OrderAbi.FlowOrder.SCALES.set(order, scales);
        OrderAbi.FlowOrder.MODE.set(order, translation.mode());
        OrderAbi.FlowOrder.SOURCE.set(order, translation.source());
        OrderAbi.FlowOrder.SOURCE_PORT.set(order, translation.sourcePort());
        OrderAbi.FlowOrder.TUNNEL.set(order, translation.tunnel());
        OrderAbi.FlowOrder.FIRST_SEQUENCE.set(order, translation.firstSequence());
        OrderAbi.FlowOrder.PACKETS.set(order, FlowAbi.DIRECTION_FORWARD, totals.packetsToTarget());
        OrderAbi.FlowOrder.PACKETS.set(order, FlowAbi.DIRECTION_REPLY, totals.packetsToClient());
        OrderAbi.FlowOrder.BYTES.set(order, FlowAbi.DIRECTION_FORWARD, totals.bytesToTarget());
        OrderAbi.FlowOrder.BYTES.set(order, FlowAbi.DIRECTION_REPLY, totals.bytesToClient());
    }
}
