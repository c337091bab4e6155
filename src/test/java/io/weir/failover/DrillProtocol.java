package io.weir.failover;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** The protocol between the client and the server of the failover test. */
final class DrillProtocol {

    static final int REQUEST_BYTES = 64;
    static final int RESPONSE_BYTES = 256;
    static final int PUSH_BYTES = 200;

    /** How often a busy client sends a request, and how often the server pushes an unsolicited message. */
    static final int INTERVAL_MILLIS = 200;

    /** The server name (SNI) that the test client sends in its TLS ClientHello. */
    static final String SERVER_NAME = "drill.test";

    /** The length of the TLS ClientHello that starts each connection. */
    static final int HELLO_BYTES = 61 + SERVER_NAME.length();

    private static final int RANDOM_OFFSET = 11;
    private static final int MAGIC = 0x77656972;

    private DrillProtocol() {}

    static ByteBuffer hello(boolean push, long streamId) {
        ByteBuffer out = ByteBuffer.allocate(HELLO_BYTES);
        out.put(new byte[] {22, 3, 1}).putShort((short) (out.remaining() - 2));
        out.putInt(1 << 24 | out.remaining() - 4).putShort((short) 0x0303);
        out.putInt(MAGIC).putInt(push ? 1 : 0).putLong(streamId).put(new byte[16]);
        out.put(new byte[] {0, 0, 2, 0x13, 1, 1, 0}).putShort((short) (out.remaining() - 2));
        out.putInt(SERVER_NAME.length() + 5).putShort((short) (SERVER_NAME.length() + 3));
        out.put((byte) 0).putShort((short) SERVER_NAME.length());
        return out.put(SERVER_NAME.getBytes(StandardCharsets.US_ASCII)).flip();
    }

    static boolean isHello(ByteBuffer hello) {
        return hello.getInt(RANDOM_OFFSET) == MAGIC;
    }

    static boolean isPush(ByteBuffer hello) {
        return hello.getInt(RANDOM_OFFSET + 4) == 1;
    }

    static long streamId(ByteBuffer hello) {
        return hello.getLong(RANDOM_OFFSET + 8);
    }
}
