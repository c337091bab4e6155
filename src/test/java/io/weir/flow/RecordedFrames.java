package io.weir.flow;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * One frame of every type. {@code frames-0.1.0.txt} has their bytes as version 0.1.0 wrote them. To record another
 * version, run {@link #main} with that version's classes.
 */
final class RecordedFrames {

    static final long SECRET = 0x5eed_0f_f1075L;

    private static final FlowFrame.Head HEADER = new FlowFrame.Head(7, 3, 123_456);

    private RecordedFrames() {}

    static List<FlowRecord> flows() {
        return List.of(
                flow(Protocol.TCP, "192.0.2.7", 40_000, "203.0.113.1", 443, "10.0.0.1", "web", 3600, 2),
                flow(Protocol.UDP, "192.0.2.7", 40_000, "203.0.113.1", 53, "10.0.0.2", "dns", 0, 0),
                flow(Protocol.TCP, "2001:db8::7", 65_535, "2001:db8:a::1", 1, "fe80::2", "web-6", 86_400, 299));
    }

    private static FlowRecord flow(
            Protocol protocol,
            String client,
            int clientPort,
            String vip,
            int vipPort,
            String target,
            String proxy,
            int ageSeconds,
            int idleSeconds) {
        return new FlowRecord(
                protocol,
                new Flow.Peer(IpAddress.parse(client), clientPort),
                new Flow.Peer(IpAddress.parse(vip), vipPort),
                new Endpoint(
                        IpAddress.parse(target),
                        target.startsWith("fe80") ? Optional.of("eth1") : Optional.empty(),
                        8080),
                proxy,
                Duration.ofSeconds(ageSeconds),
                Duration.ofSeconds(idleSeconds));
    }

    static Map<String, FlowFrame> frames() {
        BitSet buckets = new BitSet();
        buckets.set(0);
        buckets.set(1023);
        int[] counts = new int[FlowFingerprint.BUCKETS];
        long[] sums = new long[FlowFingerprint.BUCKETS];
        for (FlowRecord flow : flows()) {
            long fingerprint = FlowFingerprint.of(flow, SECRET);
            counts[FlowFingerprint.bucket(fingerprint)]++;
            sums[FlowFingerprint.bucket(fingerprint)] += fingerprint;
        }
        Map<String, FlowFrame> frames = new LinkedHashMap<>();
        frames.put("hello", new FlowFrame.Hello(HEADER, -4711, SECRET));
        frames.put("begin", new FlowFrame.Begin(HEADER, buckets));
        frames.put(
                "changes",
                new FlowFrame.Changes(
                        HEADER,
                        List.of(
                                new FlowFrame.Change(true, flows().get(0)),
                                new FlowFrame.Change(true, flows().get(1)),
                                new FlowFrame.Change(true, flows().get(2)),
                                new FlowFrame.Change(false, flows().get(0)))));
        frames.put("end", new FlowFrame.End(HEADER, new Digest(3, sums[0] + 1)));
        frames.put("sum", new FlowFrame.Sum(HEADER, new Digest(3, -1)));
        frames.put("bucket-sums", new FlowFrame.BucketSums(HEADER, counts, sums));
        frames.put("silence", new FlowFrame.Silence(new FlowFrame.Head(0, 0, 0)));
        frames.put("ack", new FlowFrame.Ack(7, 3));
        frames.put("differ", new FlowFrame.SumsRequest(7));
        frames.put("ask", new FlowFrame.ResendRequest(7, buckets));
        frames.put("again", new FlowFrame.RestartRequest(7));
        return frames;
    }

    public static void main(String[] arguments) {
        frames().forEach((name, frame) ->
                System.out.println(name + " " + HexFormat.of().formatHex(FlowFrameWriter.write(frame))));
    }
}
