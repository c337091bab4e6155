package io.weir.node.host;

import static io.weir.node.host.Firewall.text;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Optional;

/** Whether a packet matches an nftables expression. See libnftables-json(5) for the expression format. */
enum FirewallMatch {
    YES,
    NO,
    /** The expression is not supported, or depends on an unknown property of the packet. */
    MAYBE;

    FirewallMatch and(FirewallMatch other) {
        return this == YES || other == NO ? other : this;
    }

    private FirewallMatch or(FirewallMatch other) {
        return this == NO || other == YES ? other : this;
    }

    private FirewallMatch not() {
        return this == MAYBE ? MAYBE : of(this == NO);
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
        String kind = kindOf(left);
        JsonNode field = left.path(kind);
        Optional<?> value = kind.equals("payload")
                ? packet.value(text(field, "protocol"), text(field, "field"))
                : packet.value(kind, text(field, "key"));
        return value.isEmpty() ? MAYBE : equal(value.get(), right);
    }

    /** In nft's JSON, an expression or a statement has a single property, whose name gives the kind. */
    static String kindOf(JsonNode item) {
        return item.fieldNames().hasNext() ? item.fieldNames().next() : "";
    }

    private static boolean lacksHeader(JsonNode left, FirewallPacket packet) {
        return left.has("payload") && !packet.hasHeader(text(left.path("payload"), "protocol"));
    }

    private static FirewallMatch equal(Object value, JsonNode right) {
        if (right.isArray() || right.has("set")) {
            FirewallMatch any = NO;
            for (JsonNode element : right.isArray() ? right : right.path("set")) {
                any = any.or(equal(value, element));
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
        String pattern = right.asText();
        if (right.isTextual() && !pattern.startsWith("@") && value instanceof String text) { // @ refers to a named set
            boolean isPrefix = pattern.endsWith("*");
            return of(isPrefix ? text.startsWith(pattern.substring(0, pattern.length() - 1)) : text.equals(pattern));
        }
        return MAYBE;
    }

    private static FirewallMatch of(boolean matches) {
        return matches ? YES : NO;
    }
}
