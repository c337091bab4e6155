package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.NativeGcm;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.Random;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Weir encrypts large frames with libcrypto and small frames with the JDK. The two must be interchangeable. */
class SessionCipherTest {

    private static final byte TYPE = 7;
    private static final SecretKey KEY =
            SessionPair.KEYRING_1.keys().getFirst().derive(new byte[0], new byte[32], ClusterKey.ascii("a test"));

    private static byte[] content(int length) {
        byte[] content = new byte[length];
        new Random(length).nextBytes(content);
        return content;
    }

    private static byte[] encryptWithJdk(long frameNumber, byte[] content) throws GeneralSecurityException {
        Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
        byte[] nonce = ByteBuffer.allocate(12).putLong(4, frameNumber).array();
        cipher.init(Cipher.ENCRYPT_MODE, KEY, new GCMParameterSpec(128, nonce));
        return cipher.doFinal(
                ByteBuffer.allocate(1 + content.length).put(TYPE).put(content).array());
    }

    @Test
    void libcrypto_is_available_on_the_test_host() {
        // Weir falls back to the JDK's cipher if libcrypto is missing. The other tests would then pass without testing
        // libcrypto.
        assertThat(NativeGcm.INSTANCE).isPresent();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 8174, 8175, 8191, 8192, 65_537, 1 << 20})
    void encrypting_a_frame_of_any_size_gives_the_same_bytes_as_the_jdk_cipher(int length)
            throws GeneralSecurityException {
        byte[] content = content(length);
        SessionCipher sender = new SessionCipher(KEY);
        SessionCipher receiver = new SessionCipher(KEY);
        for (int frameNumber = 0; frameNumber < 3; frameNumber++) {
            byte[] expected = encryptWithJdk(frameNumber, content);
            byte[] ciphertext = new byte[4 + expected.length];
            assertThat(sender.seal(TYPE, content, ciphertext, 4)).isEqualTo(expected.length);
            assertThat(Arrays.copyOfRange(ciphertext, 4, ciphertext.length)).isEqualTo(expected);

            byte[] plaintext = new byte[1 + length];
            assertThat(receiver.open(expected, expected.length, plaintext)).isEqualTo(1 + length);
            assertThat(plaintext[0]).isEqualTo(TYPE);
            assertThat(Arrays.copyOfRange(plaintext, 1, plaintext.length)).isEqualTo(content);
        }
    }

    @Test
    void a_modified_or_repeated_large_frame_fails_to_decrypt() throws GeneralSecurityException {
        byte[] ciphertext = encryptWithJdk(0, content(20_000));
        SessionCipher receiver = new SessionCipher(KEY);
        byte[] out = new byte[ciphertext.length];
        for (int offset :
                new int[] {0, 10_000, ciphertext.length - 17, ciphertext.length - 16, ciphertext.length - 1}) {
            byte[] corrupted = ciphertext.clone();
            corrupted[offset] ^= 1;
            assertThat(receiver.open(corrupted, corrupted.length, out)).isNegative();
            assertThat(out).containsOnly(0);
        }
        assertThat(receiver.open(ciphertext, ciphertext.length, out)).isEqualTo(20_001);
        assertThat(receiver.open(ciphertext, ciphertext.length, out)).isNegative();
        assertThat(receiver.isReplay(ciphertext, ciphertext.length, 1)).isTrue();
    }
}
