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

    private static final int NLMSG_HDRLEN = 16;
    private static final int NLA_HDRLEN = 4;
    private static final int ALIGNMENT = 4;
    private static final int NLMSG_ERROR = 2;
    private static final int NLMSG_DONE = 3;
    private static final short NLM_F_REQUEST = 1;
    static final short NLM_F_ACK = 4;
    static final short NLM_F_DUMP = 0x300;

    static final int NLM_F_REPLACE = 0x100;

    static final int NLM_F_CREATE = 0x400;

    /** The mask for an attribute's type. The two upper bits are flags for nesting and byte order. */
    private static final int TYPE_MASK = 0x3fff;

    static List<NetlinkMessage> parse(byte[] datagram) {
        List<NetlinkMessage> messages = new ArrayList<>();
        ByteBuffer buffer = ByteBuffer.wrap(datagram).order(ByteOrder.nativeOrder());
        int pos = 0;
        while (pos + NLMSG_HDRLEN <= datagram.length) {
            int length = buffer.getInt(pos);
            if (length < NLMSG_HDRLEN || pos + length > datagram.length) {
                break;
            }
            messages.add(new NetlinkMessage(
                    buffer.getShort(pos + 4), slice(buffer, pos + NLMSG_HDRLEN, length - NLMSG_HDRLEN)));
            pos += aligned(length);
        }
        return messages;
    }

    static byte[] request(int type, int flags, byte[] body) {
        return ByteBuffer.allocate(NLMSG_HDRLEN + body.length)
                .order(ByteOrder.nativeOrder())
                .putInt(NLMSG_HDRLEN + body.length)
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
        return (length + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    }

    /** Maps netlink attribute types to values. An absent attribute reads as 0 or empty; the last duplicate wins. */
    record Attributes(Map<Integer, ByteBuffer> values) {

        private static final ByteBuffer ABSENT = ByteBuffer.allocate(0);

        static Attributes of(ByteBuffer buffer, int offset) {
            Map<Integer, ByteBuffer> values = new HashMap<>();
            int pos = offset;
            while (pos + NLA_HDRLEN <= buffer.limit()) {
                int length = buffer.getShort(pos) & 0xffff;
                if (length < NLA_HDRLEN || pos + length > buffer.limit()) {
                    break;
                }
                values.put(buffer.getShort(pos + 2) & TYPE_MASK, slice(buffer, pos + NLA_HDRLEN, length - NLA_HDRLEN));
                pos += aligned(length);
            }
            return new Attributes(values);
        }

        ByteBuffer value(int type) {
            return values.getOrDefault(type, ABSENT);
        }

        int getInt(int type) {
            ByteBuffer value = value(type);
            if (value.limit() < 2) {
                return 0;
            }
            return value.limit() < 4 ? value.getShort(0) & 0xffff : value.getInt(0);
        }

        long getLong(int type) {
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
