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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * This host's nftables rules, including those that iptables created. Results are conservative: a packet counts as
 * dropped only if no rule could accept it, and as accepted only if no rule could drop it.
 */
final class Firewall {

    private static final List<String> COMMAND = List.of("nft", "--json", "--terse", "list", "ruleset");
    private static final int TIMEOUT_SECONDS = 5;

    private static final String FIREWALLD = "inet firewalld ";
    private static final Pattern ZONE_CHAIN = Pattern.compile("filter_IN_(?!policy_)(.+)");

    /** The hooks that a forwarded packet passes. */
    private static final Set<String> FORWARD_HOOKS =
            Set.of("ingress", "prerouting", "forward", "postrouting", "egress");

    /** The size limit of nft's output, enough for about 5,000 rules. Parsing takes ten times this size in heap. */
    private static final int MAX_BYTES = 2 << 20;

    private final List<JsonNode> baseChains = new ArrayList<>();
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
                baseChains.add(chain);
            }
            if (rule.isObject()) {
                rules.computeIfAbsent(key(rule, rule.path("chain").asText()), _ -> new ArrayList<>())
                        .add(rule);
            }
        }
    }

    /**
     * Reads the rules of this process's network namespace. Returns empty if nft is missing or not permitted, or if
     * there are too many rules.
     */
    static Optional<Firewall> ofThisHost() {
        try {
            Process nft = new ProcessBuilder(COMMAND)
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
            nft.getOutputStream().close();
            CompletableFuture.delayedExecutor(TIMEOUT_SECONDS, TimeUnit.SECONDS).execute(nft::destroyForcibly);
            try {
                byte[] output = nft.getInputStream().readNBytes(MAX_BYTES);
                return output.length < MAX_BYTES && nft.waitFor() == 0 ? Optional.of(parse(output)) : Optional.empty();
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

    /**
     * Whether a table may have the flag "dormant", which disables it. Some nft versions print that flag under a wrong
     * name, so any unknown flag is treated as "dormant".
     */
    private static boolean mayBeDormant(JsonNode table) {
        return !table.path("flags").toString().matches("(owner|persist|[\\[\\]\", ])*");
    }

    /** Whether any chain is attached to the hook. */
    boolean filters(String hook) {
        return baseChains.stream().anyMatch(chain -> chain.path("hook").asText().equals(hook));
    }

    /** Returns the chain that is certain to drop the packet, such as "inet filter input"; empty if there is none. */
    Optional<String> dropping(FirewallPacket packet) {
        return baseChains.stream()
                .filter(chain -> chain.path("hook").asText().equals(packet.hook()) && appliesTo(chain, packet))
                .filter(chain -> evaluate(chain, packet, Outcome.DROPPED) == Outcome.DROPPED)
                .map(chain -> key(chain, chain.path("name").asText()))
                .findFirst();
    }

    /**
     * Whether firewalld manages the chain. If so, adding a rule with nft is no remedy, because firewalld discards such
     * rules.
     *
     * @param chain a result of {@link #dropping}
     */
    static boolean isFirewalld(String chain) {
        return chain.startsWith(FIREWALLD);
    }

    /**
     * Returns the firewalld zone of the packet's interface. Two chains are searched, because different firewalld
     * versions select the zone in different chains.
     */
    Optional<String> firewalldZone(FirewallPacket packet) {
        return Stream.of("filter_INPUT_ZONES", "filter_INPUT_POLICIES")
                .flatMap(chain -> rules.getOrDefault(FIREWALLD + chain, List.of()).stream())
                .filter(rule -> rule.findValues("match").stream()
                        .allMatch(match -> FirewallMatch.of(match, packet) == FirewallMatch.YES))
                .map(rule -> ZONE_CHAIN.matcher(rule.findPath("target").asText()))
                .filter(Matcher::matches)
                .map(chain -> chain.group(1))
                .findFirst();
    }

    /** Whether every chain on a forwarded packet's path is certain to accept the packet. */
    boolean passes(FirewallPacket packet) {
        return baseChains.stream()
                .filter(chain -> FORWARD_HOOKS.contains(chain.path("hook").asText())
                        && (appliesTo(chain, packet)
                                || chain.path("family").asText().equals("netdev")))
                .allMatch(chain -> evaluate(chain, packet, Outcome.ACCEPTED) == Outcome.ACCEPTED);
    }

    private static boolean appliesTo(JsonNode chain, FirewallPacket packet) {
        String family = chain.path("family").asText();
        return family.equals("inet") || (Set.of("ip", "ip6").contains(family) && packet.has(family));
    }

    /**
     * Finds out what a base chain does with the packet. The chain's policy applies if no rule decides.
     *
     * @param wanted the outcome that the caller wants to prove, ACCEPTED or DROPPED. The method returns
     *     {@code wanted} only if the rules that Weir cannot evaluate make no difference
     */
    private Outcome evaluate(JsonNode chain, FirewallPacket packet, Outcome wanted) {
        Outcome outcome = new FirewallWalk(rules, packet, wanted)
                .through(key(chain, chain.path("name").asText()), 0);
        return outcome != Outcome.ENDED
                ? outcome
                : chain.path("policy").asText().equals("drop") ? Outcome.DROPPED : Outcome.ACCEPTED;
    }

    static String key(JsonNode item, String chain) {
        return item.path("family").asText() + " " + item.path("table").asText() + " " + chain;
    }
}
