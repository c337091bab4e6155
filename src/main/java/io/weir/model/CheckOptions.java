// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * What a {@link HealthCheck} sends and expects. Nodes compare their checks by the text of this record, so it has no maps or sets.
 *
 * @param steps the dialogue over TCP, TLS or UDP; for HTTP, one step with what the body must contain
 * @param method of the HTTP request; empty for GET
 * @param headers further lines of that request, as in {@code Name: value}
 * @param query the name that a DNS server must have an answer for
 * @param user as whom the check logs in to a database, without a password
 * @param role that a database must have
 * @param command the name of a program in {@link Settings#commands}
 */
public record CheckOptions(
        List<Step> steps,
        Optional<String> method,
        List<String> headers,
        Optional<String> query,
        Optional<String> user,
        Optional<Role> role,
        Optional<String> command) {
    public static final CheckOptions NONE = new CheckOptions(
            List.of(),
            Optional.empty(),
            List.of(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());

    public CheckOptions {
        steps = List.copyOf(steps);
        headers = List.copyOf(headers);
    }

    public enum Role {
        PRIMARY,
        REPLICA
    }

    /** Sends, and then reads until the answer contains what is expected. Either may be left out. */
    public record Step(Optional<Payload> send, Optional<Payload> expect) {}

    /** Bytes, or a pattern of bytes. */
    public record Payload(Form form, String text) {
        public enum Form {
            /** In UTF-8. */
            TEXT,
            HEX,
            /** A regular expression of Java, in which a character is a byte. It cannot be sent. */
            REGEX
        }

        /** @throws IllegalArgumentException if the text does not have this form */
        public Payload {
            var _ = pattern(form, text);
        }

        public byte[] bytes() {
            return bytes(form, text);
        }

        /** To be matched against bytes that are read as ISO 8859-1. */
        public Pattern pattern() {
            return pattern(form, text);
        }

        private static byte[] bytes(Form form, String text) {
            return form == Form.HEX
                    ? HexFormat.of().parseHex(text.replaceAll("\\s", ""))
                    : text.getBytes(StandardCharsets.UTF_8);
        }

        private static Pattern pattern(Form form, String text) {
            return Pattern.compile(
                    new String(bytes(form, text), StandardCharsets.ISO_8859_1),
                    form == Form.REGEX ? 0 : Pattern.LITERAL);
        }
    }
}
