package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * Collects opened and closed flows for one frame. Listeners and targets are written once, and each flow refers to them
 * by index. The sizes in parentheses are in bytes.
 *
 * <pre>
 * listener count (2); per listener: UDP and V6 flags (1), address (4 or 16), port (2), proxy name length (1), name
 * target count (2); per target: V6 flag (1), address (4 or 16), port (2), zone name length (1), name
 * flow count (2); per flow: CLOSED, DIRECT and the flags below (1), listener index (2), target index (2),
 *         client address (4 or 16), client port (2), age in ms (4), idle time in ms (4), and then
 *     if SPLICED:      TCP sequence offset (4), window scales (1)
 *     if TRANSLATED:   NAT source address in the target's family (4 or 16), NAT source port (2)
 *     if TUNNEL:       GUE port, or 0 without GUE (2)
 *     if CLOSE_FLAGS:  the bits of {@link CloseFlags}, not all zero (1)
 * </pre>
 */
final class ChangesWriter {

    static final int UDP = 1;
    static final int V6 = 2;
    static final int CLOSED = 1;
    static final int SPLICED = 2;
    static final int TRANSLATED = 4;
    static final int DIRECT = 8;
    static final int TUNNEL = 16;
    static final int CLOSE_FLAGS = 32;

    /** The frame size limit. Peers of every Weir version accept frames of this size. */
    static final int MAX_BYTES = PeerLink.MAX_FRAME;

    private static final int RECENT_BITS = 8;

    private final Map<Listener, Integer> listeners = new HashMap<>();
    private final Map<Endpoint, Integer> targets = new HashMap<>();
    private final ByteBuffer listenerBytes = ByteBuffer.allocate(MAX_BYTES);
    private final ByteBuffer targetBytes = ByteBuffer.allocate(MAX_BYTES);
    private final ByteBuffer flowBytes = ByteBuffer.allocate(MAX_BYTES);

    // Create these lambdas only once. Allocating them for each flow would cost more than encoding the flow.
    private final Function<Listener, Integer> appendListener = this::append;
    private final Function<Endpoint, Integer> appendTarget = this::append;

    /** Saves two hash map lookups per IPv4 flow of a table scan, where flows share their VIP and target objects. */
    private final CachedIndices[] recent = new CachedIndices[1 << RECENT_BITS];

    private long frameNumber;
    private int flowCount;
    private byte version = FlowFrameWriter.VERSION;

    /** A flow's listener index (upper 16 bits) and target index (lower 16 bits), which are valid for one frame. */
    private record CachedIndices(FlowRecord flow, long frameNumber, int indices) {}

    record Listener(Protocol protocol, Flow.Peer vip, String proxy) {

        // Hand-written because it runs for every flow, and a record's generated equals() is slow without the C2 JIT.
        @Override
        public boolean equals(Object other) {
            return other instanceof Listener that
                    && protocol == that.protocol
                    && vip.equals(that.vip)
                    && proxy.equals(that.proxy);
        }

        @Override
        public int hashCode() {
            return vip.hashCode();
        }
    }

    boolean isEmpty() {
        return flowCount == 0;
    }

    int bytes() {
        return FlowFrameWriter.HEAD_BYTES
                + 6
                + listenerBytes.position()
                + targetBytes.position()
                + flowBytes.position();
    }

    /** Returns false if the frame is full. */
    boolean add(boolean open, FlowRecord flow) {
        // 512 bytes are more than any flow needs, including its listener and its target.
        if (bytes() > MAX_BYTES - 512) {
            return false;
        }
        DirectReturn direct = flow.directReturn().orElse(null);
        int flags = (open ? 0 : CLOSED)
                | (flow.splice().isPresent() ? SPLICED : 0)
                | (flow.source().isPresent() ? TRANSLATED : 0)
                | (direct != null ? DIRECT : 0)
                | (direct != null && direct.isTunnel() ? TUNNEL : 0)
                | (flow.closeFlags().isEmpty() ? 0 : CLOSE_FLAGS);
        flowBytes.put((byte) flags).putInt(indices(flow));
        write(flowBytes, flow.client());
        flowBytes.putLong(clampU32(flow.ageMillis()) << 32 | clampU32(flow.idleMillis()));
        if (flow.splice().isPresent()) {
            Flow.Splice splice = flow.splice().get();
            flowBytes.putInt(splice.offset()).put((byte) splice.scales());
        }
        if (flow.source().isPresent()) {
            write(flowBytes, flow.source().get().peer());
        }
        if (direct != null && direct.isTunnel()) {
            flowBytes.putShort((short) direct.guePort());
        }
        if (!flow.closeFlags().isEmpty()) {
            flowBytes.put((byte) flow.closeFlags().bits());
        }
        version = (byte) Math.max(version, FlowFrameWriter.versionFor(flow));
        flowCount++;
        return true;
    }

    /** Returns the indices of the flow's listener and target, and adds either to the frame if it is new. */
    @SuppressWarnings("ReferenceEquality") // equal but distinct objects only cause a cache miss
    private int indices(FlowRecord flow) {
        Endpoint target = flow.target();
        long key = (target.address().low() * 31 + target.port()) * 31
                + flow.vip().address().low();
        int slot = (int) (key * 0x9E3779B97F4A7C15L >>> Long.SIZE - RECENT_BITS);
        CachedIndices cached = recent[slot];
        if (cached == null
                || cached.frameNumber() != frameNumber
                || cached.flow().target() != target
                || cached.flow().vip() != flow.vip()
                || cached.flow().proxy() != flow.proxy()
                || cached.flow().protocol() != flow.protocol()) {
            int listener =
                    listeners.computeIfAbsent(new Listener(flow.protocol(), flow.vip(), flow.proxy()), appendListener);
            recent[slot] = new CachedIndices(
                    flow, frameNumber, listener << 16 | targets.computeIfAbsent(target, appendTarget));
        }
        return recent[slot].indices();
    }

    /** Returns the frame and clears the writer. */
    byte[] finish(FlowFrame.Head head) {
        ByteBuffer frame = FlowFrameWriter.header(FlowFrameType.CHANGES, head, bytes() - FlowFrameWriter.HEAD_BYTES);
        frame.putShort((short) listeners.size()).put(listenerBytes.flip());
        frame.putShort((short) targets.size()).put(targetBytes.flip());
        frame.putShort((short) flowCount).put(flowBytes.flip());
        frame.put(0, version);
        clear();
        return frame.array();
    }

    void clear() {
        listeners.clear();
        targets.clear();
        listenerBytes.clear();
        targetBytes.clear();
        flowBytes.clear();
        frameNumber++;
        flowCount = 0;
        version = FlowFrameWriter.VERSION;
    }

    /** Writes a listener that is new in this frame, and returns its index. */
    private int append(Listener listener) {
        IpAddress address = listener.vip().address();
        listenerBytes.put((byte) ((listener.protocol() == Protocol.UDP ? UDP : 0) | family(address)));
        write(listenerBytes, listener.vip());
        Frames.putText(listenerBytes, listener.proxy());
        return listeners.size();
    }

    private int append(Endpoint target) {
        targetBytes.put((byte) family(target.address()));
        write(targetBytes, new Flow.Peer(target.address(), target.port()));
        Frames.putText(targetBytes, target.zone().orElse(""));
        return targets.size();
    }

    private static void write(ByteBuffer out, Flow.Peer peer) {
        IpAddress address = peer.address();
        if (address.family() == IpAddress.Family.V4) {
            out.putInt((int) address.low());
        } else {
            out.putLong(address.high()).putLong(address.low());
        }
        out.putShort((short) peer.port());
    }

    private static int family(IpAddress address) {
        return address.family() == IpAddress.Family.V6 ? V6 : 0;
    }

    private static long clampU32(long millis) {
        return Math.max(0, Math.min(millis, 0xffff_ffffL));
    }
}
