package io.weir.cluster.link;

import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;

/** A pipe between two threads. It keeps a copy of all bytes that were written. */
final class Pipe {

    private byte[] bytes = new byte[1024];
    private int writePosition;
    private int readPosition;
    private boolean closed;
    private int corruptOffset = -1;

    final OutputStream sink = new OutputStream() {
        @Override
        public void write(int b) {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] data, int offset, int length) {
            put(data, offset, length);
        }

        @Override
        public void close() {
            end();
        }
    };

    final InputStream source = new InputStream() {
        @Override
        public int read() {
            byte[] singleByte = new byte[1];
            return read(singleByte, 0, 1) < 0 ? -1 : singleByte[0] & 0xff;
        }

        @Override
        public int read(byte[] buffer, int offset, int length) {
            return take(buffer, offset, length);
        }
    };

    private synchronized void put(byte[] data, int offset, int length) {
        if (bytes.length < writePosition + length) {
            bytes = Arrays.copyOf(bytes, 2 * (writePosition + length));
        }
        System.arraycopy(data, offset, bytes, writePosition, length);
        if (corruptOffset >= writePosition && corruptOffset < writePosition + length) {
            bytes[corruptOffset] ^= 1;
        }
        writePosition += length;
        notifyAll();
    }

    private synchronized void end() {
        closed = true;
        notifyAll();
    }

    private synchronized int take(byte[] buffer, int offset, int length) {
        while (length > 0 && readPosition == writePosition && !closed) {
            try {
                wait();
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
        int count = Math.min(length, writePosition - readPosition);
        System.arraycopy(bytes, readPosition, buffer, offset, count);
        readPosition += count;
        return count == 0 && length > 0 ? -1 : count;
    }

    /** Makes the pipe flip a bit in the byte at the given stream offset. */
    synchronized Pipe corruptAt(int offset) {
        corruptOffset = offset;
        return this;
    }

    synchronized byte[] writtenBytes() {
        return Arrays.copyOf(bytes, writePosition);
    }
}
