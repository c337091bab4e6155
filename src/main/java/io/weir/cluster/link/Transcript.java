package io.weir.cluster.link;

import io.weir.model.Hashes;
import java.security.MessageDigest;

/**
 * The running hash of a handshake's unencrypted messages. The messages are hashed without separators, which is safe
 * because each message encodes its own length or has a fixed length.
 */
final class Transcript {

    private final MessageDigest digest = Hashes.sha256();

    Transcript(Hello hello, Reply reply) {
        digest.update(hello.bytes());
        digest.update(reply.bytes());
    }

    void add(byte[] message) {
        digest.update(message);
    }

    byte[] hash() {
        try {
            return ((MessageDigest) digest.clone()).digest();
        } catch (CloneNotSupportedException e) {
            throw new IllegalStateException("this Java runtime cannot clone a SHA-256 digest", e);
        }
    }
}
