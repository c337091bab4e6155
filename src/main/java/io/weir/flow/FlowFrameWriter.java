package io.weir.flow;

import java.nio.ByteBuffer;

/**
 * Writes flow replication frames. Each has a header, and a body that depends on its type (see {@link FlowFrame}).
 * Numbers are big-endian. Sizes in bytes are in parentheses.
 *
 * <pre>
 * Header       version (1), {@link FlowFrameType} (1), stream id (4), frame number (4), sender's clock in ms (4)
 *
 * HELLO        flow table id (8), hash secret (8)
 * BEGIN, ASK   a bitmap of the hash buckets (128); bucket 0 is the lowest bit of the first byte
 * CHANGES      see {@link ChangesWriter}
 * END, SUM     number of flows (4), checksum (8)
 * BUCKET_SUMS  for each bucket, the number of flows (4) and their checksum (8)
 * ACK          no body; the header has the number of the acknowledged frame
 * SILENCE      no body; the stream id, frame number and clock are zero
 * </pre>
 * DIFFER and AGAIN have no body either. The clock is zero in ACK, DIFFER, ASK and AGAIN.
 */
final class FlowFrameWriter {

    /**
     * The oldest supported frame version, and the default for writing. Version 1 is not supported, because it hashed
     * flows differently.
     */
    static final byte VERSION = 2;

    private static final int CLOSE_FLAGS_VERSION = 6;

    /** The newest frame version. It added support for flows that are translated between IPv4 and IPv6. */
    static final int NEWEST_VERSION = 7;

    static final int HEAD_BYTES = 14;
    static final int BITMAP_BYTES = FlowFingerprint.BUCKETS / 8;
    static final int SUM_BYTES = 12;

    private FlowFrameWriter() {}

    /** Returns the oldest frame version that can encode this flow. */
    static int versionFor(FlowRecord flow) {
        if (flow.crossesFamilies()) {
            return NEWEST_VERSION;
        }
        return flow.closeFlags().isEmpty() ? VERSION + flow.kind().ordinal() : CLOSE_FLAGS_VERSION;
    }

    static byte[] write(FlowFrame frame) {
        ByteBuffer encoded = switch (frame) {
            case FlowFrame.Hello(var head, long tableId, long secret) ->
                header(FlowFrameType.HELLO, head, 16).putLong(tableId).putLong(secret);
            case FlowFrame.Begin(var head, var buckets) ->
                header(FlowFrameType.BEGIN, head, BITMAP_BYTES).put(buckets.toByteArray());
            case FlowFrame.Changes changes -> ByteBuffer.wrap(changes(changes));
            case FlowFrame.End end -> digest(FlowFrameType.END, end.head(), end.digest());
            case FlowFrame.Sum sum -> digest(FlowFrameType.SUM, sum.head(), sum.digest());
            case FlowFrame.BucketSums sums -> buckets(sums);
            case FlowFrame.Silence silence -> header(FlowFrameType.SILENCE, silence.head(), 0);
            case FlowFrame.Ack ack -> reply(FlowFrameType.ACK, ack.stream(), ack.number(), 0);
            case FlowFrame.SumsRequest request -> reply(FlowFrameType.DIFFER, request.stream(), 0, 0);
            case FlowFrame.ResendRequest(int stream, var buckets) ->
                reply(FlowFrameType.ASK, stream, 0, BITMAP_BYTES).put(buckets.toByteArray());
            case FlowFrame.RestartRequest request -> reply(FlowFrameType.AGAIN, request.stream(), 0, 0);
        };
        return encoded.array();
    }

    static ByteBuffer header(FlowFrameType type, FlowFrame.Head head, int bodyBytes) {
        return ByteBuffer.allocate(HEAD_BYTES + bodyBytes)
                .put(VERSION)
                .put(type.number)
                .putInt(head.stream())
                .putInt(head.number())
                .putInt(head.millis());
    }

    private static ByteBuffer reply(FlowFrameType type, int stream, int number, int bodyBytes) {
        return header(type, new FlowFrame.Head(stream, number, 0), bodyBytes);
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

    private static ByteBuffer digest(FlowFrameType type, FlowFrame.Head head, Digest digest) {
        return header(type, head, SUM_BYTES).putInt(digest.flows()).putLong(digest.root());
    }

    private static ByteBuffer buckets(FlowFrame.BucketSums sums) {
        ByteBuffer frame = header(FlowFrameType.BUCKET_SUMS, sums.head(), SUM_BYTES * FlowFingerprint.BUCKETS);
        for (int bucket = 0; bucket < FlowFingerprint.BUCKETS; bucket++) {
            frame.putInt(sums.counts()[bucket]).putLong(sums.sums()[bucket]);
        }
        return frame;
    }
}
