package io.weir.cluster.link;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import javax.crypto.KDF;
import javax.crypto.Mac;
import javax.crypto.SecretKey;
import javax.crypto.spec.HKDFParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/** A secret key that all nodes share. Its id can be published, because the id does not reveal the secret. */
final class ClusterKey {

    static final int BYTES = 32;
    static final int TAG_BYTES = 32;

    private static final String HKDF = "HKDF-SHA256";
    private static final String HMAC = "HmacSHA256";
    private static final byte[] ID_LABEL = ascii("weir key name");
    private static final byte[] HMAC_LABEL = ascii("weir link tags");
    private static final byte[] EMPTY = new byte[0];

    private final SecretKey secret;
    /** Derived on first use, because initializing Java's cryptography would delay a node's start. */
    private @Nullable Derived derived;

    private record Derived(long id, SecretKey hmacKey) {}

    ClusterKey(byte[] secret) {
        this.secret = new SecretKeySpec(secret, "Generic");
    }

    private synchronized Derived derived() {
        if (derived == null) {
            long id =
                    ByteBuffer.wrap(derive(EMPTY, EMPTY, ID_LABEL).getEncoded()).getLong();
            derived = new Derived(id, derive(EMPTY, EMPTY, HMAC_LABEL));
        }
        return derived;
    }

    boolean hasSameSecret(ClusterKey other) {
        return secret.equals(other.secret);
    }

    long id() {
        return derived().id();
    }

    String name() {
        return "%016x".formatted(id());
    }

    /** Derives a key (RFC 5869). {@code extraSecret} is the result of a key exchange, or empty. */
    SecretKey derive(byte[] extraSecret, byte[] salt, byte[] purpose) {
        var inputs =
                HKDFParameterSpec.ofExtract().addIKM(secret).addIKM(extraSecret).addSalt(salt);
        try {
            return KDF.getInstance(HKDF).deriveKey("AES", inputs.thenExpand(purpose, BYTES));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support " + HKDF, e);
        }
    }

    /** Computes an HMAC. The sender of a message uses the HMAC to prove that it has this key. */
    byte[] tag(byte[] purpose, byte[] hash) {
        try {
            Mac mac = Mac.getInstance(HMAC);
            mac.init(derived().hmacKey());
            mac.update(purpose);
            return mac.doFinal(hash);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support " + HMAC, e);
        }
    }

    static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
