// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** The tracking scripts and timers in keepalived's file, which decide whether and how soon a host releases its VIPs. */
final class VrrpTracking {

    private static final String DEFINITIONS = "vrrp_script|vrrp_track_process";

    private VrrpTracking() {}

    /**
     * The scripts and tracked processes that mention the program in their name or command. They fail once it is
     * stopped.
     */
    static List<Directive> of(String program, List<Directive> top) {
        return definitions(top)
                .filter(definition -> Stream.concat(Stream.of(definition), definition.block.stream())
                        .flatMap(line -> line.from(1).stream())
                        .anyMatch(word -> word.toLowerCase(Locale.ROOT).contains(program)))
                .toList();
    }

    /** The scripts and tracked processes that are neither Weir's nor in {@code known}. */
    static List<Directive> others(List<Directive> known, List<Directive> top) {
        return definitions(top)
                .filter(definition ->
                        !known.contains(definition) && !definition.wordOr(1, "").startsWith("weir_"))
                .toList();
    }

    private static Stream<Directive> definitions(List<Directive> top) {
        return top.stream().filter(directive -> Patterns.matches(directive.keyword(), DEFINITIONS));
    }

    /**
     * Estimates the failover time. A backup waits for 3 + (256 - priority) / 256 advert intervals (RFC 5798, section
     * 6.1), which is 3.6 at priority 100.
     */
    static Optional<String> failoverPause(List<Directive> instances) {
        return instances.stream()
                .map(instance -> instance.all("advert_int")
                        .map(line -> line.wordOr(1, ""))
                        .filter(seconds -> Patterns.matches(seconds, "[0-9]{1,3}(\\.[0-9]{1,6})?"))
                        .map(BigDecimal::new)
                        .findFirst()
                        .orElse(BigDecimal.ONE))
                .max(BigDecimal::compareTo)
                .map(seconds ->
                        "With advert_int %s, connections pause for about %s s when the master dies. To change that, edit keepalived's file on both hosts; values below 1 need vrrp_version 3."
                                .formatted(
                                        seconds.toPlainString(),
                                        seconds.multiply(new BigDecimal("3.6"))
                                                .setScale(1, RoundingMode.HALF_UP)
                                                .toPlainString()));
    }
}
