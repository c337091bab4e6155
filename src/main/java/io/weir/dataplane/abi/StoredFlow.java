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

/**
 * A cursor over the records in a copy of a flow table bucket. The same object is reused for all records of a scan, so a
 * visitor must not keep it.
 */
public final class StoredFlow {

    /**
     * The number of low bits in a flow table index that select the slot within a bucket. See {@code bpf/flow/table.h}.
     */
    static final int SLOT_BITS = 5;

    public static final int BOTH_FINS = FlowAbi.FLOW_FIN_CLIENT | FlowAbi.FLOW_FIN_TARGET;

    private static final Field SLOTS = FlowAbi.FlowBucket.FLOWS;

    private final byte[] bucket = new byte[SLOTS.size()];

    /** The byte offset of the current record in the bucket. */
    private int recordOffset;

    /** The flow table index at which {@link #bucket} starts. */
    private int firstIndex;

    /** Loads the answer to an {@code ORDER_READ} command. Returns false if the data path did not find the flow. */
    public boolean loadResponse(byte[] responses, int offset) {
        System.arraycopy(responses, offset, bucket, 0, 2 * SLOTS.width());
        recordOffset = 0;
        // The response carries the flow's table index in a field that is otherwise padding.
        firstIndex = (int) FlowAbi.FlowAddresses.PAD.get(bucket, SLOTS.width(), 0);
        return state() != FlowState.NONE;
    }

    /**
     * Visits each flow in a bucket. Stops and returns false if the visitor returns false. This object then still points
     * to that flow.
     */
    public boolean forEach(MemorySegment key, MemorySegment value, Predicate<StoredFlow> visitor) {
        MemorySegment.copy(value, ValueLayout.JAVA_BYTE, SLOTS.offset(), bucket, 0, bucket.length);
        firstIndex = key.get(ValueLayout.JAVA_INT, 0) << SLOT_BITS;
        int stateOffset = FlowAbi.Flow.STATE.offset();
        for (int offset = 0; offset < bucket.length; offset += SLOTS.width()) {
            if (bucket[offset + stateOffset] != 0) { // state 0 is a free slot, or the second half of an IPv6 record
                recordOffset = offset;
                if (!visitor.test(this)) {
                    return false;
                }
            }
        }
        return true;
    }

    IpAddress.Family family() {
        return Addresses.family(getByte(FlowAbi.Flow.FAMILY));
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
        return target(getByte(FlowAbi.Flow.MODE), tunnel());
    }

    /** Returns the flow's target. Pass 0 as the mode or tunnel if an old record format lacks that field. */
    public Flow.Peer target(int mode, int tunnel) {
        IpAddress address = address(targetFamily(mode, tunnel), FlowAbi.Flow.ADDRESS, FlowAbi.FlowAddresses.TARGET);
        return new Flow.Peer(address, getInt(FlowAbi.Flow.PORT));
    }

    private IpAddress.Family targetFamily(int mode, int tunnel) {
        return tunnel == 0 ? translatedFamily(family(), mode) : Tunnel.family(tunnel);
    }

    public boolean isIpv4Only() {
        return family() == IpAddress.Family.V4
                && targetFamily(getByte(FlowAbi.Flow.MODE), tunnel()) == IpAddress.Family.V4;
    }

    /** Returns the VIP, its port, the protocol and the family as one number. It is unique only for IPv4. */
    public long rawVip() {
        return FlowAbi.Flow.VIP.getRaw(bucket, recordOffset);
    }

    /** Returns the target's address, port and index as one number. It is unique only for IPv4. */
    public long rawTarget() {
        return FlowAbi.Flow.ADDRESS.getRaw(bucket, recordOffset);
    }

    public static IpAddress.Family translatedFamily(IpAddress.Family client, int mode) {
        boolean isV4 = (client == IpAddress.Family.V4) == ((mode & FlowAbi.MODE_CROSS_FAMILY) == 0);
        return isV4 ? IpAddress.Family.V4 : IpAddress.Family.V6;
    }

    private IpAddress address(IpAddress.Family family, Field v4Field, Field v6Field) {
        if (family == IpAddress.Family.V4) {
            return new IpAddress(IpAddress.Family.V4, 0, getU32(v4Field));
        }
        int secondSlot =
                recordOffset | SLOTS.width(); // an IPv6 record fills two slots; the second has the full addresses
        return new IpAddress(
                IpAddress.Family.V6,
                v6Field.get(bucket, secondSlot, 0) << 32 | v6Field.get(bucket, secondSlot, 1),
                v6Field.get(bucket, secondSlot, 2) << 32 | v6Field.get(bucket, secondSlot, 3));
    }

    public int protocol() {
        return getByte(FlowAbi.Flow.PROTOCOL);
    }

    public FlowState state() {
        return FlowState.of(getByte(FlowAbi.Flow.STATE));
    }

    /**
     * Whether the connection is open. A TCP flow past its idle timeout counts as open, because neither end has closed
     * it. Keep this in sync with {@code is_open()} in {@code bpf/flow/state.h}.
     */
    public boolean isOpen() {
        FlowState state = state();
        return (state == FlowState.ESTABLISHED || (state == FlowState.SILENT && protocol() == Protocol.TCP.number()))
                && !isClosed();
    }

    /** Whether the flags show an RST, or a FIN in both directions. */
    public boolean isClosed() {
        int flags = getByte(FlowAbi.Flow.FLAGS);
        return (flags & FlowAbi.FLOW_RESET) != 0 || (flags & BOTH_FINS) == BOTH_FINS;
    }

    /** For a flow replicated from a peer, returns the number that identifies the peer. */
    public int owner() {
        return getInt(FlowAbi.Flow.OWNER);
    }

    public int proxy() {
        int offset = recordOffset + FlowAbi.Flow.PROXY.offset();
        return bucket[offset] & 0xff | (bucket[offset + 1] & 0xff) << 8 | (bucket[offset + 2] & 0xff) << 16;
    }

    public Optional<Flow.Splice> splice() {
        return splice((int) getU32(FlowAbi.Flow.ACKNOWLEDGMENT), getByte(FlowAbi.Flow.SCALES));
    }

    /**
     * Returns the flow's source after NAT.
     *
     * @param addresses converts a source index to its IP address
     */
    public Optional<TranslatedSource> source(IntFunction<IpAddress> addresses) {
        int mode = getByte(FlowAbi.Flow.MODE);
        if ((mode & FlowAbi.MODE_FULL_NAT) == 0) {
            return Optional.empty();
        }
        int number = getByte(FlowAbi.Flow.SOURCE);
        IpAddress address = number == FlowAbi.SOURCE_VIP ? vip().address() : addresses.apply(number);
        return Optional.of(source(address, getInt(FlowAbi.Flow.SOURCE_PORT), mode));
    }

    public static TranslatedSource source(IpAddress address, int port, int mode) {
        return new TranslatedSource(new Flow.Peer(address, port), (mode & FlowAbi.MODE_HOST_SOURCE) != 0);
    }

    /** Returns the encoded {@link Tunnel}, or 0 if there is none. DSR flows store it in {@code client_hop}. */
    public int tunnel() {
        return hasMode(FlowAbi.MODE_DSR) ? getInt(FlowAbi.Flow.CLIENT_HOP) : 0;
    }

    public boolean hasMode(int anyOfBits) {
        return (getByte(FlowAbi.Flow.MODE) & anyOfBits) != 0;
    }

    /**
     * Returns the TCP sequence number translation of a flow that was routed by SNI; empty for any other flow.
     *
     * @param scales the encoded TCP window scale factors, which are nonzero only in flows that were routed by SNI
     */
    public static Optional<Flow.Splice> splice(int offset, int scales) {
        return scales == 0 ? Optional.empty() : Optional.of(new Flow.Splice(offset, scales));
    }

    public long get(Field field) {
        return field.get(bucket, recordOffset, 0);
    }

    public int getInt(Field field) {
        return (int) get(field);
    }

    /** Reads a 4-byte field, faster than {@link #get}. */
    public long getU32(Field field) {
        return field.getU32(bucket, recordOffset);
    }

    /** Unlike {@link #get}, this method is short enough for the C1 compiler to inline. */
    public int getByte(Field field) {
        return bucket[recordOffset + field.offset()] & 0xff;
    }

    /** Returns the record's index in the flow table. The maps {@code totals} and {@code route_marks} use it as key. */
    public int index() {
        return firstIndex + recordOffset / SLOTS.width();
    }
}
