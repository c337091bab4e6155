package io.weir.linux.net;

import io.weir.linux.KernelException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A netlink message without its header (linux/netlink.h). The body is a fixed struct followed by attributes. */
public record NetlinkMessage(int type, ByteBuffer body) {

    private static final int HEADER = 16;
    private static final int ATTRIBUTE = 4;
    private static final int ALIGNED = 4;
    private static final int NLMSG_ERROR = 2;
    private static final int NLMSG_DONE = 3;
    private static final short NLM_F_REQUEST = 1;
    static final short NLM_F_ACK = 4;
    static final short NLM_F_DUMP = 0x300;

    static final int NLM_F_REPLACE = 0x100;

    static final int NLM_F_CREATE = 0x400;

    /** The mask for an attribute's type. The two upper bits are flags for nesting and byte order. */
    private static final int TYPE_MASK = 0x3fff;

    static List<NetlinkMessage> all(byte[] datagram) {
        List<NetlinkMessage> messages = new ArrayList<>();
        ByteBuffer buffer = ByteBuffer.wrap(datagram).order(ByteOrder.nativeOrder());
        int at = 0;
        while (at + HEADER <= datagram.length) {
            int length = buffer.getInt(at);
            if (length < HEADER || at + length > datagram.length) {
                break;
            }
            messages.add(new NetlinkMessage(buffer.getShort(at + 4), slice(buffer, at + HEADER, length - HEADER)));
            at += aligned(length);
        }
        return messages;
    }

    static byte[] request(int type, int flags, byte[] body) {
        return ByteBuffer.allocate(HEADER + body.length)
                .order(ByteOrder.nativeOrder())
                .putInt(HEADER + body.length)
                .putShort((short) type)
                .putShort((short) (NLM_F_REQUEST | flags))
                .putLong(0)
                .put(body)
                .array();
    }

    boolean isEnd() {
        return type == NLMSG_DONE;
    }

    void throwIfError(String operation) {
        if (type == NLMSG_ERROR && body.limit() >= 4 && body.getInt(0) < 0) {
            throw new KernelException(operation, body.getInt(0));
        }
    }

    Attributes attributes(int offset) {
        return Attributes.of(body, offset);
    }

    private static ByteBuffer slice(ByteBuffer buffer, int offset, int length) {
        return buffer.slice(offset, length).order(ByteOrder.nativeOrder());
    }

    static int aligned(int length) {
        return (length + ALIGNED - 1) / ALIGNED * ALIGNED;
    }

    /** Maps netlink attribute types to values. An absent attribute reads as 0 or empty; the last duplicate wins. */
    record Attributes(Map<Integer, ByteBuffer> values) {

        private static final ByteBuffer ABSENT = ByteBuffer.allocate(0);

        static Attributes of(ByteBuffer buffer, int offset) {
            Map<Integer, ByteBuffer> values = new HashMap<>();
            int at = offset;
            while (at + ATTRIBUTE <= buffer.limit()) {
                int length = buffer.getShort(at) & 0xffff;
                if (length < ATTRIBUTE || at + length > buffer.limit()) {
                    break;
                }
                values.put(buffer.getShort(at + 2) & TYPE_MASK, slice(buffer, at + ATTRIBUTE, length - ATTRIBUTE));
                at += aligned(length);
            }
            return new Attributes(values);
        }

        ByteBuffer value(int type) {
            return values.getOrDefault(type, ABSENT);
        }

        int number(int type) {
            ByteBuffer value = value(type);
            if (value.limit() < 2) {
                return 0;
            }
            return value.limit() < 4 ? value.getShort(0) & 0xffff : value.getInt(0);
        }

        long longNumber(int type) {
            ByteBuffer value = value(type);
            return value.limit() < 8 ? 0 : value.getLong(0);
        }

        boolean has(int type) {
            return values.containsKey(type);
        }

        byte[] bytes(int type) {
            ByteBuffer value = value(type);
            byte[] bytes = new byte[value.limit()];
            value.get(0, bytes);
            return bytes;
        }

        Optional<String> text(int type) {
            String text = new String(bytes(type), StandardCharsets.UTF_8).split("\0", 2)[0];
            return text.isEmpty() ? Optional.empty() : Optional.of(text);
        }

        Attributes nested(int type) {
            return of(value(type), 0);
        }
    }
}
