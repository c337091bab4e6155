package io.weir.linux.net;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Builds the body of a netlink message: a fixed struct that depends on the message type, followed by attributes. */
public final class NetlinkBody {

    private static final int CAPACITY = 1024;
    private static final int HEADER_BYTES = 4;

    private final ByteBuffer buffer = ByteBuffer.allocate(CAPACITY).order(ByteOrder.nativeOrder());

    /** Appends a struct as 4-byte words. The caller packs smaller fields into words in little-endian order. */
    public NetlinkBody putInts(int... values) {
        for (int value : values) {
            buffer.putInt(value);
        }
        return this;
    }

    NetlinkBody put(int type, int value) {
        return put(type, new NetlinkBody().putInts(value));
    }

    NetlinkBody put(int type, String value) {
        return put(type, (value + "\0").getBytes(StandardCharsets.UTF_8));
    }

    NetlinkBody put(int type, NetlinkBody inner) {
        return put(type, inner.bytes());
    }

    NetlinkBody put(int type, byte[] value) {
        buffer.putShort((short) (HEADER_BYTES + value.length))
                .putShort((short) type)
                .put(value);
        buffer.position(NetlinkMessage.aligned(buffer.position()));
        return this;
    }

    public byte[] bytes() {
        return Arrays.copyOf(buffer.array(), buffer.position());
    }
}
