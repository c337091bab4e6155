package io.weir.flow;

import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Writes flow replication frames; {@link FlowFrame} explains each type. Numbers are big-endian, and sizes in bytes are
 * in parentheses. The header has the version (1), the {@link FlowFrameType} (1), the stream id (4), the frame number
 * (4) and the sender's clock in milliseconds (4). An ACK carries the number of the frame that it acknowledges. The
 * clock is zero in ACK, DIFFER, ASK and AGAIN. The body depends on the type:
 *
 * <pre>
 * HELLO        flow table id (8), hash secret (8)
 * BEGIN, ASK   a bitmap of the hash buckets (128); bucket 0 is the lowest bit of the first byte
 * CHANGES      see {@link ChangesWriter}
 * END, SUM     number of flows (4), checksum (8)
 * BUCKET_SUMS  for each bucket, the number of flows (4) and their checksum (8)
 * SILENCE      nothing, and the rest of the header is zero
 * ACK, DIFFER, AGAIN  nothing
 * </pre>
 */
final class FlowFrameWriter {

    /**
     * The oldest supported frame version. A frame uses it unless the frame's content needs a newer version. Version 1
     * is not supported, because it hashed flows differently.
     */
    static final byte VERSION = 2;

    /** The frame version required to send a flow that has FIN or RST flags. */
    private static final int CLOSE_FLAGS_VERSION = 6;

    /** The newest frame version. It is required to send a flow that is translated between IPv4 and IPv6. */
    static final int NEWEST_VERSION = 7;

    static final int HEAD = 14;
    static final int BITMAP = FlowFingerprint.BUCKETS / 8;
    static final int BUCKET = 12;

    private FlowFrameWriter() {}

    /** Returns the lowest frame version that can encode this flow. Versions 2 to 5 each added one {@link FlowKind}. */
    static int versionFor(FlowRecord flow) {
        if (flow.crossesFamilies()) {
            return NEWEST_VERSION;
        }
        return flow.closeFlags().isEmpty() ? VERSION + flow.kind().ordinal() : CLOSE_FLAGS_VERSION;
    }

    static byte[] write(FlowFrame frame) {
        return switch (frame) {
            case FlowFrame.Hello hello ->
                header(FlowFrameType.HELLO, hello.head(), 16)
                        .putLong(hello.table())
                        .putLong(hello.secret())
                        .array();
            case FlowFrame.Begin begin ->
                bits(header(FlowFrameType.BEGIN, begin.head(), BITMAP), begin.buckets())
                        .array();
            case FlowFrame.Changes changes -> changes(changes);
            case FlowFrame.End end -> digest(header(FlowFrameType.END, end.head(), BUCKET), end.digest());
            case FlowFrame.Sum sum -> digest(header(FlowFrameType.SUM, sum.head(), BUCKET), sum.digest());
            case FlowFrame.BucketSums sums -> buckets(sums);
            case FlowFrame.Silence silence ->
                header(FlowFrameType.SILENCE, silence.head(), 0).array();
            case FlowFrame.Ack ack ->
                answer(FlowFrameType.ACK, ack.stream(), ack.number(), 0).array();
            case FlowFrame.Differ differ ->
                answer(FlowFrameType.DIFFER, differ.stream(), 0, 0).array();
            case FlowFrame.Ask ask ->
                bits(answer(FlowFrameType.ASK, ask.stream(), 0, BITMAP), ask.buckets())
                        .array();
            case FlowFrame.Again again ->
                answer(FlowFrameType.AGAIN, again.stream(), 0, 0).array();
        };
    }

    static ByteBuffer header(FlowFrameType type, FlowFrame.Head head, int body) {
        return ByteBuffer.allocate(HEAD + body)
                .put(VERSION)
                .put(type.number())
                .putInt(head.stream())
                .putInt(head.number())
                .putInt(head.millis());
    }

    private static ByteBuffer answer(FlowFrameType type, int stream, int number, int body) {
        return header(type, new FlowFrame.Head(stream, number, 0), body);
    }

    private static byte[] changes(FlowFrame.Changes frame) {
        ChangesWriter writer = new ChangesWriter();
        for (FlowFrame.Change change : frame.changes()) {
            if (!writer.add(change.open(), change.flow())) {
                throw new IllegalArgumentException(frame.changes().size() + " changes are too many for a frame");
            }
        }
        return writer.finish(frame.head());
    }

    private static ByteBuffer bits(ByteBuffer frame, BitSet buckets) {
        int start = frame.position();
        frame.put(buckets.toByteArray());
        return frame.position(start + BITMAP);
    }

    private static byte[] digest(ByteBuffer frame, Digest digest) {
        return frame.putInt(digest.flows()).putLong(digest.root()).array();
    }

    private static byte[] buckets(FlowFrame.BucketSums sums) {
        ByteBuffer frame = header(FlowFrameType.BUCKET_SUMS, sums.head(), BUCKET * FlowFingerprint.BUCKETS);
        for (int bucket = 0; bucket < FlowFingerprint.BUCKETS; bucket++) {
            frame.putInt(sums.counts()[bucket]).putLong(sums.sums()[bucket]);
        }
        return frame.array();
    }
}
