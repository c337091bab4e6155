package io.weir.node.host;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.node.host.FirewallWalk.Outcome;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The packet filter of this host: the rules of nftables, which iptables writes, too. Says only what is certain: where a packet is
 * said to be dropped, a rule that may accept it counts as one that does, and the other way round.
 */
final class Firewall {

    private static final List<String> COMMAND = List.of("nft", "--json", "--terse", "list", "ruleset");
    private static final int PATIENCE_SECONDS = 5;

    /** Where a packet from one interface to another may be stopped. */
    private static final Set<String> WAY_THROUGH = Set.of("ingress", "prerouting", "forward", "postrouting", "egress");

    /** Some 5,000 rules. Read, they take ten times as much of the heap. */
    private static final int MOST_BYTES = 2 << 20;

    private final List<JsonNode> hooked = new ArrayList<>();
    private final Map<String, List<JsonNode>> rules = new HashMap<>();

    private Firewall(JsonNode ruleset) {
        Set<String> dormant = new HashSet<>();
        for (JsonNode item : ruleset.path("nftables")) {
            JsonNode chain = item.path("chain");
            JsonNode rule = item.path("rule");
            JsonNode table = item.path("table");
            if (mayBeDormant(table)) {
                dormant.add(
                        table.path("family").asText() + " " + table.path("name").asText());
            }
            if (chain.has("hook")
                    && !dormant.contains(chain.path("family").asText() + " "
                            + chain.path("table").asText())) {
                hooked.add(chain);
            }
            if (rule.isObject()) {
                rules.computeIfAbsent(key(rule, rule.path("chain").asText()), _ -> new ArrayList<>())
                        .add(rule);
            }
        }
    }

    /**
     * The rules in the network namespace of this process. Empty if they cannot be read: nft or a right is missing, or there are too
     * many.
     */
    static Optional<Firewall> ofThisHost() {
        try {
            Process nft = new ProcessBuilder(COMMAND)
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
            nft.getOutputStream().close();
            CompletableFuture.delayedExecutor(PATIENCE_SECONDS, TimeUnit.SECONDS)
                    .execute(nft::destroyForcibly);
            try {
                byte[] output = nft.getInputStream().readNBytes(MOST_BYTES);
                return output.length < MOST_BYTES && nft.waitFor() == 0 ? Optional.of(parse(output)) : Optional.empty();
            } finally {
                nft.destroy();
            }
        } catch (IOException absent) {
            return Optional.empty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    /** @param json the output of {@code nft --json list ruleset} */
    static Firewall parse(byte[] json) throws IOException {
        return new Firewall(new ObjectMapper().readTree(json));
    }

    /** Such a table does nothing. Some versions of nft write another word for this flag. */
    private static boolean mayBeDormant(JsonNode table) {
        return !table.path("flags").toString().matches("(owner|persist|[\\[\\]\", ])*");
    }

    /** The chain that certainly drops a packet, as in "inet filter input"; empty if none does. */
    Optional<String> dropping(FirewallPacket packet) {
        return hooked.stream()
                .filter(chain -> chain.path("hook").asText().equals(packet.hook()) && concerns(chain, packet))
                .filter(chain -> judge(chain, packet, Outcome.DROPPED) == Outcome.DROPPED)
                .map(chain -> key(chain, chain.path("name").asText()))
                .findFirst();
    }

    /** Whether all chains on the way of a forwarded packet certainly let it through. */
    boolean passes(FirewallPacket packet) {
        return hooked.stream()
                .filter(chain -> WAY_THROUGH.contains(chain.path("hook").asText())
                        && (concerns(chain, packet)
                                || chain.path("family").asText().equals("netdev")))
                .allMatch(chain -> judge(chain, packet, Outcome.ACCEPTED) == Outcome.ACCEPTED);
    }

    private static boolean concerns(JsonNode chain, FirewallPacket packet) {
        String family = chain.path("family").asText();
        return family.equals("inet") || (Set.of("ip", "ip6").contains(family) && packet.has(family));
    }

    /** @param asked the outcome that must be certain */
    private Outcome judge(JsonNode chain, FirewallPacket packet, Outcome asked) {
        Outcome outcome = new FirewallWalk(rules, packet, asked)
                .through(key(chain, chain.path("name").asText()));
        return outcome != Outcome.ENDED
                ? outcome
                : chain.path("policy").asText().equals("drop") ? Outcome.DROPPED : Outcome.ACCEPTED;
    }

    static String key(JsonNode item, String chain) {
        return item.path("family").asText() + " " + item.path("table").asText() + " " + chain;
    }
}
