package io.weir.model;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Decodes a text file as editors save it: in UTF-8 or UTF-16, with or without a byte-order mark. */
public final class SavedText {

    private static final char BOM = '\ufeff';
    private static final char REPLACEMENT = '\ufffd';

    private SavedText() {}

    /** Thrown if the bytes are not valid text in any supported encoding. */
    public static final class NoTextException extends Exception {

        private static final long serialVersionUID = 1L;

        private final int line;

        NoTextException(int line) {
            super("is not UTF-8: save it as UTF-8");
            this.line = line;
        }

        /** Returns the line number of the first invalid character. Line numbers start at 1. */
        public int line() {
            return line;
        }
    }

    public static String decodeLeniently(byte[] bytes) {
        return decodeOr(StandardCharsets.UTF_8, bytes);
    }

    public static String decode(byte[] bytes) throws NoTextException {
        String text = new String(bytes, charset(bytes));
        if (text.indexOf(REPLACEMENT) >= 0) { // U+FFFD usually means that the decoder found invalid bytes
            requireValid(bytes);
        }
        return !text.isEmpty() && text.charAt(0) == BOM ? text.substring(1) : text;
    }

    private static void requireValid(byte[] bytes) throws NoTextException {
        CharBuffer valid = CharBuffer.allocate(bytes.length);
        CoderResult result = charset(bytes).newDecoder().decode(ByteBuffer.wrap(bytes), valid, true);
        if (result.isError()) {
            long lineEnds = valid.flip().chars().filter(next -> next == '\n').count();
            throw new NoTextException(1 + (int) lineEnds);
        }
    }

    /** Like {@link #decode}, but falls back to Latin-1, for files whose comments may use any encoding. */
    public static String decodeOrLatin1(byte[] file) {
        return decodeOr(StandardCharsets.ISO_8859_1, file);
    }

    private static String decodeOr(Charset fallback, byte[] bytes) {
        try {
            return decode(bytes);
        } catch (NoTextException otherEncoding) {
            return new String(bytes, fallback);
        }
    }

    /**
     * Detects the encoding from the first bytes. Assumes that the text starts with a byte-order mark or an ASCII
     * character.
     */
    private static Charset charset(byte[] bytes) {
        int[] start = new int[4];
        Arrays.setAll(start, i -> i < bytes.length ? bytes[i] & 0xff : -1);
        if (Arrays.equals(start, new int[] {0xff, 0xfe, 0, 0}) || start[0] > 0 && start[1] == 0 && start[2] == 0) {
            return StandardCharsets.UTF_32LE;
        }
        if (start[0] == 0xff && start[1] == 0xfe || start[0] > 0 && start[1] == 0) {
            return StandardCharsets.UTF_16LE;
        }
        return start[0] == 0xfe && start[1] == 0xff || start[0] == 0 && start[1] > 0
                ? StandardCharsets.UTF_16BE
                : StandardCharsets.UTF_8;
    }
}
