package io.weir.node.vip;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/** Splits bytes into lines. A line that is too long is passed on in pieces, so that the memory stays limited. */
final class LineSplitter {

    private static final int MAX_BYTES = 512;

    private final Consumer<String> lines;
    private final byte[] line = new byte[MAX_BYTES];
    private int length;

    LineSplitter(Consumer<String> lines) {
        this.lines = lines;
    }

    void accept(ByteBuffer bytes) {
        while (bytes.hasRemaining()) {
            byte next = bytes.get();
            if (next == '\n') {
                endLine();
            } else {
                line[length++] = next;
                if (length == MAX_BYTES) {
                    endLine();
                }
            }
        }
    }

    private void endLine() {
        if (length > 0) {
            lines.accept(new String(line, 0, length, StandardCharsets.UTF_8));
        }
        length = 0;
    }
}
