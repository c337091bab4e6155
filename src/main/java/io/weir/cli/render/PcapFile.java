// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Set;

/** Writes Ethernet frames as pcapng (draft-ietf-opsawg-pcapng), unbuffered so that the file is always readable. */
public final class PcapFile implements AutoCloseable {

    private static final int SECTION_BLOCK = 0x0a0d0d0a;
    private static final int INTERFACE_BLOCK = 1;
    private static final int PACKET_BLOCK = 6;
    private static final int BYTE_ORDER_MAGIC = 0x1a2b3c4d;
    private static final int VERSION_1_0 = 0x0001_0000;
    private static final short LINKTYPE_ETHERNET = 1;
    private static final short OPT_COMMENT = 1;
    private static final short OPT_FLAGS = 2;

    private final FileChannel file;

    /** Creates the file with mode 600, because frames contain the first bytes of client data. */
    public PcapFile(Path path) throws IOException {
        this.file = FileChannel.open(
                path,
                Set.of(StandardOpenOption.WRITE, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        ByteBuffer section = ByteBuffer.allocate(16);
        writeBlock(
                SECTION_BLOCK,
                section.putInt(BYTE_ORDER_MAGIC).putInt(VERSION_1_0).putLong(-1));
        ByteBuffer link = ByteBuffer.allocate(8);
        writeBlock(
                INTERFACE_BLOCK,
                link.putShort(LINKTYPE_ETHERNET).putShort((short) 0).putInt(0));
    }

    /** Writes one frame. {@code head} is the captured start of the frame, and {@code length} is its full length. */
    public void write(Instant time, byte[] head, int length, boolean isInbound, String comment) throws IOException {
        byte[] text = comment.getBytes(StandardCharsets.UTF_8);
        ByteBuffer body = ByteBuffer.allocate(20 + paddedLength(head) + 4 + paddedLength(text) + 8 + 4)
                .putInt(0)
                .putLong(ChronoUnit.MICROS.between(Instant.EPOCH, time))
                .putInt(head.length)
                .putInt(length)
                .put(Arrays.copyOf(head, paddedLength(head)));
        body.putShort(OPT_COMMENT).putShort((short) text.length).put(Arrays.copyOf(text, paddedLength(text)));
        body.putShort(OPT_FLAGS).putShort((short) 4).putInt(isInbound ? 1 : 2);
        writeBlock(PACKET_BLOCK, body.putInt(0)); // the end of the options
    }

    private static int paddedLength(byte[] bytes) {
        return (bytes.length + 3) & ~3;
    }

    private void writeBlock(int type, ByteBuffer body) throws IOException {
        int length = body.capacity() + 12;
        ByteBuffer block = ByteBuffer.allocate(length);
        block.putInt(type).putInt(length).put(body.flip()).putInt(length).flip();
        while (block.hasRemaining()) {
            file.write(block);
        }
    }

    @Override
    public void close() {
        try {
            file.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
