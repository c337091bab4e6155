package io.weir.node.host;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The way of a packet through the rules of nftables, asked for one outcome. The answer is that outcome only if it is certain.
 */
final class FirewallWalk {

    private static final int MAX_JUMPS = 32;

    /** Statements that neither decide nor restrict anything. */
    private static final Set<String> HARMLESS =
            Set.of("counter", "log", "mangle", "comment", "notrack", "ct helper", "ct timeout");

    /** What becomes of a packet in a chain. */
    enum Outcome {
        ACCEPTED,
        DROPPED,
        /** It goes on behind the jump, or gets the policy. */
        ENDED,
        /** A rule that cannot be judged may decide otherwise than asked. */
        UNSURE
    }

    private final Map<String, List<JsonNode>> rules;
    private final FirewallPacket packet;
    private final Outcome asked;

    /**
     * @param rules by {@link Firewall#key} of their chain
     * @param asked ACCEPTED or DROPPED
     */
    FirewallWalk(Map<String, List<JsonNode>> rules, FirewallPacket packet, Outcome asked) {
        this.rules = rules;
        this.packet = packet;
        this.asked = asked;
    }

    Outcome through(String chain) {
        return through(chain, 0);
    }

    private Outcome through(String chain, int jumps) {
        if (jumps > MAX_JUMPS) {
            return Outcome.UNSURE;
        }
        for (JsonNode rule : rules.getOrDefault(chain, List.of())) {
            Optional<Outcome> outcome = apply(rule, jumps);
            if (outcome.isPresent()) {
                return outcome.get();
            }
        }
        return Outcome.ENDED;
    }

    /** Empty if the packet goes on to the next rule. */
    private Optional<Outcome> apply(JsonNode rule, int jumps) {
        FirewallMatch matches = FirewallMatch.YES;
        for (JsonNode statement : rule.path("expr")) {
            String name =
                    statement.fieldNames().hasNext() ? statement.fieldNames().next() : "";
            if (name.equals("match")) {
                matches = matches.and(FirewallMatch.of(statement.path(name), packet));
            } else if (name.equals("vmap")) {
                return mapped(rule, statement.path(name), matches, jumps);
            } else if (isVerdict(name)) {
                return decided(rule, statement, matches, jumps);
            } else if (!HARMLESS.contains(name)) {
                matches = matches.and(FirewallMatch.MAYBE);
            }
            if (matches == FirewallMatch.NO) {
                return Optional.empty();
            }
        }
        return endsOtherwise(rule) ? Optional.of(Outcome.UNSURE) : Optional.empty();
    }

    /** Whether a rule without a verdict may still stop the packet, as an extension of iptables or a redirection does. */
    private boolean endsOtherwise(JsonNode rule) {
        JsonNode last = rule.path("expr").path(rule.path("expr").size() - 1);
        return asked == Outcome.ACCEPTED
                && !last.has("match")
                && last.properties().stream().noneMatch(statement -> HARMLESS.contains(statement.getKey()));
    }

    private static boolean isVerdict(String name) {
        return switch (name) {
            case "accept", "drop", "reject", "return", "continue", "jump", "goto", "queue", "masquerade", "snat" ->
                true;
            default -> false;
        };
    }

    private Optional<Outcome> mapped(JsonNode rule, JsonNode map, FirewallMatch matches, int jumps) {
        if (!map.path("data").has("set")) {
            return matches == FirewallMatch.NO ? Optional.empty() : Optional.of(Outcome.UNSURE);
        }
        for (JsonNode element : map.path("data").path("set")) {
            FirewallMatch one = matches.and(FirewallMatch.equal(map.path("key"), element.path(0), packet));
            Optional<Outcome> outcome = decided(rule, element.path(1), one, jumps);
            if (outcome.isPresent()) {
                return outcome;
            }
        }
        return Optional.empty();
    }

    /**
     * Applies a verdict. A rule that may match and decides as asked is passed over: if the packet has that outcome in the end, it
     * has it either way.
     */
    private Optional<Outcome> decided(JsonNode rule, JsonNode verdict, FirewallMatch matches, int jumps) {
        if (matches == FirewallMatch.NO) {
            return Optional.empty();
        }
        if (verdict.isEmpty()) {
            return Optional.of(Outcome.UNSURE);
        }
        String name = verdict.fieldNames().next();
        Outcome outcome = switch (name) {
            case "drop", "reject" -> Outcome.DROPPED;
            case "accept", "masquerade", "snat" -> Outcome.ACCEPTED;
            case "return" -> Outcome.ENDED;
            case "jump", "goto" ->
                through(Firewall.key(rule, verdict.path(name).path("target").asText()), jumps + 1);
            default -> Outcome.UNSURE;
        };
        if (name.equals("continue") || (name.equals("jump") && outcome == Outcome.ENDED)) {
            return Optional.empty();
        }
        if (matches == FirewallMatch.MAYBE) {
            return outcome == asked ? Optional.empty() : Optional.of(Outcome.UNSURE);
        }
        return Optional.of(outcome);
    }
}
