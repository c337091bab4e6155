package io.weir.probe;

import io.weir.probe.SendExpect.UnexpectedException;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the header of an HTTP/1 response, and provides its status and body (RFC 9112, sections 3 and 4). */
final class HttpHead {

    static final int MAX_BYTES = 16_384;

    private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.[0-9] ([1-5][0-9]{2})( .*)?");
    private static final int SWITCHING_PROTOCOLS = 101;
    private static final Pattern CHUNKED = Pattern.compile("(?im)^transfer-encoding:.*chunked");

    private final InputStream in;
    private final byte[] bytes = new byte[MAX_BYTES];
    private int length;
    private int status;

    private int position;
    private boolean isChunked;

    private HttpHead(InputStream in) {
        this.in = in;
    }

    /**
     * Reads an HTTP response header, skipping interim (1xx) responses. May read ahead into the body.
     *
     * @throws UnexpectedException if the header is invalid or too long
     */
    static HttpHead read(InputStream in) throws IOException {
        HttpHead head = new HttpHead(in);
        while (head.status < 200 && head.status != SWITCHING_PROTOCOLS) {
            head.status = statusOf(head.readLine());
            head.isChunked = false;
            for (String line = head.readLine(); !line.isEmpty(); line = head.readLine()) {
                head.isChunked |= CHUNKED.matcher(line).find();
            }
        }
        return head;
    }

    int status() {
        return status;
    }

    InputStream body() {
        InputStream body = new SequenceInputStream(new ByteArrayInputStream(bytes, position, length - position), in);
        return isChunked ? new ChunkedStream(body) : body;
    }

    /** Decodes chunked transfer encoding (RFC 9112, section 7.1). */
    private static final class ChunkedStream extends FilterInputStream {
        private static final Pattern SIZE = Pattern.compile("\\s*(\\p{XDigit}{1,7})[^\\n]*\\n");

        private int remaining;

        ChunkedStream(InputStream in) {
            super(in);
        }

        @Override
        public int read(byte[] buffer, int offset, int maxBytes) throws IOException {
            StringBuilder line = new StringBuilder();
            while (remaining == 0) {
                int next = in.read();
                Matcher size = SIZE.matcher(line.append((char) next));
                if (next < 0
                        || line.length() > MAX_BYTES
                        || next == '\n' && size.matches() && (remaining = Integer.parseInt(size.group(1), 16)) == 0) {
                    return -1;
                }
            }
            int read = in.read(buffer, offset, Math.min(maxBytes, remaining));
            remaining -= Math.max(0, read);
            return read;
        }
    }

    private static int statusOf(String line) throws UnexpectedException {
        Matcher matcher = STATUS_LINE.matcher(line);
        if (!matcher.matches()) {
            throw new UnexpectedException("the answer is not HTTP");
        }
        return Integer.parseInt(matcher.group(1));
    }

    private String readLine() throws IOException {
        int start = position;
        do {
            while (position == length) {
                fill();
            }
        } while (bytes[position++] != '\n');
        String line = new String(bytes, start, position - 1 - start, StandardCharsets.ISO_8859_1);
        return line.endsWith("\r") ? line.substring(0, line.length() - 1) : line;
    }

    private void fill() throws IOException {
        if (length == MAX_BYTES) {
            throw new UnexpectedException("the response headers are longer than " + MAX_BYTES + " bytes");
        }
        int read = in.read(bytes, length, MAX_BYTES - length);
        if (read < 0) {
            throw new EOFException("the answer ended early");
        }
        length += read;
    }
}
