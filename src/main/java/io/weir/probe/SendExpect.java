// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.EOFException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Sends a health check's request, and reads until the response matches a regular expression. Each byte is decoded as
 * one ISO 8859-1 character, so the expressions can also match binary data.
 */
final class SendExpect {
    private static final int MAX_BYTES = 65_536;
    private static final int MAX_QUOTED_CHARS = 80;

    interface Sender {
        void send(byte[] bytes) throws IOException;
    }

    interface Receiver {
        /** @return the number of bytes read, or -1 at the end of the stream */
        int receive(byte[] buffer) throws IOException;
    }

    static final class UnexpectedException extends IOException {
        private static final long serialVersionUID = 1L;

        UnexpectedException(String message) {
            super(message);
        }
    }

    private final Sender sender;
    private final Receiver receiver;
    private final BooleanSupplier hasExpired;
    private final StringBuilder received = new StringBuilder();

    SendExpect(Sender sender, Receiver receiver, BooleanSupplier hasExpired) {
        this.sender = sender;
        this.receiver = receiver;
        this.hasExpired = hasExpired;
    }

    SendExpect send(String bytes) throws IOException {
        sender.send(bytes.getBytes(StandardCharsets.ISO_8859_1));
        return this;
    }

    /** Reads until the pattern matches. Bytes after the match are kept for the next call. */
    MatchResult expect(Pattern pattern) throws IOException {
        byte[] buffer = new byte[4096];
        while (true) {
            Optional<MatchResult> match = find(pattern);
            if (match.isPresent()) {
                received.delete(0, match.get().end());
                return match.get();
            }
            if (received.length() >= MAX_BYTES) {
                throw unexpected();
            }
            try {
                int read = receiver.receive(buffer);
                if (read < 0) {
                    throw new EOFException("the answer ended early");
                }
                received.append(new String(buffer, 0, read, StandardCharsets.ISO_8859_1));
            } catch (IOException e) {
                throw received.isEmpty() ? e : unexpected();
            }
        }
    }

    String read(int length) throws IOException {
        return expect(Pattern.compile("(?s)^.{" + length + "}")).group();
    }

    void run(List<CheckOptions.Step> steps) throws IOException {
        for (CheckOptions.Step step : steps) {
            if (step.send().isPresent()) {
                sender.send(step.send().get().bytes());
            }
            if (step.expect().isPresent()) {
                expect(step.expect().get().pattern());
            }
        }
    }

    private UnexpectedException unexpected() {
        return new UnexpectedException("an unexpected answer: \"" + printable(received) + "\"");
    }

    /** A configured pattern can be very expensive, so the search aborts at the deadline or on a stack overflow. */
    private Optional<MatchResult> find(Pattern pattern) throws UnexpectedException {
        try {
            Matcher matcher = pattern.matcher(new ExpiringText(received.toString(), hasExpired));
            return matcher.find() ? Optional.of(matcher.toMatchResult()) : Optional.empty();
        } catch (CancellationException | StackOverflowError e) {
            throw new UnexpectedException("the search for the expected pattern was aborted: simplify the pattern");
        }
    }

    private record ExpiringText(String text, BooleanSupplier hasExpired) implements CharSequence {
        @Override
        public char charAt(int index) {
            if (hasExpired.getAsBoolean()) {
                throw new CancellationException();
            }
            return text.charAt(index);
        }

        @Override
        public int length() {
            return text.length();
        }

        @Override
        public CharSequence subSequence(int start, int end) {
            return text.subSequence(start, end);
        }

        @Override
        public String toString() {
            return text;
        }
    }

    /** The start of a target's response, made safe for logs and terminals. */
    static String printable(CharSequence bytes) {
        return printable(bytes, MAX_QUOTED_CHARS);
    }

    static String printable(CharSequence bytes, int maxLength) {
        String line = bytes.toString().strip().lines().findFirst().orElse("").replaceAll("[^\\x20-\\x7e]", ".");
        return line.length() > maxLength ? line.substring(0, maxLength) + "…" : line;
    }

    static String bigEndian(int number, int bytes) {
        return new StringBuilder(littleEndian(number, bytes)).reverse().toString();
    }

    static String littleEndian(int number, int bytes) {
        return IntStream.range(0, bytes)
                .mapToObj(i -> Character.toString(number >>> Byte.SIZE * i & 0xff))
                .collect(Collectors.joining());
    }
}
