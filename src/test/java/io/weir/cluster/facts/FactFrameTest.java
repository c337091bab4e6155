package io.weir.cluster.facts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.cluster.facts.FactFrame.AgedFact;
import io.weir.cluster.facts.FactFrame.Count;
import io.weir.flow.Frames;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Decision;
import io.weir.policy.HybridTime;
import io.weir.policy.SharedFact;
import io.weir.policy.SharedFact.Kind;
import io.weir.testing.Seed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class FactFrameTest {

    @Test
    void every_frame_survives_a_round_trip() {
        Seed.runCases(500, random -> {
            FactFrame frame = randomFrame(random);
            List<byte[]> encoded = encode(frame);
            assertThat(encoded).hasSize(1);
            assertThat(FactReader.read(encoded.getFirst())).isEqualTo(frame);
        });
    }

    @Test
    void a_frame_with_missing_or_extra_bytes_is_malformed() {
        Seed.runCases(300, random -> {
            byte[] complete = encode(randomFrame(random)).getFirst();
            byte[] truncated = Arrays.copyOf(complete, random.nextInt(complete.length));
            byte[] padded = Arrays.copyOf(complete, complete.length + 1);
            assertThatThrownBy(() -> FactReader.read(truncated)).isInstanceOf(Frames.MalformedException.class);
            assertThatThrownBy(() -> FactReader.read(padded)).isInstanceOf(Frames.MalformedException.class);
        });
    }

    /** The parser may throw only MalformedException. A frame that it accepts must survive a write and a second read. */
    @Test
    void a_randomly_damaged_frame_is_either_refused_or_survives_a_round_trip() {
        Seed.runCases(20_000, random -> {
            byte[] bytes = encode(randomFrame(random)).getFirst();
            for (int i = random.nextInt(4); i >= 0; i--) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            }
            try {
                FactFrame decoded = FactReader.read(bytes);
                assertThat(decoded).isEqualTo(FactReader.read(encode(decoded).getFirst()));
            } catch (Frames.MalformedException expected) {
                assertThat(expected.getMessage()).isNotBlank();
            }
        });
    }

    @Test
    void parsing_random_bytes_throws_only_the_malformed_frame_exception() {
        Seed.runCases(20_000, random -> {
            byte[] randomBytes = new byte[random.nextInt(300)];
            random.nextBytes(randomBytes);
            if (randomBytes.length > 1 && random.nextBoolean()) {
                randomBytes[0] = FactWriter.BASE_VERSION;
                randomBytes[1] = (byte) (1 + random.nextInt(5));
            }
            try {
                FactReader.read(randomBytes);
            } catch (Frames.MalformedException expected) {
                assertThat(expected.getMessage()).isNotBlank();
            }
        });
    }

    @Test
    void a_long_list_of_target_states_is_split_into_frames_below_the_size_limit() {
        Random random = Seed.random(1);
        List<AgedFact> facts = new ArrayList<>();
        for (int i = 0; i < 2_000; i++) {
            facts.add(agedFact(random));
        }
        List<byte[]> frames = FactWriter.facts(facts, 8_000);

        assertThat(frames).allSatisfy(frame -> assertThat(frame).hasSizeLessThan(8_000));
        List<AgedFact> decoded = new ArrayList<>();
        for (byte[] frame : frames) {
            decoded.addAll(((FactFrame.Facts) FactReader.read(frame)).entries());
        }
        assertThat(decoded).isEqualTo(facts);
    }

    @Test
    void a_failure_message_is_shortened_to_one_line_that_fits_into_a_frame() {
        assertThat(FactWriter.truncate("connection\nrefused\0")).isEqualTo("connection refused ");
        assertThat(FactWriter.truncate("ü".repeat(200))).isEqualTo("ü".repeat(120));
        assertThat(FactWriter.truncate("a" + "😀".repeat(100))).isEqualTo("a" + "😀".repeat(59));
        assertThat(FactWriter.truncate("half a \ud83d sign")).isEqualTo("half a   sign");
    }

    @Test
    void an_unknown_version_is_distinguished_from_a_malformed_frame() {
        byte[] frame = FactWriter.done(0);
        frame[0] = FactWriter.EXTENDED_VERSION + 1;
        assertThat(FactReader.hasUnknownVersion(frame)).isTrue();
        assertThat(FactReader.hasUnknownVersion(FactWriter.done(0))).isFalse();
        assertThat(FactReader.hasUnknownVersion(new byte[0])).isFalse();
    }

    private static List<byte[]> encode(FactFrame frame) {
        return switch (frame) {
            case FactFrame.Facts facts ->
                facts.entries().isEmpty()
                        ? List.of(FactWriter.done(0))
                        : FactWriter.facts(facts.entries(), FactWriter.MAX_FRAME_BYTES);
            case FactFrame.Digest digest -> List.of(FactWriter.digest(digest));
            case FactFrame.BucketRequest wanted -> List.of(FactWriter.bucketRequest(wanted.buckets()));
            case FactFrame.Done done -> List.of(FactWriter.done(done.checksHash()));
            case FactFrame.Results results -> List.of(FactWriter.results(results.entries()));
            case FactFrame.Counts counts -> FactWriter.counts(counts.counts());
        };
    }

    private static FactFrame randomFrame(Random random) {
        return switch (random.nextInt(7)) {
            case 0 -> new FactFrame.Facts(randomList(random, FactFrameTest::agedFact));
            case 1 -> {
                long[] fingerprints = new long[Buckets.COUNT];
                Arrays.setAll(fingerprints, _ -> random.nextLong());
                Set<Kind> kinds = EnumSet.noneOf(Kind.class);
                Arrays.stream(Kind.values()).filter(_ -> random.nextBoolean()).forEach(kinds::add);
                yield new FactFrame.Digest(
                        new Buckets(fingerprints), kinds, random.nextLong(), randomList(random, FactFrameTest::key));
            }
            case 5 -> new FactFrame.Facts(randomList(random, r -> agedFact(new FactKey(target(r), Kind.FORCED), r)));
            case 6 ->
                new FactFrame.Results(
                        randomList(random, r -> new Decision.Checked(target(r), r.nextBoolean(), "timeout")));
            case 2 -> new FactFrame.BucketRequest(random.nextLong());
            case 3 -> new FactFrame.Done(random.nextLong());
            default -> new FactFrame.Counts(randomList(random, r -> new Count(target(r), time(r), r.nextInt(100))));
        };
    }

    private static <T> List<T> randomList(Random random, Function<Random, T> generator) {
        List<T> items = new ArrayList<>();
        for (int i = random.nextInt(4); i >= 0; i--) {
            items.add(generator.apply(random));
        }
        return items;
    }

    private static AgedFact agedFact(Random random) {
        return agedFact(key(random), random);
    }

    private static AgedFact agedFact(FactKey key, Random random) {
        boolean flag = random.nextBoolean();
        SharedFact fact = switch (key.kind()) {
            case FORCED -> new SharedFact.Forced(Optional.of(flag).filter(_ -> random.nextBoolean()), time(random));
            case HEALTH ->
                new SharedFact.Health(
                        flag, flag ? "" : "überlastet", random.nextBoolean(), random.nextBoolean(), time(random));
            case CIRCUIT ->
                new SharedFact.Circuit(
                        1 + random.nextInt(9), flag, flag && random.nextBoolean(), "5 errors", time(random));
            case DRAIN ->
                new SharedFact.Drain(
                        time(random),
                        Duration.ofMillis(random.nextInt(60_000)),
                        flag ? Optional.of(time(random)) : Optional.empty());
        };
        return new AgedFact(key, fact, random.nextInt(100_000));
    }

    private static FactKey key(Random random) {
        return new FactKey(target(random), Kind.values()[random.nextInt(3)]);
    }

    private static ProxyTarget target(Random random) {
        Endpoint endpoint = switch (random.nextInt(3)) {
            case 0 -> Endpoint.of("10.0.0." + random.nextInt(256), 1 + random.nextInt(65_535));
            case 1 -> Endpoint.of("2001:db8::" + random.nextInt(10), 1 + random.nextInt(65_535));
            default -> Endpoint.of("fe80::" + random.nextInt(10) + "%eth0", 80);
        };
        return new ProxyTarget("web-" + random.nextInt(100), endpoint);
    }

    private static HybridTime time(Random random) {
        return new HybridTime(random.nextInt(1_000_000), random.nextInt(10), new NodeId("lb-" + random.nextInt(5)));
    }
}
