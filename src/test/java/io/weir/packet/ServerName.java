package io.weir.packet;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * A simple parser for the SNI name in a TLS ClientHello, against which the data path's parser is tested. Unlike the
 * data path, this parser first joins the TLS records and then parses the message.
 */
final class ServerName {

    private ServerName() {}

    /** Extracts the SNI name from a client's first bytes. The bytes may end right after the name. */
    static Optional<String> parse(byte[] stream) {
        ByteBuffer hello = ByteBuffer.wrap(joinRecords(stream));
        try {
            int header = hello.getInt();
            int end = 4 + (header & 0xffffff);
            take(hello, 2 + 32);
            take(hello, hello.get() & 0xff);
            take(hello, hello.getChar());
            take(hello, hello.get() & 0xff);
            int extensionsEnd = endOfVector(hello);
            while (hello.getChar() != 0) {
                take(hello, hello.getChar());
            }
            int extensionEnd = endOfVector(hello);
            int listEnd = endOfVector(hello);
            int type = hello.get();
            byte[] name = take(hello, hello.getChar());
            boolean lengthsFit = hello.position() <= listEnd
                    && listEnd <= extensionEnd
                    && extensionEnd <= extensionsEnd
                    && extensionsEnd <= end;
            return header >> 24 == 1 && type == 0 && lengthsFit
                    ? Optional.of(new String(name, ISO_8859_1))
                    : Optional.empty();
        } catch (BufferUnderflowException truncated) {
            return Optional.empty();
        }
    }

    private static byte[] joinRecords(byte[] stream) {
        ByteArrayOutputStream joined = new ByteArrayOutputStream();
        ByteBuffer records = ByteBuffer.wrap(stream);
        while (records.remaining() >= 5 && records.get() == 22 && records.getChar() >> 8 == 3) {
            int length = records.getChar();
            if (length == 0 || length > 1 << 14) {
                break;
            }
            joined.writeBytes(take(records, Math.min(length, records.remaining())));
        }
        return joined.toByteArray();
    }

    private static int endOfVector(ByteBuffer buffer) {
        int length = buffer.getChar();
        return buffer.position() + length;
    }

    private static byte[] take(ByteBuffer buffer, int count) {
        byte[] bytes = new byte[count];
        buffer.get(bytes);
        return bytes;
    }
}
