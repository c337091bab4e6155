// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EffectsTest {

    private static Desired web(String targets) {
        return web("", targets);
    }

    private static Desired fullNat(String targets) {
        return web(":mode :full-nat", targets);
    }

    private static Desired web(String keys, String targets) {
        return ConfigFile.parse(
                "{:proxies [{:name \"web\" :listen {:address \"192.0.2.80\" :port 80} :default-target [" + targets
                        + "] " + keys + "}]}",
                "weir.edn");
    }

    private final Desired twoTargets = web("\"10.0.0.1:80\" \"10.0.0.2:80\"");

    @Test
    void adding_a_third_target_moves_a_third_of_new_connections() {
        assertThat(Effects.between(twoTargets, web("\"10.0.0.1:80\" \"10.0.0.2:80\" \"10.0.0.3:80\""), Map.of()))
                .containsExactly("web: 33 % of new connections go to a different target");
    }

    @Test
    void adding_a_target_of_another_address_family_moves_no_connections() {
        assertThat(Effects.between(twoTargets, web("\"10.0.0.1:80\" \"10.0.0.2:80\" \"[2001:db8::3]:80\""), Map.of()))
                .isEmpty();
    }

    @Test
    void the_change_summary_includes_ipv6_targets_behind_an_ipv4_vip() {
        Desired translated = fullNat("\"[2001:db8::1]:80\"");

        assertThat(Effects.between(translated, fullNat("\"[2001:db8::1]:80\" \"[2001:db8::2]:80\""), Map.of()))
                .containsExactly("web: 50 % of new connections go to a different target");
        assertThat(Effects.between(translated, fullNat("\"[2001:db8::1]:80\" \"10.0.0.1:80\""), Map.of()))
                .containsExactly("web: 100 % of new connections go to a different target");
    }

    @Test
    void the_change_summary_counts_the_connections_that_stay_on_a_removed_target() {
        assertThat(Effects.between(twoTargets, web("\"10.0.0.1:80\""), Map.of("web", 120L)))
                .containsExactly(
                        "web: 50 % of new connections go to a different target; 120 connections stay on a removed target");
    }

    /** The summary sees only the file's name, not the targets in it, so it cannot compute their traffic shares. */
    @Test
    void the_change_summary_has_no_traffic_estimate_for_targets_from_a_file() {
        Desired file = web("{:file \"web.txt\"}");

        assertThat(Effects.between(file, web("{:file \"web.txt\"} \"10.0.0.3:80\""), Map.of()))
                .containsExactly("web: the split of new connections changes");
        assertThat(Effects.between(twoTargets, file, Map.of()))
                .containsExactly("web: the split of new connections changes");
        assertThat(Effects.between(file, fullNat("{:file \"web.txt\"}"), Map.of()))
                .isEmpty();
    }
}
