package io.weir.cluster.facts;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.cluster.facts.FactFrame.Count;
import io.weir.flow.Frames;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Writes the frames that {@link FactReader} reads. Numbers are big-endian, and sizes below are in bytes.
 * <ul>
 * <li>Frame: version (1), type (1) and body.
 * <li>List: count (2) and the elements.
 * <li>Text: length (1) and UTF-8.
 * <li>Time: milliseconds (8), counter (4) and the node's name.
 * <li>Target: the proxy's name, address length (1), address (4 or 16), zone (a text, may be empty) and port (2).
 * </ul>
 */
record FactWriter(ByteBuffer out) {

    static final int BASE_VERSION = 2;

    /** Version 3 adds health overrides and check results. Older nodes drop such frames. */
    static final int EXTENDED_VERSION = 3;

    static final int MAX_FRAME_BYTES = 60_000;

    static final int FACTS = 1;
    static final int DIGEST = 2;
    static final int BUCKET_REQUEST = 3;
    static final int DONE = 4;
    static final int COUNTS = 5;
    static final int RESULTS = 6;

    static final int MAX_TEXT_BYTES = 240;

    /** Enough for the largest entry: 64-byte names, an address, two timestamps and an error text. */
    private static final int MAX_ENTRY_BYTES = 800;

    private static final int HEADER_BYTES = 4;
    private static final Pattern CONTROL_OR_LONE_SURROGATE = Pattern.compile("[\\p{Cc}\\p{Cs}]");

    private FactWriter(int capacity) {
        this(ByteBuffer.allocate(capacity));
    }

    static List<byte[]> facts(List<AgedFact> facts, int maxBytes) {
        Predicate<AgedFact> isForced = aged -> aged.fact() instanceof SharedFact.Forced;
        List<byte[]> frames =
                list(FACTS, facts.stream().filter(isForced.negate()).toList(), maxBytes, FactWriter::agedFact);
        list(FACTS, facts.stream().filter(isForced).toList(), maxBytes, FactWriter::agedFact)
                .forEach(frame -> frames.add(withExtendedVersion(frame)));
        return frames;
    }

    /** @param results at least one and at most {@link HealthConflicts#MAX_RESULTS} results */
    static byte[] results(List<Decision.Checked> results) {
        return withExtendedVersion(
                list(RESULTS, results, MAX_FRAME_BYTES, FactWriter::result).getFirst());
    }

    private static byte[] withExtendedVersion(byte[] frame) {
        frame[0] = EXTENDED_VERSION;
        return frame;
    }

    static List<byte[]> counts(List<Count> counts) {
        return list(COUNTS, counts, MAX_FRAME_BYTES, FactWriter::count);
    }

    static byte[] digest(FactFrame.Digest digest) {
        int keyBytes = MAX_ENTRY_BYTES * digest.unconfirmed().size();
        FactWriter writer = header(DIGEST, HEADER_BYTES + 1 + Long.BYTES * (Buckets.COUNT + 1) + keyBytes);
        digest.buckets().fingerprints().forEach(writer.out::putLong);
        int kinds =
                digest.kinds().stream().mapToInt(kind -> 1 << kind.ordinal()).sum();
        writer.out.put((byte) kinds).putLong(digest.checksHash());
        writer.out.putShort((short) digest.unconfirmed().size());
        digest.unconfirmed().forEach(writer::key);
        return writer.bytes();
    }

    static byte[] bucketRequest(long buckets) {
        return withLong(BUCKET_REQUEST, buckets);
    }

    static byte[] done(long checksHash) {
        return withLong(DONE, checksHash);
    }

    private static byte[] withLong(int type, long value) {
        return header(type, 2 + Long.BYTES).out.putLong(value).array();
    }

    /** Hashes the wire format, so that all nodes compute the same hash. */
    static long fingerprint(FactKey key, SharedFact fact) {
        FactWriter writer = new FactWriter(MAX_ENTRY_BYTES);
        writer.key(key);
        writer.fact(fact);
        return Buckets.fingerprint(writer.out.array(), writer.out.position());
    }

    static long fingerprint(FactKey key) {
        FactWriter writer = new FactWriter(MAX_ENTRY_BYTES);
        writer.key(key);
        return Buckets.fingerprint(writer.out.array(), writer.out.position());
    }

    private static <M> List<byte[]> list(int type, List<M> entries, int maxBytes, BiConsumer<FactWriter, M> write) {
        List<byte[]> frames = new ArrayList<>();
        for (int next = 0; next < entries.size(); ) {
            int capacity = Math.min(maxBytes, HEADER_BYTES + MAX_ENTRY_BYTES * (entries.size() - next));
            FactWriter writer = header(type, capacity + MAX_ENTRY_BYTES);
            writer.out.putShort((short) 0);
            int first = next;
            while (next < entries.size() && writer.out.position() < maxBytes - MAX_ENTRY_BYTES) {
                write.accept(writer, entries.get(next++));
            }
            writer.out.putShort(HEADER_BYTES - 2, (short) (next - first));
            frames.add(writer.bytes());
        }
        return frames;
    }

    private static FactWriter header(int type, int capacity) {
        FactWriter writer = new FactWriter(capacity);
        writer.out.put((byte) BASE_VERSION).put((byte) type);
        return writer;
    }

    private byte[] bytes() {
        return Arrays.copyOf(out.array(), out.position());
    }

    private void agedFact(AgedFact aged) {
        out.putInt((int) Math.min(aged.ageMs(), Integer.MAX_VALUE));
        key(aged.key());
        fact(aged.fact());
    }

    private void key(FactKey key) {
        out.put((byte) key.kind().ordinal());
        target(key.target());
    }

    private void target(ProxyTarget target) {
        Frames.putText(out, target.proxy());
        Endpoint endpoint = target.endpoint();
        byte[] address = endpoint.address().bytes();
        out.put((byte) address.length).put(address);
        Frames.putText(out, endpoint.zone().orElse(""));
        out.putShort((short) endpoint.port());
    }

    private void fact(SharedFact fact) {
        switch (fact) {
            case SharedFact.Health health -> {
                flags(health.healthy(), health.verified(), health.manual());
                Frames.putText(out, health.error());
                time(health.at());
            }
            case SharedFact.Circuit circuit -> {
                out.putLong(circuit.epoch());
                flags(circuit.open(), circuit.held());
                Frames.putText(out, circuit.reason());
                time(circuit.at());
            }
            case SharedFact.Drain drain -> {
                time(drain.startedAt());
                out.putLong(drain.timeout().toMillis());
                flags(drain.cancelled().isPresent());
                drain.cancelled().ifPresent(this::time);
            }
            case SharedFact.Forced forced -> {
                flags(forced.healthy().isPresent(), forced.healthy().orElse(false));
                time(forced.at());
            }
        }
    }

    private void result(Decision.Checked result) {
        target(result.target());
        flags(result.healthy());
        Frames.putText(out, truncate(result.error()));
    }

    private void count(Count count) {
        target(count.target());
        time(count.drainStart());
        out.putLong(count.connections());
    }

    private void time(HybridTime time) {
        out.putLong(time.millis()).putInt(time.counter());
        Frames.putText(out, time.node().name());
    }

    private void flags(boolean... flags) {
        int bits = 0;
        for (int i = 0; i < flags.length; i++) {
            bits |= flags[i] ? 1 << i : 0;
        }
        out.put((byte) bits);
    }

    /**
     * Truncates a message to one line that fits in a frame. Apply this to the sender's own copy too, so that all nodes
     * store the same message.
     */
    static String truncate(String text) {
        String line = CONTROL_OR_LONE_SURROGATE.matcher(text).replaceAll(" ");
        while (line.getBytes(StandardCharsets.UTF_8).length > MAX_TEXT_BYTES) {
            line = line.substring(0, line.offsetByCodePoints(line.length(), -1));
        }
        return line;
    }
}
