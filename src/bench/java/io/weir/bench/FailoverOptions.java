package io.weir.bench;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The command-line options of the failover benchmark.
 *
 * @param connections the number of connections that stay open throughout
 * @param burst the number of connections opened in the last second before each injected failure
 * @param soakMinutes if not 0, no failures are injected. Instead, two nodes run for this long under CPU load, to check
 *     that their VIPs do not move
 * @param nice the niceness of the processes that create the CPU load
 */
record FailoverOptions(
        int connections, int burst, Set<String> scenarios, Set<String> balancers, int soakMinutes, int nice) {

    static final String USAGE =
            "--connections N, --rate N, --blows NAME,…, --balancers NAME,…, or --soak MINUTES [--nice N]";

    static final String WEIR = "weir";
    static final String FULL_NAT = "weir-full-nat";
    static final String FULL_NAT_SNI = "weir-full-nat-sni";
    static final String CROSS_FAMILY = "weir-cross-family";
    static final String CONNTRACKD = "nft+conntrackd";

    /** The failures that can be injected, in the order in which they run. The command line selects them by name. */
    enum Scenario {
        NOTHING,
        CUT,
        KILL,
        FREEZE,
        PLANNED,
        POWER_OFF,
        JVM,
        TWO_DEATHS,
        RESHUFFLE;

        String optionName() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    static FailoverOptions of(Options options) {
        return new FailoverOptions(
                options.number("--connections", 10_000),
                options.number("--rate", 3_000),
                options.choice(
                        "--blows",
                        Arrays.stream(Scenario.values())
                                .map(Scenario::optionName)
                                .toList()),
                options.choice("--balancers", List.of(CONNTRACKD, WEIR, FULL_NAT, FULL_NAT_SNI, CROSS_FAMILY)),
                options.number("--soak", 0),
                options.number("--nice", 0));
    }

    boolean includes(Scenario scenario) {
        return scenarios.contains(scenario.optionName());
    }

    boolean includesAny(Scenario... candidates) {
        return Arrays.stream(candidates).anyMatch(this::includes);
    }
}
