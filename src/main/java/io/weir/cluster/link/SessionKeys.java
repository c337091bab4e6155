package io.weir.cluster.link;

import java.util.Optional;

/** The ciphers of a {@link Session}, one for each sender. Both are empty without encryption. */
record SessionKeys(Optional<SessionCipher> client, Optional<SessionCipher> server, boolean forwardSecret) {

    private static final byte[] CLIENT_LABEL = ClusterKey.ascii("weir link by caller");
    private static final byte[] SERVER_LABEL = ClusterKey.ascii("weir link by called");
    private static final byte[] NO_SECRET = new byte[0];

    static SessionKeys of(Optional<ClusterKey> key, Transcript transcript) {
        return key.map(shared -> derive(shared, NO_SECRET, transcript))
                .orElseGet(() -> new SessionKeys(Optional.empty(), Optional.empty(), false));
    }

    /** @param secret the result of the X25519 key exchange; empty for a session without forward secrecy */
    static SessionKeys derive(ClusterKey key, byte[] secret, Transcript transcript) {
        byte[] salt = transcript.hash();
        return new SessionKeys(
                Optional.of(new SessionCipher(key.derive(secret, salt, CLIENT_LABEL))),
                Optional.of(new SessionCipher(key.derive(secret, salt, SERVER_LABEL))),
                secret.length > 0);
    }
}
