package io.weir.node.host;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;
import java.util.Optional;

/** Whether a packet matches an expression of nftables (libnftables-json(5)). */
enum FirewallMatch {
    YES,
    NO,
    /** The expression is not supported, or depends on an unknown property of the packet. */
    MAYBE;

    private static final int WILDCARD = '*';

    FirewallMatch and(FirewallMatch other) {
        return this == NO || other == NO ? NO : this == MAYBE || other == MAYBE ? MAYBE : YES;
    }

    private FirewallMatch or(FirewallMatch other) {
        return this == YES || other == YES ? YES : this == MAYBE || other == MAYBE ? MAYBE : NO;
    }

    private FirewallMatch not() {
        return this == YES ? NO : this == NO ? YES : MAYBE;
    }

    static FirewallMatch of(JsonNode match, FirewallPacket packet) {
        FirewallMatch equal = equal(match.path("left"), match.path("right"), packet);
        return switch (match.path("op").asText()) {
            case "==", "in" -> equal;
            // In nftables, both == and != are false if the packet lacks the header that is tested.
            case "!=" -> lacksHeader(match.path("left"), packet) ? NO : equal.not();
            default -> MAYBE;
        };
    }

    /** Whether the packet field {@code left} matches {@code right}, which is a value, a set or a range. */
    static FirewallMatch equal(JsonNode left, JsonNode right, FirewallPacket packet) {
        if (lacksHeader(left, packet)) {
            return NO;
        }
        Optional<Object> value = value(left, packet);
        return value.isEmpty() ? MAYBE : equal(value.get(), right);
    }

    private static boolean lacksHeader(JsonNode left, FirewallPacket packet) {
        return left.has("payload")
                && !packet.has(left.path("payload").path("protocol").asText());
    }

    private static Optional<Object> value(JsonNode left, FirewallPacket packet) {
        for (Map.Entry<String, JsonNode> part : left.properties()) {
            JsonNode what = part.getValue();
            return part.getKey().equals("payload")
                    ? packet.value(
                            what.path("protocol").asText(), what.path("field").asText())
                    : packet.value(part.getKey(), what.path("key").asText());
        }
        return Optional.empty();
    }

    private static FirewallMatch equal(Object value, JsonNode right) {
        if (right.isArray() || right.has("set")) {
            FirewallMatch any = NO;
            for (JsonNode one : right.isArray() ? right : right.path("set")) {
                any = any.or(equal(value, one));
            }
            return any;
        }
        if (right.has("range") && value instanceof Integer number) {
            JsonNode range = right.path("range");
            return of(range.path(0).asInt() <= number && number <= range.path(1).asInt());
        }
        if (right.isIntegralNumber() && value instanceof Integer number) {
            return of(right.asInt() == number);
        }
        if (right.isTextual() && value instanceof String text) {
            String pattern = right.asText();
            boolean isPrefix = !pattern.isEmpty() && pattern.charAt(pattern.length() - 1) == WILDCARD;
            return pattern.startsWith("@")
                    ? MAYBE
                    : of(isPrefix ? text.startsWith(pattern.substring(0, pattern.length() - 1)) : text.equals(pattern));
        }
        return MAYBE;
    }

    private static FirewallMatch of(boolean matches) {
        return matches ? YES : NO;
    }
}
