package io.weir.dataplane;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Optional;
import java.util.function.Predicate;

/** A record of the flow table, read in place. One object serves all records of a walk, and each only during the call. */
final class StoredFlow {

    /** The way's bits in the number of a place, see {@code table.h}. */
    static final int WAY_BITS = 5;

    private MemorySegment flow = MemorySegment.NULL;
    private MemorySegment bucket = MemorySegment.NULL;
    private int place;

    /**
     * Visits the records of a bucket.
     *
     * @param visitor returns whether to go on; if not, this object stays at that record
     * @return whether to go on
     */
    boolean each(int bucketIndex, MemorySegment bucket, Predicate<StoredFlow> visitor) {
        Field ways = FlowAbi.FlowBucket.FLOWS;
        this.bucket = bucket;
        // Most ways are free, so their state is read without a slice.
        long state = (long) ways.offset() + FlowAbi.Flow.STATE.offset();
        for (int way = 0; way < ways.count(); way++, state += ways.width()) {
            if (bucket.get(ValueLayout.JAVA_BYTE, state) != 0) { // nobody's, or the second line of an IPv6 flow
                flow = ways.slice(bucket, way);
                place = bucketIndex << WAY_BITS | way;
                if (!visitor.test(this)) {
                    return false;
                }
            }
        }
        return true;
    }

    IpAddress.Family family() {
        return Addresses.family(FlowAbi.Flow.FAMILY.getInt(flow));
    }

    Flow.Peer client() {
        return new Flow.Peer(address(FlowAbi.Flow.CLIENT, FlowAbi.FlowAddresses.CLIENT), clientPort());
    }

    int clientPort() {
        return FlowAbi.Flow.CLIENT_PORT.getInt(flow);
    }

    Flow.Peer vip() {
        return new Flow.Peer(address(FlowAbi.Flow.VIP, FlowAbi.FlowAddresses.VIP), FlowAbi.Flow.VIP_PORT.getInt(flow));
    }

    Flow.Peer target() {
        return new Flow.Peer(
                address(FlowAbi.Flow.ADDRESS, FlowAbi.FlowAddresses.TARGET), FlowAbi.Flow.PORT.getInt(flow));
    }

    private IpAddress address(Field word, Field whole) {
        if (family() == IpAddress.Family.V4) {
            return new IpAddress(IpAddress.Family.V4, 0, word.get(flow));
        }
        int way = place & ((1 << WAY_BITS) - 1);
        return Addresses.read(FlowAbi.FlowBucket.FLOWS.slice(bucket, way | 1), whole, IpAddress.Family.V6);
    }

    /** The number of its protocol. */
    int protocol() {
        return FlowAbi.Flow.PROTOCOL.getInt(flow);
    }

    FlowState state() {
        return FlowState.of(FlowAbi.Flow.STATE.getInt(flow));
    }

    /** The number of the peer that carries it; 0 for this node. */
    int owner() {
        return FlowAbi.Flow.OWNER.getInt(flow);
    }

    int proxy() {
        return FlowAbi.Flow.proxy(flow);
    }

    Optional<Flow.Splice> splice() {
        return splice(flow, FlowAbi.Flow.ACKNOWLEDGMENT, FlowAbi.Flow.SCALES);
    }

    /** The splice in two fields of a struct. Without scales there is none, whatever the other field holds. */
    static Optional<Flow.Splice> splice(MemorySegment struct, Field offset, Field scales) {
        int bits = scales.getInt(struct);
        return bits == 0 ? Optional.empty() : Optional.of(new Flow.Splice((int) offset.get(struct), bits));
    }

    /** The record itself. */
    MemorySegment memory() {
        return flow;
    }

    /** The number of its place, by which its totals and its mark are found. */
    int place() {
        return place;
    }
}
