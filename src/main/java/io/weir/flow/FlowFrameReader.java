package io.weir.flow;

import static io.weir.flow.Frames.require;

import java.nio.ByteBuffer;
import java.util.BitSet;

/** Parses the frames that {@link FlowFrameWriter} writes, and rejects any other input. */
final class FlowFrameReader {

    static final String WRONG_VERSION = "the content does not match the version";

    private FlowFrameReader() {}

    static boolean hasUnknownVersion(byte[] frame) {
        return frame.length > 0 && !isKnown(frame[0]);
    }

    private static boolean isKnown(int version) {
        return version >= FlowFrameWriter.VERSION && version <= FlowFrameWriter.NEWEST_VERSION;
    }

    static FlowFrame read(byte[] bytes) {
        return Frames.parse(bytes, frame -> {
            int version = frame.get();
            require(isKnown(version), "unknown version");
            FlowFrameType type = FlowFrameType.ofNumber(frame.get());
            require(type == FlowFrameType.CHANGES || version == FlowFrameWriter.VERSION, WRONG_VERSION);
            return body(type, version, frame);
        });
    }

    private static FlowFrame body(FlowFrameType type, int version, ByteBuffer frame) {
        FlowFrame.Head head = new FlowFrame.Head(frame.getInt(), frame.getInt(), frame.getInt());
        return switch (type) {
            case HELLO -> new FlowFrame.Hello(head, frame.getLong(), frame.getLong());
            case BEGIN -> new FlowFrame.Begin(head, buckets(frame));
            case CHANGES -> new FlowFrame.Changes(head, ChangesReader.read(frame, version));
            case END -> new FlowFrame.End(head, digest(frame));
            case SUM -> new FlowFrame.Sum(head, digest(frame));
            case BUCKET_SUMS -> sums(head, frame);
            case SILENCE -> silence(head);
            case ACK -> new FlowFrame.Ack(replyStream(type, head), head.number());
            case DIFFER -> new FlowFrame.SumsRequest(replyStream(type, head));
            case ASK -> new FlowFrame.ResendRequest(replyStream(type, head), buckets(frame));
            case AGAIN -> new FlowFrame.RestartRequest(replyStream(type, head));
        };
    }

    private static FlowFrame.Silence silence(FlowFrame.Head head) {
        require(head.equals(FlowFrame.Silence.FRAME.head()), "the header of SILENCE is not zero");
        return FlowFrame.Silence.FRAME;
    }

    private static int replyStream(FlowFrameType type, FlowFrame.Head head) {
        require(type == FlowFrameType.ACK || head.number() == 0, "an answer other than ACK has a frame number");
        require(head.millis() == 0, "an answer has a timestamp");
        return head.stream();
    }

    private static BitSet buckets(ByteBuffer frame) {
        byte[] bits = new byte[FlowFrameWriter.BITMAP_BYTES];
        frame.get(bits);
        BitSet buckets = BitSet.valueOf(bits);
        require(!buckets.isEmpty(), "the set of buckets is empty");
        return buckets;
    }

    private static Digest digest(ByteBuffer frame) {
        return new Digest(count(frame), frame.getLong());
    }

    private static FlowFrame.BucketSums sums(FlowFrame.Head head, ByteBuffer frame) {
        int[] counts = new int[FlowFingerprint.BUCKETS];
        long[] sums = new long[FlowFingerprint.BUCKETS];
        for (int bucket = 0; bucket < FlowFingerprint.BUCKETS; bucket++) {
            counts[bucket] = count(frame);
            sums[bucket] = frame.getLong();
        }
        return new FlowFrame.BucketSums(head, counts, sums);
    }

    private static int count(ByteBuffer frame) {
        int count = frame.getInt();
        require(count >= 0, "negative count");
        return count;
    }
}
