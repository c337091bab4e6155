package io.weir.failover;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** The protocol between the client and the server of the failover test. */
final class Wire {

    static final int REQUEST = 64;
    static final int RESPONSE = 256;
    static final int PUSH = 200;

    /** How often a busy client sends a request, and how often the server pushes an unsolicited message. */
    static final int BEAT_MILLIS = 200;

    /** The server name in the first message of a connection. */
    static final String NAME = "drill.test";

    /**
     * The length of a connection's first message, which is a TLS ClientHello. The message's "random" field carries test
     * data: the connection's number, and whether the server should push messages.
     */
    static final int HELLO = 61 + NAME.length();

    private static final int RANDOM = 11;
    private static final int MAGIC = 0x77656972;

    private Wire() {}

    static ByteBuffer hello(boolean push, long stream) {
        ByteBuffer out = ByteBuffer.allocate(HELLO);
        out.put(new byte[] {22, 3, 1}).putShort((short) (out.remaining() - 2));
        out.putInt(1 << 24 | out.remaining() - 4).putShort((short) 0x0303);
        out.putInt(MAGIC).putInt(push ? 1 : 0).putLong(stream).put(new byte[16]);
        out.put(new byte[] {0, 0, 2, 0x13, 1, 1, 0}).putShort((short) (out.remaining() - 2));
        out.putInt(NAME.length() + 5).putShort((short) (NAME.length() + 3));
        out.put((byte) 0).putShort((short) NAME.length());
        return out.put(NAME.getBytes(StandardCharsets.US_ASCII)).flip();
    }

    static boolean isHello(ByteBuffer hello) {
        return hello.getInt(RANDOM) == MAGIC;
    }

    static boolean isPush(ByteBuffer hello) {
        return hello.getInt(RANDOM + 4) == 1;
    }

    static long stream(ByteBuffer hello) {
        return hello.getLong(RANDOM + 8);
    }
}
