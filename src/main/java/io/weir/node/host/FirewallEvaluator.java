package io.weir.node.host;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Evaluates nftables rules for a packet, to find out whether a given outcome (accept or drop) is certain.
 *
 * @param rules the rules of each chain, by {@link Firewall#key}
 * @param expected the outcome to prove: ACCEPTED or DROPPED
 */
record FirewallEvaluator(Map<String, List<JsonNode>> rules, FirewallPacket packet, Outcome expected) {

    private static final int MAX_JUMPS = 32;

    /** The nftables statements that affect neither matching nor the verdict. */
    private static final Set<String> NEUTRAL_STATEMENTS =
            Set.of("counter", "log", "mangle", "comment", "notrack", "ct helper", "ct timeout");

    private static final Set<String> VERDICTS =
            Set.of("accept", "drop", "reject", "return", "continue", "jump", "goto", "queue", "masquerade", "snat");

    enum Outcome {
        ACCEPTED,
        DROPPED,
        /** The chain ended without a verdict. Evaluation continues after the jump, or with the base chain's policy. */
        ENDED,
        /** The outcome is unknown, because it depends on a rule that cannot be evaluated. */
        UNSURE
    }

    /** @param jumps the number of jump and goto statements that led to this chain */
    Outcome evaluate(String chain, int jumps) {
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

    /** Evaluates a firewall rule. Returns empty if the packet continues to the next rule. */
    private Optional<Outcome> apply(JsonNode rule, int jumps) {
        FirewallMatch matches = FirewallMatch.YES;
        for (JsonNode statement : rule.path("expr")) {
            String name = FirewallMatch.kindOf(statement);
            if (name.equals("match")) {
                matches = matches.and(FirewallMatch.of(statement.path(name), packet));
            } else if (name.equals("vmap")) {
                return applyVerdictMap(rule, statement.path(name), matches, jumps);
            } else if (VERDICTS.contains(name)) {
                return applyVerdict(rule, statement, matches, jumps);
            } else if (!NEUTRAL_STATEMENTS.contains(name)) {
                matches = matches.and(FirewallMatch.MAYBE);
            }
            if (matches == FirewallMatch.NO) {
                return Optional.empty();
            }
        }
        return mayStopPacket(rule) ? Optional.of(Outcome.UNSURE) : Optional.empty();
    }

    /**
     * Whether a rule without a verdict might still stop the packet. For example, the rule may redirect the packet or
     * call an iptables extension.
     */
    private boolean mayStopPacket(JsonNode rule) {
        JsonNode last = rule.path("expr").path(rule.path("expr").size() - 1);
        return expected == Outcome.ACCEPTED
                && !last.has("match")
                && last.properties().stream().noneMatch(statement -> NEUTRAL_STATEMENTS.contains(statement.getKey()));
    }

    private Optional<Outcome> applyVerdictMap(JsonNode rule, JsonNode map, FirewallMatch matches, int jumps) {
        if (!map.path("data").has("set")) {
            return Optional.of(Outcome.UNSURE);
        }
        for (JsonNode element : map.path("data").path("set")) {
            FirewallMatch elementMatch = matches.and(FirewallMatch.equal(map.path("key"), element.path(0), packet));
            Optional<Outcome> outcome = applyVerdict(rule, element.path(1), elementMatch, jumps);
            if (outcome.isPresent()) {
                return outcome;
            }
        }
        return Optional.empty();
    }

    /** Applies a rule's verdict. Returns empty to continue with the next rule. */
    private Optional<Outcome> applyVerdict(JsonNode rule, JsonNode verdict, FirewallMatch matches, int jumps) {
        if (matches == FirewallMatch.NO) {
            return Optional.empty();
        }
        String name = FirewallMatch.kindOf(verdict);
        Outcome outcome = switch (name) {
            case "drop", "reject" -> Outcome.DROPPED;
            case "accept", "masquerade", "snat" -> Outcome.ACCEPTED;
            case "return" -> Outcome.ENDED;
            case "jump", "goto" -> evaluate(Firewall.key(rule, Firewall.text(verdict.path(name), "target")), jumps + 1);
            default -> Outcome.UNSURE;
        };
        if (name.equals("continue") || (name.equals("jump") && outcome == Outcome.ENDED)) {
            return Optional.empty();
        }
        if (matches == FirewallMatch.MAYBE) {
            // The rule may or may not match. If a match would give the expected outcome, go on to check the remaining
            // rules. Otherwise the result is uncertain.
            return outcome == expected ? Optional.empty() : Optional.of(Outcome.UNSURE);
        }
        return Optional.of(outcome);
    }
}
