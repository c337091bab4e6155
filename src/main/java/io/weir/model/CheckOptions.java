// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * What a {@link HealthCheck} sends and expects. Do not add maps or sets: their order can vary, and {@code toString}
 * must be the same on every node.
 *
 * @param steps the data to send and the replies to expect
 * @param method the HTTP method; empty for GET
 * @param headers extra HTTP headers, as {@code Name: value}
 * @param query the DNS name to look up
 * @param user the database user
 * @param role the required database replication role
 * @param command a name from {@link Settings#commands}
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

    public record Step(Optional<Payload> send, Optional<Payload> expect) {}

    /** The bytes that a health check sends, or the pattern that it expects in the response. */
    public record Payload(Form form, String text) {
        public enum Form {
            /** Text, encoded as UTF-8. */
            TEXT,
            HEX,
            /** A Java regular expression, matched against the raw bytes of the response. */
            REGEX
        }

        /** @throws IllegalArgumentException if {@code text} is not valid for {@code form} */
        public Payload {
            var _ = pattern(form, text);
        }

        public byte[] bytes() {
            return bytes(form, text);
        }

        /** The pattern to match against a response that was decoded as ISO 8859-1. */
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
