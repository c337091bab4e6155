package io.weir.cluster.link;

import java.util.Optional;

/** The ciphers of a {@link Session}, one for each sender. Both are empty without encryption. */
record SessionKeys(Optional<SessionCipher> byCaller, Optional<SessionCipher> byCalled, boolean forwardSecret) {

    private static final byte[] BY_CALLER = ClusterKey.ascii("weir link by caller");
    private static final byte[] BY_CALLED = ClusterKey.ascii("weir link by called");
    private static final byte[] NO_SECRET = new byte[0];

    static SessionKeys of(Optional<ClusterKey> key, Transcript greetings) {
        return key.map(shared -> derive(shared, NO_SECRET, greetings))
                .orElseGet(() -> new SessionKeys(Optional.empty(), Optional.empty(), false));
    }

    /** @param secret the result of the X25519 key exchange; empty for a session without forward secrecy */
    static SessionKeys derive(ClusterKey key, byte[] secret, Transcript transcript) {
        byte[] salt = transcript.hash();
        return new SessionKeys(
                Optional.of(new SessionCipher(key.derive(secret, salt, BY_CALLER))),
                Optional.of(new SessionCipher(key.derive(secret, salt, BY_CALLED))),
                secret.length > 0);
    }
}
