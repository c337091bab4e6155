package io.weir.cluster.facts;

import static io.weir.flow.Frames.require;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.cluster.facts.FactFrame.Count;
import io.weir.flow.Frames;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/** Parses the frames of {@link FactWriter} and rejects everything else, including trailing bytes. */
record FactReader(ByteBuffer in) {

    private static final SharedFact.Kind[] KINDS = SharedFact.Kind.values();

    static boolean hasUnknownVersion(byte[] frame) {
        return frame.length > 0 && !isKnown(frame[0]);
    }

    private static boolean isKnown(int version) {
        return version == FactWriter.BASE_VERSION || version == FactWriter.EXTENDED_VERSION;
    }

    static FactFrame read(byte[] frame) {
        require(frame.length <= FactWriter.MAX_FRAME_BYTES + 1_000, "frame is too long");
        return Frames.parse(frame, in -> new FactReader(in).frame());
    }

    private FactFrame frame() {
        require(isKnown(in.get()), "invalid version");
        return switch (in.get()) {
            case FactWriter.FACTS -> new FactFrame.Facts(Frames.list(in, _ -> agedFact()));
            case FactWriter.DIGEST ->
                new FactFrame.Digest(buckets(), kinds(), in.getLong(), Frames.list(in, _ -> key()));
            case FactWriter.BUCKET_REQUEST -> new FactFrame.BucketRequest(in.getLong());
            case FactWriter.DONE -> new FactFrame.Done(in.getLong());
            case FactWriter.COUNTS -> new FactFrame.Counts(Frames.list(in, _ -> count()));
            case FactWriter.RESULTS -> new FactFrame.Results(Frames.list(in, _ -> result()));
            default -> throw new Frames.MalformedException("unknown frame type");
        };
    }

    private Buckets buckets() {
        long[] fingerprints = new long[Buckets.COUNT];
        Arrays.setAll(fingerprints, _ -> in.getLong());
        return new Buckets(fingerprints);
    }

    private Set<SharedFact.Kind> kinds() {
        int bits = Frames.flags(in, (1 << SharedFact.Kind.FORCED.ordinal()) - 1);
        Set<SharedFact.Kind> kinds = EnumSet.allOf(SharedFact.Kind.class);
        kinds.removeIf(kind -> (bits & 1 << kind.ordinal()) == 0);
        return kinds;
    }

    private AgedFact agedFact() {
        int ageMs = in.getInt();
        require(ageMs >= 0, "invalid age");
        FactKey key = key();
        return new AgedFact(key, fact(key.kind()), ageMs);
    }

    private FactKey key() {
        int kind = in.get();
        require(kind >= 0 && kind < KINDS.length, "invalid kind");
        return new FactKey(target(), KINDS[kind]);
    }

    private ProxyTarget target() {
        String proxy = Frames.text(in, 64);
        require(proxy.matches(Proxy.NAME_PATTERN), "invalid proxy name");
        byte[] address = Frames.bytes(in);
        require(address.length == 4 || address.length == 16, "invalid address length");
        String zone = Frames.text(in, 15);
        Optional<String> scope = zone.isEmpty() ? Optional.empty() : Optional.of(zone);
        return new ProxyTarget(proxy, new Endpoint(IpAddress.ofBytes(address), scope, in.getChar()));
    }

    private SharedFact fact(SharedFact.Kind kind) {
        return switch (kind) {
            case HEALTH -> {
                int flags = Frames.flags(in, 7);
                yield new SharedFact.Health((flags & 1) != 0, line(), (flags & 2) != 0, (flags & 4) != 0, time());
            }
            case CIRCUIT -> {
                long epoch = in.getLong();
                int flags = Frames.flags(in, 3);
                yield new SharedFact.Circuit(epoch, (flags & 1) != 0, (flags & 2) != 0, line(), time());
            }
            case DRAIN -> {
                HybridTime start = time();
                long timeoutMs = in.getLong();
                require(timeoutMs >= 0 && timeoutMs <= LocalDecisions.MAX_TIMEOUT.toMillis(), "invalid timeout");
                Optional<HybridTime> cancelled = Frames.flags(in, 1) == 1 ? Optional.of(time()) : Optional.empty();
                yield new SharedFact.Drain(start, Duration.ofMillis(timeoutMs), cancelled);
            }
            case FORCED -> {
                int flags = Frames.flags(in, 3);
                require(flags != 2, "invalid override");
                yield new SharedFact.Forced(flags == 0 ? Optional.empty() : Optional.of(flags == 3), time());
            }
        };
    }

    private Decision.Checked result() {
        return new Decision.Checked(target(), Frames.flags(in, 1) == 1, line());
    }

    private Count count() {
        Count count = new Count(target(), time(), in.getLong());
        require(count.connections() >= 0, "invalid number of connections");
        return count;
    }

    private HybridTime time() {
        return new HybridTime(in.getLong(), in.getInt(), new NodeId(Frames.text(in, 64)));
    }

    private String line() {
        String line = Frames.text(in, FactWriter.MAX_TEXT_BYTES);
        require(line.chars().noneMatch(Character::isISOControl), "invalid line of text");
        return line;
    }
}
