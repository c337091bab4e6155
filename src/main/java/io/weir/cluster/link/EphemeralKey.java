package io.weir.cluster.link;

import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.XECPublicKey;
import java.security.spec.NamedParameterSpec;
import java.security.spec.XECPublicKeySpec;
import java.util.Arrays;
import javax.crypto.KeyAgreement;

/** An X25519 key pair (RFC 7748) for one handshake. */
final class EphemeralKey {

    static final int BYTES = 32;

    private static final String X25519 = "X25519";
    private static final BigInteger PRIME = BigInteger.TWO.pow(255).subtract(BigInteger.valueOf(19));

    private final KeyPair pair;

    EphemeralKey(KeyPair pair) {
        this.pair = pair;
    }

    static EphemeralKey generate(SecureRandom random) {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance(X25519);
            generator.initialize(NamedParameterSpec.X25519, random);
            return new EphemeralKey(generator.generateKeyPair());
        } catch (GeneralSecurityException e) {
            throw noX25519(e);
        }
    }

    /** Returns the public key in little-endian byte order (RFC 7748). */
    byte[] publicKey() {
        return Arrays.copyOf(reversed(((XECPublicKey) pair.getPublic()).getU().toByteArray()), BYTES);
    }

    /**
     * Computes the shared secret.
     *
     * @throws RefusedLinkException if the peer's public key is invalid. The key must be less than the curve's prime,
     *     2^255 - 19. It must not be a point of small order, because the secret would then be zero
     */
    byte[] agree(byte[] peerKey) throws RefusedLinkException {
        BigInteger coordinate = new BigInteger(1, reversed(peerKey));
        LinkRefusal.MALFORMED.throwIf(coordinate.compareTo(PRIME) >= 0);
        try {
            PublicKey key = KeyFactory.getInstance(X25519)
                    .generatePublic(new XECPublicKeySpec(NamedParameterSpec.X25519, coordinate));
            KeyAgreement agreement = KeyAgreement.getInstance(X25519);
            agreement.init(pair.getPrivate());
            agreement.doPhase(key, true);
            byte[] secret = agreement.generateSecret();
            LinkRefusal.MALFORMED.throwIf(Arrays.equals(secret, new byte[secret.length]));
            return secret;
        } catch (InvalidKeyException smallOrder) {
            throw new RefusedLinkException(LinkRefusal.MALFORMED);
        } catch (GeneralSecurityException e) {
            throw noX25519(e);
        }
    }

    private static byte[] reversed(byte[] bytes) {
        byte[] reversed = new byte[bytes.length];
        for (int i = 0; i < bytes.length; i++) {
            reversed[i] = bytes[bytes.length - 1 - i];
        }
        return reversed;
    }

    private static IllegalStateException noX25519(GeneralSecurityException cause) {
        return new IllegalStateException("this Java runtime does not support " + X25519, cause);
    }
}
