// SPDX-License-Identifier: Apache-2.0
package io.weir.flow;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.weir.model.Plural;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Reads and writes the big-endian fields that several kinds of cluster messages have in common. */
public final class Frames {

    /** Thrown for a frame that is not valid in any protocol version that this node knows. */
    public static final class MalformedException extends IllegalArgumentException {
        private static final long serialVersionUID = 1;

        public MalformedException(String message) {
            super(message);
        }
    }

    private Frames() {}

    /** @throws MalformedException if the frame is truncated, has an invalid value, or has bytes left over */
    public static <T> T parse(byte[] frame, Function<ByteBuffer, T> reader) {
        ByteBuffer in = ByteBuffer.wrap(frame);
        try {
            T content = reader.apply(in);
            if (in.hasRemaining()) {
                throw new MalformedException(Plural.of(in.remaining(), "trailing byte"));
            }
            return content;
        } catch (BufferUnderflowException truncated) {
            throw new MalformedException("truncated after " + Plural.of(frame.length, "byte"));
        } catch (IllegalArgumentException | ArithmeticException invalid) {
            throw new MalformedException(String.valueOf(invalid.getMessage()));
        }
    }

    public static void require(boolean isValid, String problem) {
        if (!isValid) {
            throw new MalformedException(problem);
        }
    }

    public static <T> List<T> list(ByteBuffer in, Function<ByteBuffer, T> element) {
        int count = in.getChar();
        // The count is untrusted, so limit the initial capacity by the bytes left, assuming 7 bytes per element.
        List<T> elements = new ArrayList<>(Math.min(count, in.remaining() / 7));
        for (int i = 0; i < count; i++) {
            elements.add(element.apply(in));
        }
        return elements;
    }

    public static int flags(ByteBuffer in, int known) {
        int flags = in.get();
        require((flags & ~known) == 0, "unknown flags");
        return flags;
    }

    public static byte[] bytes(ByteBuffer in) {
        byte[] bytes = new byte[in.get() & 0xff];
        in.get(bytes);
        return bytes;
    }

    public static String text(ByteBuffer in, int maxBytes) {
        byte[] bytes = bytes(in);
        require(bytes.length <= maxBytes, "text is too long");
        try {
            return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
        } catch (CharacterCodingException invalid) {
            throw new MalformedException("text is not UTF-8");
        }
    }

    public static void putText(ByteBuffer out, String text) {
        byte[] bytes = text.getBytes(UTF_8);
        out.put((byte) bytes.length).put(bytes);
    }
}
