package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.testing.Seed;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class ChangesTest {

    private static final String A = "{:ip \"10.0.0.1\" :port 80 :weight 50}";
    private static final String B = "{:ip \"2001:db8::1\" :port 80 :weight 50}";

    /** Two configurations, and the lines that describe their differences. */
    static Stream<Arguments> rows() {
        return Stream.of(
                row(web(A + B, ""), web(B + A, ""), ""), // reordering is not a change
                row(
                        web(A + B, ""),
                        web(A + A.replace("0.1", "0.2") + B.replace("50", "60"), ""),
                        "proxies[web].default-target[10.0.0.2:80]: none -> {:ip \"10.0.0.2\" :port 80 :weight 50}",
                        "proxies[web].default-target[[2001:db8::1]:80].weight: 50 -> 60"),
                row(
                        web(A + B, ""),
                        web(A.replace("50", "40") + B.replace("50", "60"), ""),
                        "proxies[web].default-target[10.0.0.1:80].weight: 50 -> 40",
                        "proxies[web].default-target[[2001:db8::1]:80].weight: 50 -> 60"),
                row(
                        web(A.replace("50", "100"), ""),
                        web(A.replace("50", "100").replace("0.1", "0.2"), ""),
                        "proxies[web].default-target[10.0.0.2:80]: none -> {:ip \"10.0.0.2\" :port 80 :weight 100}",
                        "proxies[web].default-target[10.0.0.1:80]: {:ip \"10.0.0.1\" :port 80 :weight 100} -> none"),
                row(
                        web(A + B, "").replace("] :port 80", "] :ports [99 \"200-300\"]"),
                        web(A.replace(":port 80", "") + B, "").replace("] :port 80", "] :port \"200-300\""),
                        "proxies[web].listen.ports: [99 \"200-300\"] -> [\"200-300\"]",
                        "proxies[web].default-target[10.0.0.1:any]: none -> {:ip \"10.0.0.1\" :weight 50}",
                        "proxies[web].default-target[10.0.0.1:80]: {:ip \"10.0.0.1\" :port 80 :weight 50} -> none"),
                row(
                        web(A + B, ""),
                        web(A + B, ":source-routes [{:source \"10.0.0.0/8\" :target {:host \"a.example\" :port 1}}]"),
                        "proxies[web].source-routes: none -> [{:source \"10.0.0.0/8\" :targets [{:host \"a.example\" :port 1"
                                + " :dns-refresh-seconds 30 :weight 100}] :s…"),
                row(
                        web(A + B, ":circuit-breaker {:enabled true}"),
                        web(A + B, ":circuit-breaker {:enabled true :min-requests 3}"),
                        "proxies[web].circuit-breaker.min-requests: 10 -> 3"),
                row(
                        "{:proxies []}",
                        "{:proxies [] :settings {:xdp-mode :tc :reply-interfaces [\"eth1\"]}}",
                        "settings.xdp-mode: :auto -> :tc",
                        "settings.reply-interfaces: :auto -> [\"eth1\"]"),
                row(
                        "{:proxies [] :settings {:admin-api {:enabled true :api-key \"first-key\"}}}",
                        "{:proxies [] :settings {:admin-api {:enabled true :api-key \"other-key\"}}}",
                        "settings.admin-api.api-key: *** -> ***"),
                row(
                        "{:proxies [] :settings {:max-connections 10}}",
                        "{:proxies [] :settings {:max-connections 20}}",
                        "RESTART settings.max-connections: 10 -> 20"),
                row(
                        "{:proxies [] :settings {:admin-api {:enabled true :port 1}}}",
                        "{:proxies [] :settings {:admin-api {:enabled true :port 2 :tls {:cert \"c\" :key \"k\"}}}}",
                        "RESTART settings.admin-api.port: 1 -> 2",
                        "RESTART settings.admin-api.tls: none -> {:cert \"c\" :key \"k\"}"),
                row( // changes to the settings of a running cluster
                        cluster(
                                ":seeds [\"192.0.2.2:7946\"] :keyring-file \"one\" :sync-drain true :sync-conntrack true"
                                        + " :health-check-share 2"),
                        cluster(
                                ":seeds [\"192.0.2.3:7946\"] :keyring-file \"other\" :sync-drain false :sync-conntrack false"
                                        + " :health-check-share 3"),
                        "settings.cluster.seeds: [\"192.0.2.2:7946\"] -> [\"192.0.2.3:7946\"]",
                        "settings.cluster.sync-drain: true -> false",
                        "RESTART settings.cluster.sync-conntrack: true -> false",
                        "settings.cluster.health-check-share: 2 -> 3",
                        "settings.cluster.keyring-file: \"one\" -> \"other\""),
                row(
                        cluster(":keyring-file \"one\""),
                        cluster(":insecure true"),
                        "RESTART settings.cluster.insecure: false -> true",
                        "RESTART settings.cluster.keyring-file: \"one\" -> none"),
                row(
                        cluster(":keyring-file \"one\""),
                        cluster(":keyring-file \"one\" :require-forward-secrecy true"),
                        "settings.cluster.require-forward-secrecy: false -> true"),
                row( // the diff includes admin API settings even if the admin API is disabled
                        "{:proxies [] :settings {:admin-api {:port 1}}}",
                        "{:proxies [] :settings {:admin-api {:port 2}}}",
                        "settings.admin-api.port: 1 -> 2"));
    }

    private static Arguments row(String before, String after, String... lines) {
        return Arguments.of(before, after, List.of(lines));
    }

    private static String cluster(String extraKeys) {
        return "{:proxies [] :settings {:cluster {:enabled true " + extraKeys + "}}}";
    }

    private static String web(String targets, String extraKeys) {
        return "{:proxies [{:name \"web\" :listen {:interfaces [\"eth0\"] :port 80} :default-target [" + targets + "] "
                + extraKeys + "}]}";
    }

    @ParameterizedTest
    @MethodSource("rows")
    void a_diff_has_one_line_for_each_changed_value(String before, String after, List<String> lines) {
        List<Change> changes = Changes.between(ConfigFile.parse(before, "before"), ConfigFile.parse(after, "after"));

        assertThat(changes)
                .extracting(change -> (change.needsRestart() ? "RESTART " : "") + change.line())
                .containsExactlyElementsOf(
                        lines.stream().filter(line -> !line.isEmpty()).toList());
    }

    @Test
    void a_diff_lists_the_same_keys_in_both_directions() {
        Seed.runCases(100, random -> {
            Desired first = new RandomConfig(random.nextLong()).desired();
            Desired second = new RandomConfig(random.nextLong()).desired();
            List<io.weir.model.Proxy> reversed = new java.util.ArrayList<>(first.proxies());
            Collections.reverse(reversed);
            // Equal configurations have no differences, even if their proxies are in another order.
            assertThat(Changes.between(first, ConfigFile.parse(ConfigText.of(first), "same")))
                    .isEmpty();
            assertThat(Changes.between(first, new Desired(reversed, first.settings())))
                    .isEmpty();
            List<String> forwardPaths = Changes.between(first, second).stream()
                    .map(Change::path)
                    .sorted()
                    .toList();
            List<String> reversePaths = Changes.between(second, first).stream()
                    .map(Change::path)
                    .sorted()
                    .toList();
            assertThat(forwardPaths).isNotEmpty().isEqualTo(reversePaths).doesNotHaveDuplicates();
        });
    }

    @Test
    void a_detailed_diff_truncates_long_added_values_but_not_changed_values() {
        String prefix = "x".repeat(2000);

        assertThat(new Change("a", Optional.of(prefix + 1), Optional.of(prefix + 2), false).detailedLine())
                .isEqualTo("a: " + prefix + "1 -> " + prefix + "2");
        assertThat(new Change("a", Optional.empty(), Optional.of(prefix + 123), false).detailedLine())
                .isEqualTo("a: none -> " + prefix + "… (3 more characters)");
    }

    @Test
    void a_short_diff_truncates_the_old_and_new_values_at_100_characters() {
        String prefix = "x".repeat(100);

        assertThat(new Change("a", Optional.of(prefix + 1), Optional.of(prefix + 2), false).line())
                .isEqualTo("a: " + prefix + "… -> " + prefix + "…");
    }
}
