package io.weir.cluster.link;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Writes frames to a stream, encrypted if there is a key. Not thread-safe. */
final class EncryptedFrameWriter {

    private static final int OVERHEAD = Integer.BYTES + 1 + SessionCipher.TAG_BYTES;

    private final OutputStream out;
    private final Optional<SessionCipher> cipher;
    private byte[] buffer = new byte[1024];

    EncryptedFrameWriter(OutputStream out, Optional<SessionCipher> cipher) {
        this.out = out;
        this.cipher = cipher;
    }

    void write(EncryptedFrame frame) throws IOException {
        byte[] content = frame.content();
        if (buffer.length < content.length + OVERHEAD) {
            buffer = new byte[content.length + OVERHEAD];
        }
        byte type = (byte) frame.type().ordinal();
        int length = 1 + content.length;
        if (cipher.isPresent()) {
            length = cipher.get().seal(type, content, buffer, Integer.BYTES);
        } else {
            ByteBuffer.wrap(buffer, Integer.BYTES, length).put(type).put(content);
        }
        ByteBuffer.wrap(buffer).putInt(0, length);
        out.write(buffer, 0, Integer.BYTES + length);
    }

    void send(EncryptedFrame frame) throws IOException {
        write(frame);
        flush();
    }

    void flush() throws IOException {
        out.flush();
    }
}
