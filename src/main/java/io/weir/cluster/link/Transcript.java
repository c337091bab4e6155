package io.weir.cluster.link;

import io.weir.model.Hashes;
import java.io.ByteArrayOutputStream;

/**
 * The hash of a handshake's unencrypted messages. The messages are hashed without separators, which is safe
 * because each message encodes its own length or has a fixed length.
 */
final class Transcript {

    private final ByteArrayOutputStream messages = new ByteArrayOutputStream();

    Transcript(Hello hello, Reply reply) {
        messages.writeBytes(hello.bytes());
        messages.writeBytes(reply.bytes());
    }

    void add(byte[] message) {
        messages.writeBytes(message);
    }

    byte[] hash() {
        return Hashes.sha256().digest(messages.toByteArray());
    }
}
