package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.Seed;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests the decryption of intact frames, and of frames that were modified in transit. */
class EncryptedFrameTest {

    private static final int MAX_BYTES = 100;

    private static SessionCipher cipher() {
        return new SessionCipher(
                SessionPair.KEYRING_1.keys().getFirst().derive(new byte[0], new byte[32], ClusterKey.ascii("a test")));
    }

    /** Encrypts {@code count} frames with {@code length} bytes of content each, and returns their wire format. */
    private static List<byte[]> encryptedFrames(int count, int length) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        EncryptedFrameWriter writer = new EncryptedFrameWriter(out, Optional.of(cipher()));
        List<byte[]> frames = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            byte[] content = new byte[length];
            Arrays.fill(content, (byte) i);
            writer.write(EncryptedFrame.data(content));
            frames.add(out.toByteArray());
            out.reset();
        }
        return frames;
    }

    private static EncryptedFrameReader reader(byte[]... wire) {
        ByteArrayOutputStream buffer = new ByteArrayOutputStream();
        for (byte[] bytes : wire) {
            buffer.writeBytes(bytes);
        }
        return new EncryptedFrameReader(new ByteArrayInputStream(buffer.toByteArray()), Optional.of(cipher()));
    }

    private static void assertRefused(EncryptedFrameReader reader, LinkRefusal refusal) {
        assertThatThrownBy(() -> reader.next(MAX_BYTES))
                .isInstanceOfSatisfying(
                        RefusedLinkException.class, e -> assertThat(e.refusal()).isEqualTo(refusal));
    }

    @Test
    void frames_are_decrypted_in_order_until_the_end_of_the_stream() throws IOException {
        EncryptedFrameReader reader = reader(encryptedFrames(3, 5).toArray(byte[][]::new));
        for (int i = 0; i < 3; i++) {
            assertThat(reader.next(MAX_BYTES).orElseThrow().content())
                    .hasSize(5)
                    .containsOnly(i);
        }
        assertThat(reader.next(MAX_BYTES)).isEmpty();
    }

    @Test
    void a_repeated_frame_is_refused_as_a_replay() throws IOException {
        List<byte[]> frames = encryptedFrames(3, 5);
        EncryptedFrameReader reader = reader(frames.get(0), frames.get(1), frames.get(0));
        reader.next(MAX_BYTES);
        reader.next(MAX_BYTES);
        assertRefused(reader, LinkRefusal.REPLAYED);
    }

    @Test
    void a_frame_out_of_sequence_is_refused_as_forged() throws IOException {
        List<byte[]> frames = encryptedFrames(3, 5);
        EncryptedFrameReader reader = reader(frames.get(0), frames.get(2));
        reader.next(MAX_BYTES);
        assertRefused(reader, LinkRefusal.FORGED);
    }

    @Test
    void a_frame_is_refused_as_truncated_if_it_is_cut_at_any_byte() throws IOException {
        byte[] frame = encryptedFrames(1, 5).getFirst();
        for (int length = 1; length < frame.length; length++) {
            assertRefused(reader(Arrays.copyOf(frame, length)), LinkRefusal.TRUNCATED);
        }
    }

    @Test
    void a_frame_over_the_size_limit_is_refused_before_it_is_read() throws IOException {
        assertThat(reader(encryptedFrames(1, MAX_BYTES).getFirst())
                        .next(MAX_BYTES)
                        .orElseThrow()
                        .content())
                .hasSize(MAX_BYTES);
        assertRefused(reader(Arrays.copyOf(encryptedFrames(1, MAX_BYTES + 1).getFirst(), 4)), LinkRefusal.OVERSIZED);
        assertRefused(reader(new byte[] {0x7f, -1, -1, -1}), LinkRefusal.OVERSIZED);
    }

    @Test
    void a_frame_is_malformed_if_its_length_is_negative_or_shorter_than_the_auth_tag() {
        assertRefused(reader(new byte[] {0, 0, 0, 16}), LinkRefusal.MALFORMED);
        assertRefused(reader(new byte[] {-1, -1, -1, -1}), LinkRefusal.MALFORMED);
    }

    @Test
    void flipping_any_bit_of_a_frame_is_detected() throws IOException {
        List<byte[]> frames = encryptedFrames(2, 5);
        for (int bit = 0; bit < 8 * frames.get(1).length; bit++) {
            byte[] corrupted = frames.get(1).clone();
            corrupted[bit / 8] ^= (byte) (1 << bit % 8);
            EncryptedFrameReader reader = reader(frames.get(0), corrupted);
            reader.next(MAX_BYTES);
            assertThatThrownBy(() -> reader.next(MAX_BYTES)).isInstanceOf(RefusedLinkException.class);
        }
    }

    @Test
    void an_unencrypted_frame_of_an_unknown_type_is_malformed() {
        EncryptedFrameReader reader =
                new EncryptedFrameReader(new ByteArrayInputStream(new byte[] {0, 0, 0, 1, 99}), Optional.empty());
        assertRefused(reader, LinkRefusal.MALFORMED);
    }

    @Test
    void random_bytes_never_decrypt() {
        Seed.runCases(500, random -> {
            byte[] bytes = HandshakeTest.randomBytes(random, 300);
            if (bytes.length > 4) {
                bytes[0] = bytes[1] = bytes[2] = 0;
            }
            EncryptedFrameReader reader = reader(bytes);
            try {
                assertThat(reader.next(MAX_BYTES)).isEmpty();
                assertThat(bytes).isEmpty();
            } catch (RefusedLinkException refused) {
                assertThat(refused.refusal()).isNotNull();
            }
        });
    }
}
