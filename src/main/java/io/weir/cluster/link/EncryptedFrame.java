package io.weir.cluster.link;

import java.util.Arrays;

/**
 * A frame on a connection between two nodes. Its wire format is: length (4 bytes), type (1 byte), content, and an
 * authentication tag (16 bytes). Type and content are encrypted. Without a cluster key, there is no encryption or tag.
 */
record EncryptedFrame(Type type, byte[] content) {

    static final EncryptedFrame ASK = new EncryptedFrame(Type.ASK, new byte[0]);
    static final EncryptedFrame ANSWER = new EncryptedFrame(Type.ANSWER, new byte[0]);

    enum Type {
        /** The first frame in each direction. */
        IDENTITY,
        DATA,
        /** Requests an {@link #ANSWER} frame, with which the peer confirms that it has received all earlier frames. */
        ASK,
        ANSWER
    }

    static EncryptedFrame data(byte[] content) {
        return new EncryptedFrame(Type.DATA, content);
    }

    static EncryptedFrame read(byte[] bytes, int length) throws RefusedLinkException {
        LinkRefusal.MALFORMED.throwIf(length == 0);
        return new EncryptedFrame(Hello.constant(Type.values(), bytes[0]), Arrays.copyOfRange(bytes, 1, length));
    }
}
