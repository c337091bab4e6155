package io.weir.dataplane.abi;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Predicate;

/** A record of the flow table, read from a copy of its bucket. One object serves all records of a walk, and each only during the call. */
public final class StoredFlow {

    /** The way's bits in the number of a place, see {@code bpf/flow/table.h}. */
    static final int WAY_BITS = 5;

    private static final int BOTH_FINS = FlowAbi.FLOW_FIN_CLIENT | FlowAbi.FLOW_FIN_TARGET;

    private static final Field WAYS = FlowAbi.FlowBucket.FLOWS;

    private final byte[] bucket = new byte[WAYS.size()];

    /** Where the record starts in the bucket. */
    private int start;

    private int bucketIndex;

    /** Copies a bucket. {@link #next} then goes to its first record. */
    public void load(int bucketIndex, MemorySegment bucket) {
        MemorySegment.copy(bucket, ValueLayout.JAVA_BYTE, WAYS.offset(), this.bucket, 0, this.bucket.length);
        this.bucketIndex = bucketIndex;
        start = -WAYS.width();
    }

    /** Goes to the bucket's next record, and returns whether there is one. */
    public boolean next() {
        int state = FlowAbi.Flow.STATE.offset();
        for (int at = start + WAYS.width(); at < bucket.length; at += WAYS.width()) {
            if (bucket[at + state] != 0) { // 0 is a free way, or the second line of a record
                start = at;
                return true;
            }
        }
        return false;
    }

    /**
     * Visits the records of a bucket.
     *
     * @param visitor returns whether to go on
     * @return whether to go on
     */
    public boolean each(int bucketIndex, MemorySegment bucket, Predicate<StoredFlow> visitor) {
        load(bucketIndex, bucket);
        while (next()) {
            if (!visitor.test(this)) {
                return false;
            }
        }
        return true;
    }

    IpAddress.Family family() {
        return Addresses.family(getInt(FlowAbi.Flow.FAMILY));
    }

    public Flow.Peer client() {
        return new Flow.Peer(address(family(), FlowAbi.Flow.CLIENT, FlowAbi.FlowAddresses.CLIENT), clientPort());
    }

    public int clientPort() {
        return getInt(FlowAbi.Flow.CLIENT_PORT);
    }

    public Flow.Peer vip() {
        return new Flow.Peer(
                address(family(), FlowAbi.Flow.VIP, FlowAbi.FlowAddresses.VIP), getInt(FlowAbi.Flow.VIP_PORT));
    }

    public Flow.Peer target() {
        return target(tunnel());
    }

    /** The target behind this tunnel. Pass 0 for a record of an earlier layout, which has other fields where {@link #tunnel()} reads. */
    public Flow.Peer target(int tunnel) {
        IpAddress.Family family = tunnel == 0 ? family() : Tunnel.family(tunnel);
        return new Flow.Peer(
                address(family, FlowAbi.Flow.ADDRESS, FlowAbi.FlowAddresses.TARGET), getInt(FlowAbi.Flow.PORT));
    }

    private IpAddress address(IpAddress.Family family, Field word, Field whole) {
        if (family == IpAddress.Family.V4) {
            return new IpAddress(IpAddress.Family.V4, 0, get(word));
        }
        int line = start | WAYS.width(); // the second of a pair
        return new IpAddress(
                IpAddress.Family.V6,
                whole.get(bucket, line, 0) << 32 | whole.get(bucket, line, 1),
                whole.get(bucket, line, 2) << 32 | whole.get(bucket, line, 3));
    }

    /** The number of its protocol. */
    public int protocol() {
        return getInt(FlowAbi.Flow.PROTOCOL);
    }

    public FlowState state() {
        return FlowState.of(getInt(FlowAbi.Flow.STATE));
    }

    /** Whether the flow is an open connection, as defined by {@code is_open()} in {@code bpf/flow/state.h}. */
    public boolean isOpen() {
        FlowState state = state();
        int flags = getInt(FlowAbi.Flow.FLAGS);
        return (state == FlowState.ESTABLISHED || (state == FlowState.SILENT && protocol() == Protocol.TCP.number()))
                && (flags & FlowAbi.FLOW_RESET) == 0
                && (flags & BOTH_FINS) != BOTH_FINS;
    }

    /** The number of the peer that carries the flow, if it is a shadow. */
    public int owner() {
        return getInt(FlowAbi.Flow.OWNER);
    }

    public int proxy() {
        Field bytes = FlowAbi.Flow.PROXY;
        return (int)
                (bytes.get(bucket, start, 0) | bytes.get(bucket, start, 1) << 8 | bytes.get(bucket, start, 2) << 16);
    }

    public Optional<Flow.Splice> splice() {
        return splice(getInt(FlowAbi.Flow.ACKNOWLEDGMENT), getInt(FlowAbi.Flow.SCALES));
    }

    /** @param addresses the source address with a number */
    public Optional<TranslatedSource> source(IntFunction<IpAddress> addresses) {
        int mode = getInt(FlowAbi.Flow.MODE);
        if ((mode & FlowAbi.MODE_FULL_NAT) == 0) {
            return Optional.empty();
        }
        int number = getInt(FlowAbi.Flow.SOURCE);
        IpAddress address = number == FlowAbi.SOURCE_VIP ? vip().address() : addresses.apply(number);
        return Optional.of(source(address, getInt(FlowAbi.Flow.SOURCE_PORT), mode));
    }

    public static TranslatedSource source(IpAddress address, int port, int mode) {
        return new TranslatedSource(new Flow.Peer(address, port), (mode & FlowAbi.MODE_HOST_SOURCE) != 0);
    }

    /** See {@link Tunnel}. It is in the place of the hop to the client. */
    public int tunnel() {
        return (get(FlowAbi.Flow.MODE) & FlowAbi.MODE_DSR) == 0 ? 0 : getInt(FlowAbi.Flow.CLIENT_HOP);
    }

    /** Without scales there is no splice, whatever the offset is. */
    public static Optional<Flow.Splice> splice(int offset, int scales) {
        return scales == 0 ? Optional.empty() : Optional.of(new Flow.Splice(offset, scales));
    }

    /** A field of the record. */
    public long get(Field field) {
        return field.get(bucket, start, 0);
    }

    public int getInt(Field field) {
        return (int) get(field);
    }

    /** The number of its place, by which its totals and its mark are found. */
    public int place() {
        return bucketIndex << WAY_BITS | start / WAYS.width();
    }
}
