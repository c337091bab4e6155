package io.weir.dataplane.upgrade;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowCommandAbi.FlowOrder;
import io.weir.dataplane.abi.FlowState;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.flows.FlowCommandCodec;
import io.weir.model.Flow;

/**
 * A flow from the old BPF maps. The fields mirror {@code struct flow}, and times are in jiffies. States and flags have
 * the same values in all Weir versions.
 */
public record OldFlow(
        Flow.Peer client,
        Flow.Peer vip,
        Flow.Peer target,
        int protocol,
        FlowState state,
        int flags,
        int answered,
        int proxy,
        int targetIndex,
        long acknowledgment,
        int scales,
        long lastSeen,
        long created,
        Flow.Totals totals,
        Translation translation,
        int probes) {

    /**
     * How a flow's packets are rewritten. {@code source} is an index into the map of NAT source addresses. An upgrade
     * copies that map too, so the index stays valid.
     */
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

    public static final Flow.Totals NO_TOTALS = new Flow.Totals(0, 0, 0, 0);

    /** Writes the command that inserts this flow into the new table in the given state. {@code now} is in jiffies. */
    void write(byte[] command, FlowState newState, long now) {
        FlowCommandCodec.writeEndpoints(command, client, vip, target, protocol);
        FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_ADOPT);
        FlowOrder.AGE.set(command, Jiffies.elapsed(created, now));
        FlowOrder.IDLE.set(command, Jiffies.elapsed(lastSeen, now));
        Abi.writeProxy(command, proxy);
        FlowOrder.STATE.set(command, newState.ordinal());
        FlowOrder.FLAGS.set(command, flags);
        FlowOrder.ANSWERED.set(command, answered);
        FlowOrder.PROBES.set(command, probes);
        FlowOrder.INDEX.set(command, targetIndex);
        FlowOrder.ACKNOWLEDGMENT.set(command, acknowledgment);
        FlowOrder.SCALES.set(command, scales);
        FlowOrder.MODE.set(command, translation.mode());
        FlowOrder.SOURCE.set(command, translation.source());
        FlowOrder.SOURCE_PORT.set(command, translation.sourcePort());
        FlowOrder.TUNNEL.set(command, translation.tunnel());
        FlowOrder.FIRST_SEQUENCE.set(command, translation.firstSequence());
        FlowOrder.PACKETS.set(command, FlowAbi.DIRECTION_FORWARD, totals.packetsToTarget());
        FlowOrder.PACKETS.set(command, FlowAbi.DIRECTION_REPLY, totals.packetsToClient());
        FlowOrder.BYTES.set(command, FlowAbi.DIRECTION_FORWARD, totals.bytesToTarget());
        FlowOrder.BYTES.set(command, FlowAbi.DIRECTION_REPLY, totals.bytesToClient());
    }
}
