package io.weir.flow;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/** Creates flow records and replication frames for tests. */
final class Flows {

    private static final Flow.Peer VIP = new Flow.Peer(IpAddress.parse("192.0.2.80"), 443);
    private static final Endpoint TARGET = Endpoint.of("10.1.0.1", 8080);

    private Flows() {}

    /** Returns a distinct flow for each number. All flows have the same target. */
    static FlowRecord numbered(int number) {
        return new FlowRecord(
                Protocol.TCP,
                new Flow.Peer(
                        new IpAddress(IpAddress.Family.V4, 0, 0x0a000000L + number / 60_000), 1 + number % 60_000),
                VIP,
                TARGET,
                "web",
                Duration.ofSeconds(5),
                Duration.ofSeconds(1));
    }

    static FlowRecord spliced(int number, int offset) {
        return FlowCopies.withSplice(numbered(number), Optional.of(new Flow.Splice(offset, 8)));
    }

    static FlowRecord withTarget(FlowRecord flow, String target) {
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                Endpoint.parse(target),
                flow.proxy(),
                flow.age(),
                flow.idle());
    }

    static FlowRecord random(Random random) {
        IpAddress.Family family = IpAddress.Family.values()[random.nextInt(2)];
        Protocol protocol = Protocol.values()[random.nextInt(2)];
        return new FlowRecord(
                protocol,
                new Flow.Peer(randomAddress(family, random), random.nextInt(65_536)),
                new Flow.Peer(randomAddress(family, random), random.nextInt(65_536)),
                randomTarget(random),
                random.nextBoolean() ? "" : "proxy-" + random.nextInt(100),
                random.nextLong(0x1_0000_0000L),
                random.nextLong(0x1_0000_0000L),
                protocol == Protocol.TCP && random.nextInt(8) == 0
                        ? Optional.of(randomSplice(random))
                        : Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                CloseFlags.NONE);
    }

    static Flow.Splice randomSplice(Random random) {
        return new Flow.Splice(random.nextInt(), 1 + random.nextInt(255));
    }

    private static Endpoint randomTarget(Random random) {
        int port = 1 + random.nextInt(65_535);
        return switch (random.nextInt(3)) {
            case 0 -> new Endpoint(randomAddress(IpAddress.Family.V4, random), Optional.empty(), port);
            case 1 -> new Endpoint(randomAddress(IpAddress.Family.V6, random), Optional.empty(), port);
            default -> Endpoint.of("fe80::" + (1 + random.nextInt(9)) + "%eth" + random.nextInt(3), port);
        };
    }

    private static IpAddress randomAddress(IpAddress.Family family, Random random) {
        return family == IpAddress.Family.V4
                ? new IpAddress(family, 0, random.nextLong(0x1_0000_0000L))
                : new IpAddress(family, random.nextLong(), random.nextLong());
    }

    static FlowFrame randomFrame(Random random) {
        FlowFrame.Head header = new FlowFrame.Head(random.nextInt(), random.nextInt(), random.nextInt());
        Digest digest = new Digest(random.nextInt(Integer.MAX_VALUE), random.nextLong());
        return switch (FlowFrameType.values()[random.nextInt(FlowFrameType.values().length)]) {
            case HELLO -> new FlowFrame.Hello(header, random.nextLong(), random.nextLong());
            case BEGIN -> new FlowFrame.Begin(header, randomBuckets(random));
            case CHANGES -> new FlowFrame.Changes(header, randomChanges(random));
            case END -> new FlowFrame.End(header, digest);
            case SUM -> new FlowFrame.Sum(header, digest);
            case BUCKET_SUMS ->
                new FlowFrame.BucketSums(
                        header,
                        random.ints(FlowFingerprint.BUCKETS, 0, Integer.MAX_VALUE)
                                .toArray(),
                        random.longs(FlowFingerprint.BUCKETS).toArray());
            case SILENCE -> FlowFrame.Silence.FRAME;
            case ACK -> new FlowFrame.Ack(header.stream(), header.number());
            case DIFFER -> new FlowFrame.SumsRequest(header.stream());
            case ASK -> new FlowFrame.ResendRequest(header.stream(), randomBuckets(random));
            case AGAIN -> new FlowFrame.RestartRequest(header.stream());
        };
    }

    private static BitSet randomBuckets(Random random) {
        BitSet buckets = new BitSet();
        random.ints(1 + random.nextInt(20), 0, FlowFingerprint.BUCKETS).forEach(buckets::set);
        return buckets;
    }

    private static List<FlowFrame.Change> randomChanges(Random random) {
        List<FlowFrame.Change> changes = new ArrayList<>();
        for (int i = random.nextInt(50); i > 0; i--) {
            changes.add(new FlowFrame.Change(random.nextBoolean(), random(random)));
        }
        return changes;
    }
}
