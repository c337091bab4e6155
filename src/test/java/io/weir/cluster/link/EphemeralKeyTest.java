package io.weir.cluster.link;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.security.spec.NamedParameterSpec;
import java.security.spec.XECPrivateKeySpec;
import java.security.spec.XECPublicKeySpec;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EphemeralKeyTest {

    /** The X25519 test vectors from RFC 7748, section 6.1. */
    private static final String ALICES_PRIVATE = "77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a";

    private static final String ALICES_PUBLIC = "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a";
    private static final String BOBS_PUBLIC = "de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f";
    private static final String SECRET = "4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742";

    private static byte[] bytes(String hex) {
        return HexFormat.of().parseHex(hex);
    }

    private static EphemeralKey alice() throws GeneralSecurityException {
        KeyFactory factory = KeyFactory.getInstance("X25519");
        byte[] littleEndian = bytes(ALICES_PUBLIC);
        byte[] coordinate = new byte[littleEndian.length];
        for (int i = 0; i < coordinate.length; i++) {
            coordinate[i] = littleEndian[littleEndian.length - 1 - i];
        }
        return new EphemeralKey(new KeyPair(
                factory.generatePublic(new XECPublicKeySpec(NamedParameterSpec.X25519, new BigInteger(1, coordinate))),
                factory.generatePrivate(new XECPrivateKeySpec(NamedParameterSpec.X25519, bytes(ALICES_PRIVATE)))));
    }

    @Test
    void keys_and_secrets_match_the_test_vectors_of_rfc_7748() throws Exception {
        assertThat(alice().publicKey()).isEqualTo(bytes(ALICES_PUBLIC));
        assertThat(alice().agree(bytes(BOBS_PUBLIC))).isEqualTo(bytes(SECRET));
    }

    @Test
    void both_sides_of_a_key_exchange_derive_the_same_secret() throws Exception {
        SecureRandom random = new SecureRandom();
        EphemeralKey first = EphemeralKey.generate(random);
        EphemeralKey second = EphemeralKey.generate(random);
        assertThat(first.agree(second.publicKey())).isEqualTo(second.agree(first.publicKey()));
        assertThat(first.publicKey()).isNotEqualTo(second.publicKey());
    }

    /**
     * The first five X25519 public keys have a small order, so anybody could compute the shared secret. The last four
     * are out of range, because they are at least the field prime 2^255 - 19.
     */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "0000000000000000000000000000000000000000000000000000000000000000",
                "0100000000000000000000000000000000000000000000000000000000000000",
                "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
                "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
                "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
                "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
                "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
                "0900000000000000000000000000000000000000000000000000000000000080",
                "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff"
            })
    void a_public_key_is_refused_if_it_has_small_order_or_is_out_of_range(String key) {
        HandshakeTest.assertRefused(LinkRefusal.MALFORMED, () -> alice().agree(bytes(key)));
    }
}
