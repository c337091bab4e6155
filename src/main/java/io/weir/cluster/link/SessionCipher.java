package io.weir.cluster.link;

import io.weir.linux.NativeGcm;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;

/**
 * AES-256-GCM for one direction of one session. Each session has its own keys, and the nonce is the frame's sequence
 * number. So a frame that is repeated, reordered or from another session fails to decrypt. The 64-bit number never
 * wraps in practice.
 */
final class SessionCipher {

    static final int TAG_BYTES = 16;

    private static final int NONCE_BYTES = 12;

    /**
     * Frames of at least this size are encrypted with libcrypto, if it is installed. A lightly loaded node sends only
     * smaller frames, and so never loads the library.
     */
    private static final int NATIVE_MIN_BYTES = 8 << 10;

    private final SecretKey key;
    private final Cipher cipher;
    private final byte[] nonce = new byte[NONCE_BYTES];
    private long frames;

    SessionCipher(SecretKey key) {
        try {
            this.key = key;
            this.cipher = Cipher.getInstance("AES/GCM/NoPadding");
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support AES-GCM", e);
        }
    }

    long frames() {
        return frames;
    }

    /** Writes the encrypted frame and its tag to {@code out} and returns their length. */
    int seal(byte type, byte[] content, byte[] out, int offset) {
        if (content.length >= NATIVE_MIN_BYTES && NativeGcm.INSTANCE.isPresent()) {
            out[offset] = type;
            System.arraycopy(content, 0, out, offset + 1, content.length);
            NativeGcm gcm = NativeGcm.INSTANCE.get();
            gcm.seal(key.getEncoded(), nonce(frames++).getIV(), out, offset, 1 + content.length);
            return 1 + content.length + TAG_BYTES;
        }
        try {
            cipher.init(Cipher.ENCRYPT_MODE, key, nonce(frames++));
            int written = cipher.update(new byte[] {type}, 0, 1, out, offset);
            return written + cipher.doFinal(content, 0, content.length, out, offset + written);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("AES-GCM encryption failed", e);
        }
    }

    /** Decrypts the next frame into {@code out}. Returns its length, or a negative number if it is not authentic. */
    int open(byte[] sealed, int length, byte[] out) {
        int plainLength = open(frames, sealed, length, out);
        if (plainLength >= 0) {
            frames++;
        }
        return plainLength;
    }

    boolean isReplay(byte[] sealed, int length, int window) {
        byte[] out = new byte[length];
        for (long sequence = Math.max(0, frames - window); sequence < frames; sequence++) {
            if (open(sequence, sealed, length, out) >= 0) {
                return true;
            }
        }
        return false;
    }

    private int open(long sequence, byte[] sealed, int length, byte[] out) {
        if (length >= NATIVE_MIN_BYTES && NativeGcm.INSTANCE.isPresent()) {
            NativeGcm gcm = NativeGcm.INSTANCE.get();
            return gcm.open(key.getEncoded(), nonce(sequence).getIV(), sealed, length, out);
        }
        try {
            cipher.init(Cipher.DECRYPT_MODE, key, nonce(sequence));
            return cipher.doFinal(sealed, 0, length, out, 0);
        } catch (GeneralSecurityException notAuthentic) {
            return -1;
        }
    }

    private GCMParameterSpec nonce(long sequence) {
        ByteBuffer.wrap(nonce).putLong(NONCE_BYTES - Long.BYTES, sequence);
        return new GCMParameterSpec(Byte.SIZE * TAG_BYTES, nonce);
    }
}
