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
        Seed.times(500, random -> {
            FactFrame frame = frame(random);
            List<byte[]> written = written(frame);
            assertThat(written).hasSize(1);
            assertThat(FactReader.read(written.getFirst())).isEqualTo(frame);
        });
    }

    @Test
    void a_truncated_frame_or_one_with_trailing_bytes_is_malformed() {
        Seed.times(300, random -> {
            byte[] whole = written(frame(random)).getFirst();
            byte[] part = Arrays.copyOf(whole, random.nextInt(whole.length));
            byte[] more = Arrays.copyOf(whole, whole.length + 1);
            assertThatThrownBy(() -> FactReader.read(part)).isInstanceOf(Frames.MalformedException.class);
            assertThatThrownBy(() -> FactReader.read(more)).isInstanceOf(Frames.MalformedException.class);
        });
    }

    /** The parser may throw only MalformedException. A frame that it accepts must survive a write and a second read. */
    @Test
    void a_randomly_damaged_frame_is_either_refused_or_survives_a_round_trip() {
        Seed.times(20_000, random -> {
            byte[] bytes = written(frame(random)).getFirst();
            for (int i = random.nextInt(4); i >= 0; i--) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            }
            try {
                FactFrame read = FactReader.read(bytes);
                assertThat(read).isEqualTo(FactReader.read(written(read).getFirst()));
            } catch (Frames.MalformedException expected) {
                assertThat(expected.getMessage()).isNotBlank();
            }
        });
    }

    @Test
    void parsing_random_bytes_throws_only_the_malformed_frame_exception() {
        Seed.times(20_000, random -> {
            byte[] noise = new byte[random.nextInt(300)];
            random.nextBytes(noise);
            if (noise.length > 1 && random.nextBoolean()) {
                noise[0] = FactWriter.BASE_VERSION;
                noise[1] = (byte) (1 + random.nextInt(5));
            }
            try {
                FactReader.read(noise);
            } catch (Frames.MalformedException expected) {
                assertThat(expected.getMessage()).isNotBlank();
            }
        });
    }

    @Test
    void a_long_list_of_facts_is_split_into_frames_below_the_size_limit() {
        Random random = Seed.random(1);
        List<AgedFact> facts = new ArrayList<>();
        for (int i = 0; i < 2_000; i++) {
            facts.add(agedFact(random));
        }
        List<byte[]> frames = FactWriter.facts(facts, 8_000);

        assertThat(frames).allSatisfy(frame -> assertThat(frame).hasSizeLessThan(8_000));
        List<AgedFact> read = new ArrayList<>();
        for (byte[] frame : frames) {
            read.addAll(((FactFrame.Facts) FactReader.read(frame)).all());
        }
        assertThat(read).isEqualTo(facts);
    }

    @Test
    void a_failure_message_is_shortened_to_one_line_that_fits_into_a_frame() {
        assertThat(FactWriter.shortened("connection\nrefused\0")).isEqualTo("connection refused ");
        assertThat(FactWriter.shortened("ü".repeat(200))).isEqualTo("ü".repeat(120));
        assertThat(FactWriter.shortened("a" + "😀".repeat(100))).isEqualTo("a" + "😀".repeat(59));
        assertThat(FactWriter.shortened("half a \ud83d sign")).isEqualTo("half a   sign");
    }

    @Test
    void an_unknown_version_is_distinguished_from_a_malformed_frame() {
        byte[] frame = FactWriter.done(0);
        frame[0] = FactWriter.EXTENDED_VERSION + 1;
        assertThat(FactReader.isOfAnotherVersion(frame)).isTrue();
        assertThat(FactReader.isOfAnotherVersion(FactWriter.done(0))).isFalse();
        assertThat(FactReader.isOfAnotherVersion(new byte[0])).isFalse();
    }

    private static List<byte[]> written(FactFrame frame) {
        return switch (frame) {
            case FactFrame.Facts facts ->
                facts.all().isEmpty()
                        ? List.of(FactWriter.done(0))
                        : FactWriter.facts(facts.all(), FactWriter.MAX_FRAME_BYTES);
            case FactFrame.Digest digest -> List.of(FactWriter.digest(digest));
            case FactFrame.Wanted wanted -> List.of(FactWriter.wanted(wanted.buckets()));
            case FactFrame.Done done -> List.of(FactWriter.done(done.checks()));
            case FactFrame.Results results -> List.of(FactWriter.results(results.all()));
            case FactFrame.Counts counts -> FactWriter.counts(counts.counts());
        };
    }

    private static FactFrame frame(Random random) {
        return switch (random.nextInt(7)) {
            case 0 -> new FactFrame.Facts(some(random, FactFrameTest::agedFact));
            case 1 -> {
                long[] fingerprints = new long[Buckets.COUNT];
                Arrays.setAll(fingerprints, _ -> random.nextLong());
                Set<Kind> kinds = EnumSet.noneOf(Kind.class);
                Arrays.stream(Kind.values()).filter(_ -> random.nextBoolean()).forEach(kinds::add);
                yield new FactFrame.Digest(
                        new Buckets(fingerprints), kinds, random.nextLong(), some(random, FactFrameTest::key));
            }
            case 5 -> new FactFrame.Facts(some(random, r -> agedFact(new FactKey(target(r), Kind.FORCED), r)));
            case 6 ->
                new FactFrame.Results(some(random, r -> new Decision.Checked(target(r), r.nextBoolean(), "timeout")));
            case 2 -> new FactFrame.Wanted(random.nextLong());
            case 3 -> new FactFrame.Done(random.nextLong());
            default -> new FactFrame.Counts(some(random, r -> new Count(target(r), time(r), r.nextInt(100))));
        };
    }

    private static <T> List<T> some(Random random, Function<Random, T> one) {
        List<T> some = new ArrayList<>();
        for (int i = random.nextInt(4); i >= 0; i--) {
            some.add(one.apply(random));
        }
        return some;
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
