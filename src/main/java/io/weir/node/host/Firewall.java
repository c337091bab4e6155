package io.weir.node.host;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.node.host.FirewallEvaluator.Outcome;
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

/** Predicts what this host's nftables rules do with a packet. It reports a verdict only when certain. */
final class Firewall {

    private static final List<String> COMMAND = List.of("nft", "--json", "--terse", "list", "ruleset");
    private static final int TIMEOUT_SECONDS = 5;

    private static final String FIREWALLD = "inet firewalld ";
    private static final Pattern ZONE_CHAIN = Pattern.compile("filter_IN_(?!policy_)(.+)");

    private static final Set<String> FORWARD_HOOKS =
            Set.of("ingress", "prerouting", "forward", "postrouting", "egress");

    /** The size limit of nft's output, enough for about 5,000 rules. Parsing takes ten times this size in heap. */
    private static final int MAX_BYTES = 2 << 20;

    /** An nftables chain that is attached to a hook. {@code key} has the form "FAMILY TABLE CHAIN". */
    private record BaseChain(String key, String family, String hook, Outcome policy) {

        boolean appliesTo(FirewallPacket packet) {
            return family.equals("inet") || (Set.of("ip", "ip6").contains(family) && packet.hasHeader(family));
        }
    }

    private final List<BaseChain> baseChains = new ArrayList<>();
    private final Map<String, List<JsonNode>> rules = new HashMap<>();

    private Firewall(JsonNode ruleset) {
        Set<String> dormant = new HashSet<>();
        for (JsonNode item : ruleset.path("nftables")) {
            JsonNode chain = item.path("chain");
            JsonNode rule = item.path("rule");
            JsonNode table = item.path("table");
            if (mayBeDormant(table)) {
                dormant.add(text(table, "family") + " " + text(table, "name"));
            }
            String family = text(chain, "family");
            if (chain.has("hook") && !dormant.contains(family + " " + text(chain, "table"))) {
                Outcome policy = text(chain, "policy").equals("drop") ? Outcome.DROPPED : Outcome.ACCEPTED;
                baseChains.add(new BaseChain(key(chain, text(chain, "name")), family, text(chain, "hook"), policy));
            }
            if (rule.isObject()) {
                rules.computeIfAbsent(key(rule, text(rule, "chain")), _ -> new ArrayList<>())
                        .add(rule);
            }
        }
    }

    /** Reads this network namespace's rules; empty if nft is missing or not permitted, or the ruleset is too large. */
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
     * Whether an nftables table may be disabled by the flag "dormant". Some nft versions misprint that flag, so treat
     * every unknown flag as "dormant".
     */
    private static boolean mayBeDormant(JsonNode table) {
        return !table.path("flags").toString().matches("(owner|persist|[\\[\\]\", ])*");
    }

    boolean hasChainAt(String hook) {
        return baseChains.stream().anyMatch(chain -> chain.hook().equals(hook));
    }

    /** Names a chain that is certain to drop the packet, such as "inet filter input". */
    Optional<String> droppingChain(FirewallPacket packet) {
        return baseChains.stream()
                .filter(chain -> chain.hook().equals(packet.hook()) && chain.appliesTo(packet))
                .filter(chain -> isCertain(chain, packet, Outcome.DROPPED))
                .map(BaseChain::key)
                .findFirst();
    }

    /** Whether firewalld owns the chain. firewalld discards any rules that an operator adds there with nft. */
    static boolean isFirewalld(String chain) {
        return chain.startsWith(FIREWALLD);
    }

    /** Returns the packet's firewalld zone. Tries two chain names, because firewalld versions differ. */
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

    boolean passes(FirewallPacket packet) {
        return baseChains.stream()
                .filter(chain -> FORWARD_HOOKS.contains(chain.hook()))
                .filter(chain -> chain.appliesTo(packet) || chain.family().equals("netdev"))
                .allMatch(chain -> isCertain(chain, packet, Outcome.ACCEPTED));
    }

    /** Runs the packet through the chain, and checks for the expected verdict. Returns false when in doubt. */
    private boolean isCertain(BaseChain chain, FirewallPacket packet, Outcome expected) {
        Outcome outcome = new FirewallEvaluator(rules, packet, expected).evaluate(chain.key(), 0);
        return (outcome == Outcome.ENDED ? chain.policy() : outcome) == expected;
    }

    static String key(JsonNode item, String chain) {
        return text(item, "family") + " " + text(item, "table") + " " + chain;
    }

    static String text(JsonNode item, String field) {
        return item.path(field).asText();
    }
}
