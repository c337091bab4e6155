package io.weir.cluster.link;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The connecting node's first message, sent in the clear. If it lists no key ids, the connection stays unencrypted.
 *
 * <pre>"WEIR" | 0x01 | link kind (1 byte) | key count (1) | nonce (32) | key ids (8 each, preferred first)</pre>
 *
 * <p>The nonce ends with the text "version" and one byte: the sender's protocol version. The version is hidden there
 * because old nodes would reject a new field. The receiver answers with the newest version that both support.
 */
record Hello(LinkKind kind, byte[] nonce, List<Long> keyIds) {

    static final byte[] MAGIC = ClusterKey.ascii("WEIR");
    static final int NONCE_BYTES = 32;

    static final byte V1 = 1;

    /** Version 2 added {@link KeyExchange forward secrecy}. */
    static final byte MAX_VERSION = 2;

    private static final byte[] MARKER = ClusterKey.ascii("version");

    private static final int FIXED_BYTES = MAGIC.length + 3 + NONCE_BYTES;

    static Hello of(LinkKind kind, Keyring keyring, SecureRandom random) {
        byte[] randomPart = new byte[NONCE_BYTES - MARKER.length - 1];
        random.nextBytes(randomPart);
        byte[] nonce = ByteBuffer.allocate(NONCE_BYTES)
                .put(randomPart)
                .put(MARKER)
                .put(MAX_VERSION)
                .array();
        return new Hello(
                kind, nonce, keyring.keys().stream().map(ClusterKey::id).toList());
    }

    /** The newest version that both nodes support. */
    byte version() {
        int offset = NONCE_BYTES - MARKER.length - 1;
        boolean isMarked = Arrays.equals(nonce, offset, NONCE_BYTES - 1, MARKER, 0, MARKER.length);
        int offered = isMarked ? Byte.toUnsignedInt(nonce[NONCE_BYTES - 1]) : V1;
        return (byte) Math.clamp(offered, V1, MAX_VERSION);
    }

    byte[] bytes() {
        ByteBuffer bytes = ByteBuffer.allocate(FIXED_BYTES + Long.BYTES * keyIds.size());
        bytes.put(MAGIC).put(V1).put((byte) kind.ordinal());
        bytes.put((byte) keyIds.size()).put(nonce);
        keyIds.forEach(bytes::putLong);
        return bytes.array();
    }

    static Hello read(InputStream in) throws IOException {
        LinkRefusal.UNKNOWN_VERSION.throwIf(readVersion(readFully(in, MAGIC.length + 1)) != V1);
        ByteBuffer rest = readFully(in, FIXED_BYTES - MAGIC.length - 1);
        LinkKind kind = constant(LinkKind.values(), rest.get());
        int count = Byte.toUnsignedInt(rest.get());
        LinkRefusal.MALFORMED.throwIf(count > Keyring.MAX_KEYS);
        byte[] nonce = new byte[NONCE_BYTES];
        rest.get(nonce);
        ByteBuffer ids = readFully(in, Long.BYTES * count);
        List<Long> keyIds =
                IntStream.range(0, count).mapToObj(_ -> ids.getLong()).toList();
        return new Hello(kind, nonce, keyIds);
    }

    static byte readVersion(ByteBuffer bytes) throws RefusedLinkException {
        byte[] magic = new byte[MAGIC.length];
        bytes.get(magic);
        LinkRefusal.MALFORMED.throwIf(!Arrays.equals(magic, MAGIC));
        return bytes.get();
    }

    static <E> E constant(E[] values, int ordinal) throws RefusedLinkException {
        LinkRefusal.MALFORMED.throwIf(ordinal < 0 || ordinal >= values.length);
        return values[ordinal];
    }

    static ByteBuffer readFully(InputStream in, int bytes) throws IOException {
        byte[] read = in.readNBytes(bytes);
        LinkRefusal.TRUNCATED.throwIf(read.length < bytes);
        return ByteBuffer.wrap(read);
    }
}
